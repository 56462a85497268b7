#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/new.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs.h"
#include "cli/args/arguments.h"
#include "cli/args/usage.h"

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

#define TAKEN_IN_CXX                                                                                         \
    " alignas alignof and and_eq asm bitand bitor bool catch class compl concept const_cast consteval "      \
    "constexpr constinit decltype delete dynamic_cast explicit export false friend mutable namespace new "   \
    "noexcept not not_eq nullptr operator or or_eq private protected public reinterpret_cast requires "      \
    "static_assert static_cast std template this throw true try typeid typename using virtual xor xor_eq "

/* In names and texts '@' stands for the kernel's name. */
static const char c_source[] =
    "#include <string.h>\n"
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
    "/* A value is an unsigned number, and those of a key are added up. Text from Windows is welcome. */\n"
    "TRM_JOB(@, .help = \"count words\",\n"
    "        .in = {{.map = map, .value = \"u\", .fold = trm_sum}});\n";

static const char cxx_source[] =
    "#include <sstream>\n"
    "#include <string>\n"
    "#include <trireme.h>\n"
    "\n"
    "// Gets the lines of the input, one after the other, and emits pairs of a key and a value.\n"
    "static int map(trm_task *task, const trm_record *line)\n"
    "{\n"
    "    std::istringstream words(std::string(line->data, line->len));\n"
    "    for (std::string word; words >> word;)\n"
    "        trm_emit_u64(task, word.data(), word.size(), 1);\n"
    "    return 0;\n"
    "}\n"
    "\n"
    "// A value is an unsigned number, and those of a key are added up. Text from Windows is welcome.\n"
    "TRM_JOB(@, .help = \"count words\",\n"
    "        .in = {{.map = map, .value = \"u\", .fold = trm_sum}});\n";

/* For both languages. */
static const char cases_source[] =
    "#include <trireme.h>\n"
    "\n"
    "/* Gets one line of the input: a case. It has a process and a directory of its own, so the code that "
    "you\n"
    " * call here may keep state in globals, write files with fixed names, and use rand() without a seed. "
    "*/\n"
    "static int map(trm_task *task, const trm_record *line)\n"
    "{\n"
    "    trm_emitf(task, line->data, line->len, \"%zu\", line->len);\n"
    "    return 0;\n"
    "}\n"
    "\n"
    "/* Results are stored in the output. Edit the input and run the same command: only new cases run. */\n"
    "TRM_JOB(@, .in = {{.map = map, .task_records = 1}}, .private_dir = true);\n";

#define MAKEFILE(source, compiler, flags, standard)                                                          \
    "# make          builds the kernel; then: trireme run -n 4 ./@.so INPUT... -o OUTPUT\n"                  \
    "# make check    also runs it over input.txt; the result must be what is in expected.txt\n"              \
    "# make -B check " flags "='-g -fsanitize=address,undefined -fno-sanitize-recover'    with sanitizers\n" \
    "# pkg-config also looks beside the program, for a trireme with a prefix of its own.\n"                  \
    "PKG_CONFIG = PKG_CONFIG_PATH=\"$$PKG_CONFIG_PATH:$$(dirname \"$$(command -v "                           \
    "trireme)\")/../lib/pkgconfig\" pkg-config\n"                                                            \
    "CPPFLAGS = $(shell $(PKG_CONFIG) --cflags trireme)\n" flags " = -O2 -g -Wall\n"                         \
    "\n"                                                                                                     \
    "@.so: " source "\n"                                                                                     \
    "\t" compiler standard " $(CPPFLAGS) $(" flags ") -fPIC -shared $< -o $@@\n"                             \
    "\n"                                                                                                     \
    "check: @.so\n"                                                                                          \
    "\ttrireme test ./@.so input.txt >result.txt\n"                                                          \
    "\tdiff expected.txt result.txt\n"                                                                       \
    "\n"                                                                                                     \
    "clean:\n"                                                                                               \
    "\trm -f @.so result.txt\n"                                                                              \
    "\n"                                                                                                     \
    ".PHONY: check clean\n"

typedef struct language {
    const char *name, *taken, *file, *source, *makefile;
} language;

static const language languages[] = {
    {"c", TAKEN, "@.c", c_source, MAKEFILE("@.c", "$(CC)", "CFLAGS", "")},
    {"c++", TAKEN TAKEN_IN_CXX, "@.cpp", cxx_source, MAKEFILE("@.cpp", "$(CXX)", "CXXFLAGS", " -std=c++23")},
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

/* The name must also be a valid identifier. */
static bool is_name(const char *name, const language *chosen)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < len; i++)
        if (!isalnum((unsigned char)name[i]) && name[i] != '_')
            return false;
    char word[NAME_BYTES_MAX + 2];
    snprintf(word, sizeof word, " %s ", name);
    return isalpha((unsigned char)name[0]) && len < NAME_BYTES_MAX && !strstr(chosen->taken, word);
}

static trm_status make(const char *dir, const language *chosen, bool has_cases, trm_err *err)
{
    const struct {
        const char *name, *text;
    } files[] = {
        {chosen->file, has_cases ? cases_source : chosen->source},
        {"Makefile", chosen->makefile},
        {"input.txt", "to be or not to be\nthat is the question\n"},
        {"expected.txt", has_cases ? "to be or not to be\t18\nthat is the question\t20\n"
                                   : "be\t2\nis\t1\nnot\t1\nor\t1\nquestion\t1\nthat\t1\nthe\t1\nto\t2\n"},
    };
    const char *slash = strrchr(dir, '/'), *name = slash ? slash + 1 : dir;
    if (!is_name(name, chosen))
        return trm_err_set(err, TRM_EUSAGE,
                           "'%s' cannot name a kernel: use letters, digits and '_', start with a letter, and "
                           "avoid names reserved in its language",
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

static const language *find_language(const char *name)
{
    for (size_t i = 0; i < sizeof languages / sizeof languages[0]; i++)
        if (strcmp(languages[i].name, name) == 0)
            return &languages[i];
    return NULL;
}

int trm_new_command(int argc, char **argv)
{
    trm_err err = {0};
    struct choices {
        const char *language;
        bool has_cases;
    } wanted = {.language = "c"};
    static const trm_option options[] = {
        {0, "language", "c|c++", .read = trm_option_string},
        {0, "cases", NULL, trm_option_flag, offsetof(struct choices, has_cases), .min = 0}};
    const char *dir;
    if (!trm_syntax_parse_one(&(trm_syntax){.options = options, .count = 2}, &wanted, &dir,
                              "name of the kernel", argc, argv))
        return TRM_EXIT_USAGE;
    const language *chosen = find_language(wanted.language);
    if (!chosen) {
        trm_error("--language must be c or c++, not '%s'", wanted.language);
        return trm_help_hint("new");
    }
    trm_status status = make(dir, chosen, wanted.has_cases, &err);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    else
        printf("Created %s. `cd %s && make check` builds the kernel and tests it.\n", dir, dir);
    return (int)trm_exit_code_of(status);
}
