#include "config.h" /* system extensions, before any header of the system */

#include "tool/new.h"

#include "jobs/exit_code.h"
#include "runtime/diag.h"
#include "runtime/fs.h"
#include "tool/usage.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_BYTES_MAX 48u /* the limit for a job name */
/* Names that already have a meaning in the generated C file. */
#define TAKEN                                                                                                \
    " auto break case char const continue default do double else enum extern float for goto if index "       \
    "inline "                                                                                                \
    "int long main map register restrict return short signed sizeof static struct switch typedef union "     \
    "unsigned void volatile while "

/* In names and texts '@' stands for the kernel's name. */
static const struct {
    const char *name, *text;
} files[] = {
    {"@.c", "#include <string.h>\n"
            "#include <trireme.h>\n"
            "\n"
            "/* Gets the lines of the input, one after the other, and emits pairs of a key and a value. */\n"
            "static int map(trm_task *task, const trm_record *line)\n"
            "{\n"
            "    for (char *word = strtok(line->data, \" \\t\"); word; word = strtok(NULL, \" \\t\"))\n"
            "        trm_emit_u64(task, word, strlen(word), 1);\n"
            "    return 0;\n"
            "}\n"
            "\n"
            "/* A value is an unsigned number, and those of a key are added up. */\n"
            "TRM_JOB(@, .help = \"count words\", .in = {{.map = map, .value = \"u\", .fold = trm_sum}});\n"},
    {"Makefile",
     "# make          builds the kernel; then: trireme run -n 4 ./@.so INPUT... -o OUTPUT\n"
     "# make check    also runs it over input.txt; the result must be what is in expected.txt\n"
     "# make -B check CFLAGS='-g -fsanitize=address,undefined -fno-sanitize-recover'    with sanitizers\n"
     "# pkg-config also looks beside the program, for a trireme with a prefix of its own.\n"
     "PKG_CONFIG = PKG_CONFIG_PATH=\"$$PKG_CONFIG_PATH:$$(dirname \"$$(command -v "
     "trireme)\")/../lib/pkgconfig\" pkg-config\n"
     "CPPFLAGS = $(shell $(PKG_CONFIG) --cflags trireme)\n"
     "CFLAGS = -O2 -g -Wall\n"
     "\n"
     "@.so: @.c\n"
     "\t$(CC) $(CPPFLAGS) $(CFLAGS) -fPIC -shared $< -o $@@\n"
     "\n"
     "check: @.so\n"
     "\ttrireme test ./@.so input.txt >result.txt\n"
     "\tdiff expected.txt result.txt\n"
     "\n"
     "clean:\n"
     "\trm -f @.so result.txt\n"
     "\n"
     ".PHONY: check clean\n"},
    {"input.txt", "to be or not to be\nthat is the question\n"},
    {"expected.txt", "be\t2\nis\t1\nnot\t1\nor\t1\nquestion\t1\nthat\t1\nthe\t1\nto\t2\n"},
};

/* Replaces '@' with `name` and "@@" with '@'. The caller frees the result. */
static char *fill_in(const char *text, const char *name)
{
    char *out = NULL;
    size_t len = 0;
    FILE *to = open_memstream(&out, &len);
    for (; to && *text; text++) {
        if (*text != '@' || text[1] == '@')
            fputc(*text, to);
        else
            fputs(name, to);
        text += *text == '@' && text[1] == '@';
    }
    return to && fclose(to) == 0 ? out : NULL;
}

static trm_status write_file(const char *dir, const char *name, const char *file, const char *text,
                             trm_err *err)
{
    char *path = NULL, *its_name = fill_in(file, name), *its_text = fill_in(text, name);
    trm_status status = TRM_ENOMEM;
    if (its_name && its_text && asprintf(&path, "%s/%s", dir, its_name) >= 0)
        status = trm_fs_write_whole(trm_fs_posix(), path, its_text, strlen(its_text), TRM_FS_SHARED, err);
    else
        trm_err_set(err, status, "no memory for '%s'", file);
    free(its_name);
    free(its_text);
    free(path);
    return status;
}

/* The name must also be a valid C identifier. */
static bool is_name(const char *name)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)name[i]) && name[i] != '_')
            return false;
    char word[NAME_BYTES_MAX + 2];
    snprintf(word, sizeof word, " %s ", name);
    return isalpha((unsigned char)name[0]) && len < NAME_BYTES_MAX && !strstr(TAKEN, word);
}

static trm_status make(const char *dir, trm_err *err)
{
    const char *slash = strrchr(dir, '/'), *name = slash ? slash + 1 : dir;
    if (!is_name(name))
        return trm_err_set(err, TRM_EUSAGE,
                           "'%s' cannot name a kernel: use letters, digits and '_', start with a letter, and "
                           "avoid names reserved in C",
                           name);
    trm_status status = trm_fs_make_dir(trm_fs_posix(), dir, TRM_FS_SHARED, err);
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_EOUTPUT, "'%s' already exists: choose another name", dir);
    if (status != TRM_OK)
        return status;
    for (size_t i = 0; i < sizeof files / sizeof files[0] && status == TRM_OK; i++)
        status = write_file(dir, name, files[i].name, files[i].text, err);
    if (status != TRM_OK)
        trm_fs_remove_tree(trm_fs_posix(), dir, NULL);
    return status;
}

int trm_new_command(int argc, char **argv)
{
    trm_err err = {""};
    if (argc != 2) {
        trm_error("`trireme new` takes the name of the kernel");
        return trm_help_hint("new");
    }
    trm_status status = make(argv[1], &err);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    else
        printf("Created %s. `cd %s && make check` builds the kernel and tests it.\n", argv[1], argv[1]);
    return (int)trm_exit_code_of(status);
}
