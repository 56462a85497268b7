/* jobs/commands/command_names: the paths in a command, spelt as stored farms know them, and their uses. */
#include "jobs/commands/command_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <string.h>

static const char *lookup(void *context, const char *variable)
{
    if (strcmp(variable, "SELF") == 0)
        return "sh -c \"$SELF\"";
    if (strcmp(variable, "HOME") == 0 || strcmp(variable, "E") == 0)
        return "/e";
    return NULL;
}

static void note(void *context, const trm_command_name *name)
{
    sprintf(strchr(context, 0), "%c%s", "<?>"[name->use], name -> path);
}

static void names_are_found_with_their_uses(void **state)
{
    static const char *const rows[][2] = {
        {"./a b --c=~/d <e >f 2>&1 | tee -a g", "<a?b?/e/d<e>f>g"},
        {"cat /usr/a /etc/b /dev/null /dev/shm/c $U/d $(e)/f", "?/dev/shm/c"},
        {"(cd a/; (cd b); cat ./c); cat d", "?a//c?d"},
        {"cd $U; cat a /b", "?/b"},
        {"E=a; sh $E/b", "?a<a/b"},
        {"E=a sh $E/b", "?a</e/b"},
        {"false && E=a; sh $E/b", "?a</e/b"},
        {"(E=a); E=$(c); sh $E/b", "?a</e/b"},
        {"python3.12 -m a.b; grep -m 1", "<a/b.py<a/b/__main__.py?a.b?1"},
        {"xargs sh -c 'cd a; ./b' c; sh d -c e", "?sh<a/b?c<d?e"},
        {"echo $(($(cat a) + 1))", "?a?1"},
        {"grep bash -c a", "?bash?a"},
        {"f() { sh a; }; diff <(sh b) c", "<a<b?c"},
        {"sh <<E\n./a\nE\n./b # c", "<a<b"},
        {"sh -c \"$SELF\"; ./a", "<a"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char found[256] = "";
        trm_name_finder_read_script(&(trm_name_finder){.lookup = lookup, .found = note, .context = found},
                                    rows[i][0]);
        assert_string_equal(found, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(names_are_found_with_their_uses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
