/* jobs/plan and jobs/plan/inputs: files are found in order, splits cover everything once. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/inputs.h"

#include "runtime/base/crc32c.h"
#include "tests/support/draw.h"
#include "tests/support/pack.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "tests/support/broken_listing.h"
#include "tests/support/temp_tree.h"

static const uint64_t big_memory = 1ull << 30;
#define ONE_SOURCE(...)                                                                                      \
    .name = "t", .sources_count = 1, .source = {{.form = {.form = __VA_ARGS__}}}, .outputs_count = 1
static const trm_metadata lines = {ONE_SOURCE(TRM_FORM_LINE), .folds = true};
static const trm_metadata none = {ONE_SOURCE(TRM_FORM_NONE)};
static const trm_metadata whole_files = {ONE_SOURCE(TRM_FORM_FILE)};

static temp_tree tree;

/* A name in the tree that lasts as long as the test. */
static char *kept(const char *name)
{
    static char names[32][1024];
    static unsigned turn;
    snprintf(names[turn %= 32], sizeof names[0], "%s/%s", tree.path, name);
    return names[turn++];
}

static int make_tree(void **state)
{
    temp_tree_init(&tree);
    return 0;
}

static int remove_tree(void **state)
{
    temp_tree_close(&tree);
    return 0;
}

static trm_status build(trm_plan *plan, const trm_metadata *metadata, uint64_t split_bytes, trm_err *err,
                        unsigned count, char **inputs)
{
    trm_spec spec = {.inputs = inputs, .inputs_count = count, .split_bytes = split_bytes};
    spec.output_dir = temp_tree_name(&tree, "out");
    return trm_plan_build(plan, &spec, metadata, 4, big_memory, err);
}

static trm_status build_one(trm_plan *plan, const trm_metadata *metadata, uint64_t split_bytes, trm_err *err,
                            const char *input)
{
    char *inputs[] = {(char *)input};
    return build(plan, metadata, split_bytes, err, 1, inputs);
}

static void expect_files(const trm_plan *plan, unsigned count, const char *const *names)
{
    for (unsigned i = 0; i < plan->files_count && i < count; i++) {
        const char *path = plan->files[i].path;
        assert_true(strncmp(path, tree.path, strlen(tree.path)) == 0);
        assert_string_equal(path + strlen(tree.path) + 1, names[i]);
    }
    assert_int_equal(plan->files_count, count);
}

static void expect_refusal(const trm_metadata *metadata, trm_status status, const char *input,
                           const char *sentence)
{
    trm_plan plan;
    trm_err err = {0};
    assert_int_equal(build_one(&plan, metadata, 0, &err, input), status);
    if (!strstr(err.text, sentence))
        fail_msg("'%s' does not say '%s'", err.text, sentence);
}

/* Every byte of every file of a source is in one piece of its tasks, every file in one at least, each where
 * it may be. */
static void check_source(const trm_plan *plan, uint32_t source)
{
    uint32_t file = trm_plan_first_file(plan, source), files_end = plan->source[source].files_end;
    uint32_t first_task = trm_plan_first_task(plan, source), tasks_end = plan->source[source].tasks_end;
    const trm_record_form *form = &plan->source[source].form;
    uint64_t offset = 0;
    bool seen_empty = false;
    assert_true(first_task < tasks_end);
    for (uint32_t task = first_task; task < tasks_end; task++) {
        trm_piece pieces[3];
        unsigned first = 0, count;
        assert_int_equal(trm_plan_source_of_task(plan, task), source);
        assert_true(plan->begin[task] < plan->begin[task + 1] || tasks_end - first_task == 1);
        while ((count = trm_plan_pieces(plan, task, first, pieces, 3)) > 0) {
            for (unsigned i = 0; i < count; i++) {
                const trm_plan_file *at = &plan->files[file];
                if (offset == at->bytes && (at->bytes || seen_empty)) {
                    at = &plan->files[++file];
                    offset = 0;
                }
                assert_true(file < files_end);
                assert_int_equal(trm_plan_source_of_file(plan, file), source);
                assert_ptr_equal(pieces[i].file, at);
                assert_int_equal(pieces[i].offset, offset);
                if ((at->whole && !at->blocks) || form->form == TRM_FORM_FILE)
                    assert_int_equal(pieces[i].bytes, at->bytes);
                if (form->form == TRM_FORM_BYTES)
                    assert_int_equal(pieces[i].bytes % form->size, 0);
                offset += pieces[i].bytes;
                seen_empty = at->bytes == 0;
            }
            first += count;
        }
        assert_true(first > 0 || trm_plan_first_file(plan, source) == files_end);
    }
    if (trm_plan_first_file(plan, source) == files_end)
        return;
    assert_int_equal(file, files_end - 1);
    assert_int_equal(offset, plan->files[file].bytes);
}

static void check_cover(const trm_plan *plan)
{
    for (uint32_t source = 0; source < plan->sources_count; source++)
        check_source(plan, source);
    assert_int_equal(plan->source[plan->sources_count - 1].tasks_end, plan->tasks);
    for (uint32_t side = plan->sources_count; side < plan->sources_count + plan->sides_count; side++)
        assert_int_equal(plan->source[side].tasks_end, plan->tasks);
    assert_int_equal(plan->source[plan->sources_count + plan->sides_count - 1].files_end, plan->files_count);
}

/* ---- Inputs ---------------------------------------------------------------------- */

static void a_directory_is_walked_in_order(void **state)
{
    temp_tree_dir(&tree, "d");
    temp_tree_dir(&tree, "d/b");
    temp_tree_dir(&tree, "d/.hidden");
    temp_tree_text(&tree, "d/.hidden/x", "no");
    temp_tree_text(&tree, "d/_SUCCESS", "no");
    temp_tree_text(&tree, "d/.x", "no");
    temp_tree_text(&tree, "d/c", "33");
    temp_tree_text(&tree, "d/b/z", "22");
    temp_tree_text(&tree, "d/b/y", "2");
    temp_tree_text(&tree, "d/b/_y", "no");
    temp_tree_dir(&tree, "d/_temporary");
    temp_tree_text(&tree, "d/_temporary/0", "no");
    temp_tree_text(&tree, "d/c.new", "no");
    temp_tree_text(&tree, "d/part-00000.attempt", "no");
    temp_tree_text(&tree, "d/a", "1");
    temp_tree_text(&tree, "d/b.", "4");
    temp_tree_text(&tree, "far", "5");
    assert_int_equal(symlink("far", temp_tree_name(&tree, "outer")), 0);
    trm_plan plan;
    trm_err err;
    char *inputs[] = {temp_tree_name(&tree, "d//"), temp_tree_name(&tree, "outer")};
    assert_int_equal(build(&plan, &lines, 0, &err, 2, inputs), TRM_OK);
    static const char *const names[] = {"d/a", "d/b/y", "d/b/z", "d/b.", "d/c", "outer"};
    expect_files(&plan, 6, names);
    assert_int_equal(plan.bytes, 8);
    assert_int_equal(plan.files[4].begin, 5);
    trm_plan_close(&plan);
}

static void patterns_and_lists(void **state)
{
    temp_tree_text(&tree, "p2", "1");
    temp_tree_text(&tree, "p10", "1");
    temp_tree_text(&tree, "p*", "1");
    temp_tree_dir(&tree, "pd");
    temp_tree_text(&tree, "pd/in", "1");
    trm_plan plan;
    trm_err err;
    assert_int_equal(build_one(&plan, &lines, 0, &err, temp_tree_name(&tree, "p[0-9d]*")), TRM_OK);
    static const char *const sorted[] = {"p10", "p2", "pd/in"};
    expect_files(&plan, 3, sorted);
    trm_plan_close(&plan);
    assert_int_equal(build_one(&plan, &lines, 0, &err, temp_tree_name(&tree, "p*")), TRM_OK);
    static const char *const literal[] = {"p*"};
    expect_files(&plan, 1, literal);
    trm_plan_close(&plan);

    char text[4096], list[1024];
    snprintf(text, sizeof text, "%s/p2\r\n\n%s/p*\n%s/pd", tree.path, tree.path, tree.path);
    snprintf(list, sizeof list, "@%s", temp_tree_text(&tree, "list", text));
    assert_int_equal(build_one(&plan, &lines, 0, &err, list), TRM_OK);
    static const char *const listed[] = {"p2", "p*", "pd/in"};
    expect_files(&plan, 3, listed);
    trm_plan_close(&plan);
    snprintf(text, sizeof text, "%s/p2\n%s/gone\n", tree.path, tree.path);
    temp_tree_text(&tree, "list", text);
    expect_refusal(&lines, TRM_EINPUT, list, "', line 2: input '");
    temp_tree_text(&tree, "list", "\n\n");
    expect_refusal(&lines, TRM_EINPUT, list, "names no file");
    temp_tree_file(&tree, "list", "/tmp\0x\n", 7);
    expect_refusal(&lines, TRM_EINPUT, list, "line 1: the name contains a zero byte");
}

static void relative_names_become_absolute(void **state)
{
    temp_tree_text(&tree, "here", "1");
    char before[4096];
    assert_non_null(getcwd(before, sizeof before));
    assert_int_equal(chdir(tree.path), 0);
    trm_plan plan;
    trm_err err;
    static const char *const names[] = {"here", "here"};
    char *inputs[] = {"here", ".//./here"};
    trm_status status = build(&plan, &lines, 0, &err, 2, inputs);
    assert_int_equal(chdir(before), 0);
    assert_int_equal(status, TRM_OK);
    expect_files(&plan, 2, names);
    trm_plan_close(&plan);
}

static void wrong_inputs_are_named(void **state)
{
    expect_refusal(&lines, TRM_EINPUT, temp_tree_name(&tree, "missing"), "/missing' does not exist");
    expect_refusal(&lines, TRM_EINPUT, temp_tree_name(&tree, "no*thing"), "no input matches '");
    expect_refusal(&lines, TRM_EINPUT, "/dev/null", "input '/dev/null' is neither a file nor a directory");
    expect_refusal(&lines, TRM_EINPUT, "", "empty name");
    expect_refusal(&lines, TRM_EINPUT, "@/nowhere/list",
                   "the list of inputs '/nowhere/list' cannot be read: No such");
    temp_tree_dir(&tree, "empty");
    expect_refusal(&lines, TRM_EINPUT, temp_tree_name(&tree, "empty"), "holds no file");
    temp_tree_text(&tree, "empty/x.tmp", "1");
    expect_refusal(&lines, TRM_EINPUT, temp_tree_name(&tree, "empty"), "holds no file (files whose names");
    temp_tree_dir(&tree, "out");
    expect_refusal(&lines, TRM_EINPUT, temp_tree_text(&tree, "out/part-00000", "x"),
                   "is inside the output directory");
    const trm_metadata fixed = {ONE_SOURCE(TRM_FORM_BYTES, 3)};
    expect_refusal(&fixed, TRM_EINPUT, temp_tree_text(&tree, "four", "1234"),
                   "four' has 4 bytes, which is not a multiple of the record size 3");
    expect_refusal(&none, TRM_EUSAGE, "x", "job 't' takes no input, but 'x' is given");
    trm_plan plan;
    trm_err err;
    assert_int_equal(build(&plan, &lines, 0, &err, 0, NULL), TRM_EUSAGE);
    char *secret = temp_tree_text(&tree, "secret", "1");
    assert_int_equal(chmod(secret, 0), 0);
    if (access(secret, R_OK) != 0) /* not for root */
        expect_refusal(&lines, TRM_EINPUT, secret, "cannot be read: Permission denied");
    char deep[TRM_ERR_TEXT_BYTES * 5];
    memset(deep, 'x', sizeof deep - 1);
    deep[0] = '/';
    deep[sizeof deep - 1] = 0;
    expect_refusal(&lines, TRM_EINPUT, deep, "the path of an input is too long");
}

/* Else the job would be done, of some of its inputs. */
static void a_directory_that_cannot_be_read_whole_is_refused(void **state)
{
    temp_tree_dir(&tree, "d");
    temp_tree_text(&tree, "d/a", "1");
    temp_tree_text(&tree, "d/b", "2");
    for (listing_names = 0; listing_names <= 4; listing_names++) {
        listing_errno = EIO;
        expect_refusal(&lines, TRM_EIO, kept("d"), "d' cannot be read: Input/output error");
        listing_errno = 0;
    }
}

static void gzip_is_known_by_content(void **state)
{
    temp_tree_text(&tree, "a.gz", "not compressed");
    temp_tree_file(&tree, "b", "\x1f\x8b\x08\0\0\0\0\0\0\3", 10);
    temp_tree_file(&tree, "c", "\x1f\x8b\x08\xff\0\0\0\0\0\3", 10);
    temp_tree_file(&tree, "d", "\x1f\x8b", 2);
    trm_plan plan;
    trm_err err;
    assert_int_equal(build_one(&plan, &lines, 2, &err, tree.path), TRM_OK);
    assert_int_equal(plan.files_count, 4);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(plan.files[i].whole, i == 1);
    /* 14 plain bytes, 10 that stay together, 12 plain ones. */
    assert_int_equal(plan.tasks, 7 + 1 + 6);
    trm_plan_close(&plan);
}

static const char manifest[] = "{\"version\":1,\"job\":\"t\",\"partitions\":1}\n";

/* The plan of these names has these files. */
static void expect_plan(unsigned inputs_count, char **inputs, unsigned count, const char *const *names)
{
    trm_plan plan;
    trm_err err = {0};
    if (build(&plan, &lines, 0, &err, inputs_count, inputs) != TRM_OK)
        fail_msg("%s", err.text);
    expect_files(&plan, count, names);
    assert_int_equal(plan.tasks, 1);
    trm_plan_close(&plan);
}

static void a_result_is_read_however_it_is_named(void **state)
{
    temp_tree_dir(&tree, "r");
    temp_tree_dir(&tree, "r/.trireme");
    temp_tree_text(&tree, "r/.trireme/events.jsonl", "no");
    temp_tree_text(&tree, "r/_SUCCESS", manifest);
    temp_tree_text(&tree, "r/part-00000", "1");
    temp_tree_text(&tree, "r/part-00001", "1");
    static const char *const parts[] = {"r/part-00000", "r/part-00001"};
    char *directory[] = {kept("r")}, *pattern[] = {kept("r/*")};
    char *by_shell[] = {kept("r/_SUCCESS"), kept("r/part-00000"), kept("r/part-00001")};
    char text[4096], list[1024], *by_list[] = {list};
    snprintf(text, sizeof text,
             "%s/r/.trireme/events.jsonl\n%s/r/part-00000\n%s/r/_SUCCESS\n%s/r/part-00001\n", tree.path,
             tree.path, tree.path, tree.path); /* as find(1) writes it */
    snprintf(list, sizeof list, "@%s", temp_tree_text(&tree, "list", text));
    expect_plan(1, directory, 2, parts);
    expect_plan(1, pattern, 2, parts);
    expect_plan(3, by_shell, 2, parts);
    expect_plan(1, by_list, 2, parts);
    /* What is spelled out is meant. */
    static const char *const spelled[] = {"r/_x", "r/y.new"};
    temp_tree_text(&tree, "r/_x", "1");
    temp_tree_text(&tree, "r/y.new", "1");
    char *names[] = {kept("r/_x"), kept("r/y.new")};
    char *patterns[] = {kept("r/_[x]"), kept("r/*.new")};
    expect_plan(1, pattern, 2, parts);
    expect_plan(2, names, 2, spelled);
    expect_plan(2, patterns, 2, spelled);
}

static void an_empty_result_is_an_input(void **state)
{
    temp_tree_dir(&tree, "r");
    temp_tree_text(&tree, "r/_SUCCESS", manifest);
    static const char *const files[] = {"zero"};
    char *ways[] = {kept("r"), kept("r/*"), kept("r/_SUCCESS")};
    for (unsigned i = 0; i < 3; i++)
        expect_plan(1, &ways[i], 0, NULL);
    temp_tree_text(&tree, "zero", "");
    char *zero = kept("zero");
    expect_plan(1, &zero, 1, files);
}

/* The output may lie in what is read: the second time it is there. */
static void the_output_is_no_input(void **state)
{
    temp_tree_dir(&tree, "d");
    temp_tree_text(&tree, "d/in", "1");
    static const char *const files[] = {"d/in"};
    char out[1024], state_dir[1024], *inputs[] = {kept("d"), kept("d/out")};
    char *pattern[] = {kept("d/*")};
    snprintf(out, sizeof out, "%s/./d/../d//out", tree.path);
    snprintf(state_dir, sizeof state_dir, "%s/d/state", tree.path);
    trm_spec spec = {.inputs = inputs, .inputs_count = 1, .output_dir = out, .state_dir = state_dir};
    for (unsigned i = 0; i < 6; i++) {
        trm_plan plan;
        trm_err err = {0};
        spec.overwrite = i & 1;
        spec.inputs = i == 4 ? pattern : inputs;
        spec.inputs_count = i == 5 ? 2 : 1; /* as a shell expands it */
        if (i == 5)
            spec.overwrite = false;
        if (trm_plan_build(&plan, &spec, &lines, 4, big_memory, &err) != TRM_OK)
            fail_msg("%u: %s", i, err.text);
        expect_files(&plan, 1, files);
        trm_plan_close(&plan);
        if (i != 1)
            continue;
        temp_tree_dir(&tree, "d/out");
        temp_tree_dir(&tree, "d/state");
        temp_tree_text(&tree, "d/out/part-00000", "no");
        temp_tree_text(&tree, "d/out/_SUCCESS", manifest);
        temp_tree_text(&tree, "d/state/identity", "no");
    }
    /* What would be lost is refused, by whatever way it is named. */
    assert_int_equal(symlink("d/out", kept("way")), 0);
    assert_int_equal(symlink("d/out/part-00000", kept("part")), 0);
    static const char *const names[] = {"d/out", "way", "d/./out/../out", "way/part-00000", "part"};
    for (unsigned i = 0; i < 5; i++) {
        trm_plan plan;
        trm_err err = {0};
        char *named[] = {inputs[0], kept(names[i])};
        spec.overwrite = true;
        spec.inputs = named;
        spec.inputs_count = 2;
        assert_int_equal(trm_plan_build(&plan, &spec, &lines, 4, big_memory, &err), TRM_EINPUT);
        if (!strstr(err.text, i < 3 ? "is the output directory" : "is inside the output directory"))
            fail_msg("%s: %s", names[i], err.text);
    }
    /* A name that only looks so is none. */
    temp_tree_dir(&tree, "e");
    temp_tree_text(&tree, "e/in", "1");
    snprintf(out, sizeof out, "%s/e/none/..", tree.path);
    static const char *const other[] = {"e/in"};
    char *beside[] = {kept("e/in")};
    expect_plan(1, beside, 1, other);
}

/* Files of formats that a build reads are in one piece; without its library each is refused by name, also
 * where the kernel may unpack what nobody reads: what it is given is the same in every build. */
static void compressed_inputs(void **state)
{
    static const struct {
        const char *library, *head;
        size_t len;
        bool is_there;
    } kinds[] = {{"zlib", "\x1f\x8b\x08\0", 4, true},
                 {"libzstd", "\x28\xb5\x2f\xfd\x24\5", 6, true},
                 {"libzstd", "\x50\x2a\x4d\x18\4\0\0\0", 8, true},
                 {"liblzma", "\xfd\x37zXZ\0\0\4", 8, HAVE_LIBLZMA},
                 {"libbz2", "BZh9\x31\x41\x59\x26\x53\x59", 10, HAVE_LIBBZ2}};
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const trm_metadata *jobs[] = {&lines, &whole_files};
        char *path = temp_tree_file(&tree, "f", kinds[i].head, kinds[i].len), sentence[64];
        for (unsigned k = 0; k < 2; k++) {
            trm_plan plan;
            trm_err err = {0};
            trm_status status = build_one(&plan, jobs[k], 1, &err, path);
            assert_int_equal(status, kinds[i].is_there ? TRM_OK : TRM_EINPUT);
            snprintf(sentence, sizeof sentence, "was built without %s", kinds[i].library);
            assert_true(kinds[i].is_there || strstr(err.text, sentence));
            if (status == TRM_OK) {
                assert_true(plan.files[0].whole && plan.tasks == 1);
                trm_plan_close(&plan);
            }
        }
    }
}

static void other_compressions_are_refused(void **state)
{
    static const struct {
        const char *name, *head;
        size_t len;
    } kinds[] = {{"zip", "PK\3\4\x14\0\0\0\x08\0", 10},
                 {"lz4", "\4\x22\x4d\x18\x64\x40", 6},
                 {"lzma", "\x5d\0\0\x80\0\xff\xff\xff\xff\xff\xff\xff\xff\0\x37", 15},
                 {"lzma", "\x5d\0\0\1\0\x40\x1f\0\0\0\0\0\0\0\x37", 15},
                 {"compress", "\x1f\x9d\x90\x6f", 4},
                 {"7z", "7z\xbc\xaf\x27\x1c\0\4", 8}};
    temp_tree_dir(&tree, "d");
    temp_tree_text(&tree, "d/a", "plain\n");
    for (unsigned i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        char sentence[64];
        trm_plan plan;
        trm_err err = {0};
        snprintf(sentence, sizeof sentence, "d/b' is compressed by %s, which is not supported",
                 kinds[i].name);
        temp_tree_file(&tree, "d/b", kinds[i].head, kinds[i].len);
        expect_refusal(&lines, TRM_EINPUT, kept("d"), sentence);
        expect_refusal(&lines, TRM_EINPUT, kept("d/b"), sentence);
        /* The kernel may be one that unpacks it. */
        assert_int_equal(build_one(&plan, &whole_files, 0, &err, kept("d")), TRM_OK);
        trm_plan_close(&plan);
    }
    static const char *const texts[] = {
        "BZh9 is how bzip2 begins", "PK", "PK34", "7zip", "Rar! it said", "LZIP", "(", "]"};
    static const char *const plain[] = {"d/a", "d/b"};
    char *directory = kept("d");
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        temp_tree_text(&tree, "d/b", texts[i]);
        expect_plan(1, &directory, 2, plain);
    }
}

/* ---- Inputs by name --------------------------------------------------------------- */

/* Of this job: two sources with a name, one without, a side input. */
static const trm_metadata named = {.name = "t",
                                   .sources_count = 3,
                                   .source = {{.from = "users"}, {.from = ""}, {.from = "logs"}},
                                   .sides_count = 1,
                                   .side = {"stop"},
                                   .outputs_count = 1};

/* "users=NAME" with the name in the tree. */
static char *word(const char *name, const char *file)
{
    static char words[16][1100];
    static unsigned turn;
    char *out = words[turn++ % 16];
    snprintf(out, sizeof words[0], "%s%s/%s", name, tree.path, file);
    return out;
}

/* All files, and where those of each input end. */
static void expect_inputs(const trm_metadata *metadata, unsigned count, char **words,
                          const char *const *files, const uint32_t *ends)
{
    trm_plan plan;
    trm_err err;
    if (build(&plan, metadata, 0, &err, count, words) != TRM_OK)
        fail_msg("%s", err.text);
    unsigned inputs = metadata->sources_count + metadata->sides_count;
    for (unsigned i = 0; i < inputs; i++)
        assert_int_equal(plan.source[i].files_end, ends[i]);
    expect_files(&plan, ends[inputs - 1], files);
    check_cover(&plan);
    trm_plan_close(&plan);
}

static void inputs_are_given_by_name(void **state)
{
    temp_tree_text(&tree, "a", "1\n");
    temp_tree_text(&tree, "b", "22\n");
    temp_tree_text(&tree, "c", "333\n");
    temp_tree_text(&tree, "d=e", "4444\n");
    temp_tree_text(&tree, "users=x", "55555\n");
    temp_tree_dir(&tree, "dir");
    temp_tree_text(&tree, "dir/f", "");
    temp_tree_text(&tree, "dir/g", "1\n");
    /* Whatever their order on the command line; those of one input keep theirs. */
    char *mixed[] = {word("stop=", "a"),  word("", "c"), word("logs=", "b"),
                     word("users=", "b"), word("", "a"), word("users=", "a")};
    static const char *const sorted[] = {"b", "a", "c", "a", "b", "a"};
    expect_inputs(&named, 6, mixed, sorted, (uint32_t[]){2, 4, 5, 6});
    /* A name may stand in front of all that an input may be. */
    char text[2100], list[1100];
    snprintf(text, sizeof text, "%s/b\n%s/d=e\n", tree.path, tree.path);
    snprintf(list, sizeof list, "logs=@%s", temp_tree_text(&tree, "list", text));
    char *ways[] = {word("users=", "dir"), word("", "[ab]"), list, word("stop=", "dir/*")};
    static const char *const found[] = {"dir/f", "dir/g", "a", "b", "b", "d=e", "dir/f", "dir/g"};
    expect_inputs(&named, 4, ways, found, (uint32_t[]){2, 4, 6, 8});
    /* What is in front of a '=' and no name of an input belongs to the path; "./" tells that of one. */
    char before[4096];
    assert_non_null(getcwd(before, sizeof before));
    assert_int_equal(chdir(tree.path), 0);
    char *equals[] = {"users=d=e", "d=e", "./users=x", "logs=users=x", "stop=a"};
    static const char *const paths[] = {"d=e", "d=e", "users=x", "users=x", "a"};
    expect_inputs(&named, 5, equals, paths, (uint32_t[]){1, 3, 4, 5});
    assert_int_equal(chdir(before), 0);
}

static void inputs_that_are_missing_or_unknown(void **state)
{
    temp_tree_text(&tree, "a", "1\n");
    trm_metadata all_named = named;
    all_named.sources_count = 1;
    char *a = word("", "a"), *users = word("users=", "a"), *logs = word("logs=", "a"),
         *stop = word("stop=", "a");
    char unknown[1200];
    snprintf(unknown, sizeof unknown,
             "job 't' takes inputs by name (users=… stop=…), but '%s' has none of these names",
             word("user=", "a"));
    const struct {
        const trm_metadata *metadata;
        char *words[4];
        trm_status status;
        const char *sentence;
    } cases[] = {
        {&named,
         {a, logs, stop},
         TRM_EUSAGE,
         "job 't' reads an input 'users', and none is given: users=FILE"},
        {&named, {a, users, stop}, TRM_EUSAGE, "job 't' reads an input 'logs', and none is given: logs=FILE"},
        {&named, {a, users, logs}, TRM_EUSAGE, "job 't' reads an input 'stop', and none is given: stop=FILE"},
        {&named, {users, logs, stop}, TRM_EUSAGE, "job 't' reads an input, and none is given"},
        {&lines, {NULL}, TRM_EUSAGE, "job 't' reads an input, and none is given"},
        {&all_named, {users, stop, word("user=", "a")}, TRM_EUSAGE, unknown},
        {&none, {users}, TRM_EUSAGE, "job 't' takes no input, but '"},
        {&named, {a, "users=", logs, stop}, TRM_EINPUT, "an input has an empty name"},
        {&named, {word("user=", "a"), users, logs, stop}, TRM_EINPUT, "/a' does not exist"},
        {&named, {a, users, logs, word("stop=", "b")}, TRM_EINPUT, "/b' does not exist"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_plan plan;
        trm_err err = {0};
        char *words[4];
        unsigned count = 0;
        while (count < 4 && cases[i].words[count]) {
            words[count] = cases[i].words[count];
            count++;
        }
        assert_int_equal(build(&plan, cases[i].metadata, 0, &err, count, words), cases[i].status);
        if (!strstr(err.text, cases[i].sentence))
            fail_msg("'%s' does not say '%s'", err.text, cases[i].sentence);
    }
}

/* They have files and no tasks, also where there is nothing else to read. */
static void side_inputs_are_in_the_plan(void **state)
{
    static const uint8_t gzip[] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3};
    temp_tree_text(&tree, "a", "12345678");
    temp_tree_text(&tree, "b", "1234567890");
    temp_tree_file(&tree, "c", gzip, sizeof gzip);
    trm_metadata with = lines, without = none;
    trm_plan plan;
    trm_err err;
    strcpy(with.side[with.sides_count++], "stop");
    strcpy(with.side[with.sides_count++], "more");
    char *words[] = {word("stop=", "b"), word("", "a"), word("more=", "c")};
    assert_int_equal(build(&plan, &with, 2, &err, 3, words), TRM_OK);
    assert_int_equal(plan.tasks, 4);
    assert_int_equal(plan.bytes, 8);
    assert_int_equal(plan.begin[plan.tasks], 8);
    assert_int_equal(plan.files_count, 3);
    assert_true(!plan.files[1].whole && plan.files[2].whole);
    check_cover(&plan);
    trm_plan_close(&plan);

    memcpy(without.side, with.side, sizeof with.side);
    without.sides_count = 2;
    trm_spec spec = {.tasks = 3, .inputs = (char *[]){words[2], words[0]}, .inputs_count = 2};
    assert_int_equal(trm_plan_build(&plan, &spec, &without, 4, big_memory, &err), TRM_OK);
    assert_int_equal(plan.tasks, 3);
    assert_int_equal(plan.bytes, 0);
    assert_int_equal(plan.files_count, 2);
    assert_true(!plan.files[0].whole &&
                plan.files[1].whole); /* somebody has looked how they are compressed */
    trm_piece piece;
    assert_int_equal(trm_plan_pieces(&plan, 2, 0, &piece, 1), 0);
    trm_plan_close(&plan);
    temp_tree_text(&tree, "b", "PK\3\4");
    assert_int_equal(trm_plan_build(&plan, &spec, &without, 4, big_memory, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "compressed by zip"));
}

/* ---- Splits ----------------------------------------------------------------------- */

/* Most of them are not opened; they are whole, in order, and each in one task. */
static void many_small_files(void **state)
{
    enum { COUNT = TRM_INPUTS_LOOKS_MAX + 1000 };
    trm_plan plan;
    trm_err err = {0};
    temp_tree_dir(&tree, "d");
    for (unsigned i = 0; i < COUNT; i++) {
        char name[32], text[32];
        snprintf(name, sizeof name, "d/%05u", i);
        snprintf(text, sizeof text, "%0*u", (int)(1 + i % 7), i % 7);
        temp_tree_text(&tree, name, text);
    }
    static const char large[2000];
    temp_tree_file(&tree, "d/zlarge", large, sizeof large);
    if (build_one(&plan, &lines, 1000, &err, temp_tree_name(&tree, "d")) != TRM_OK)
        fail_msg("%s", err.text);
    assert_int_equal(plan.files_count, COUNT + 1);
    unsigned whole = 0;
    for (unsigned i = 0; i < COUNT; i++) {
        assert_int_equal(plan.files[i].bytes, 1 + i % 7);
        whole += plan.files[i].whole;
    }
    assert_true(whole >= COUNT / 2);
    assert_false(plan.files[COUNT].whole);
    check_cover(&plan);
    trm_plan_close(&plan);
}

static void every_layout_is_covered_once(void **state)
{
    /* Four files of 0 to 6 bytes, made into plans without a disk. */
    static const uint64_t sizes[] = {0, 1, 2, 6};
    char paths[4][1024];
    for (unsigned i = 0; i < 4; i++) {
        char name[16];
        snprintf(name, sizeof name, "size%u", i);
        strcpy(paths[i], temp_tree_name(&tree, "%s", name));
        temp_tree_file(&tree, name, "\x1f\x8b\x08\0\0\0", sizes[i]);
    }
    const trm_metadata kinds[] = {lines,
                                  whole_files,
                                  {ONE_SOURCE(TRM_FORM_LINES, 2)},
                                  {ONE_SOURCE(TRM_FORM_BEGIN, 0, ">")},
                                  {ONE_SOURCE(TRM_FORM_BYTES, 1)},
                                  {ONE_SOURCE(TRM_FORM_BYTES, 2)}};
    for (unsigned layout = 0; layout < 512; layout++) {
        if (layout == 256) /* the largest is no gzip any more */
            temp_tree_text(&tree, "size3", "123456");
        char *inputs[4];
        bool even = true;
        for (unsigned i = 0; i < 4; i++) {
            unsigned which = layout >> (2 * i) & 3;
            inputs[i] = paths[which];
            even = even && which != 1;
        }
        for (unsigned kind = 0; kind < 6; kind++) {
            for (uint64_t split = 1; split <= (kind == 3 ? 3 : 25) && (kind < 5 || even); split++) {
                trm_plan plan;
                trm_err err;
                if (build(&plan, &kinds[kind], split == 25 ? 0 : split, &err, 4, inputs) != TRM_OK)
                    fail_msg("%s", err.text);
                check_cover(&plan);
                trm_plan_close(&plan);
            }
        }
    }
}

static void expect_same(const trm_plan *a, const trm_plan *b);

/* Sources of any form, with files of 0 to 6 bytes or none at all, and empty ones where they meet. */
static void many_sources_in_one_plan(void **state)
{
    static const trm_record_form forms[] = {{TRM_FORM_LINE, 0, ""},
                                            {TRM_FORM_FILE, 0, ""},
                                            {TRM_FORM_LINES, 3, ""},
                                            {TRM_FORM_BYTES, 2, ""},
                                            {TRM_FORM_BEGIN, 0, "@"}};
    trm_draw random = trm_draw_from(1);
    for (unsigned size = 0; size <= 6; size++) {
        char name[8];
        snprintf(name, sizeof name, "%u", size);
        temp_tree_file(&tree, name, "\x1f\x8b\x08\0\0\0", size); /* of 4 and more bytes they are gzip, … */
    }
    temp_tree_text(&tree, "6", "123456"); /* … but for this one */
    temp_tree_dir(&tree, "empty");
    temp_tree_text(&tree, "empty/_SUCCESS", manifest);
    for (unsigned round = 0; round < 3000; round++) {
        trm_metadata metadata = {.name = "t", .outputs_count = 1};
        char words[100][600], *inputs[100];
        unsigned count = 0;
        metadata.sources_count = 1 + (uint32_t)trm_draw_below(&random, TRM_SOURCES_MAX);
        metadata.sides_count = (uint32_t)trm_draw_below(&random, 3);
        for (uint32_t i = 0; i < metadata.sources_count + metadata.sides_count; i++) {
            uint32_t side = i - metadata.sources_count;
            char *name = i < metadata.sources_count ? metadata.source[i].from : metadata.side[side];
            unsigned files = (unsigned)trm_draw_below(&random, 5);
            bool even = false;
            snprintf(name, TRM_INPUT_NAME_BYTES, "in%u", i);
            if (i < metadata.sources_count) {
                metadata.source[i].form = forms[trm_draw_below(&random, 5)];
                even = metadata.source[i].form.form == TRM_FORM_BYTES;
            }
            if (!files)
                snprintf(words[count++], sizeof words[0], "%s=%s/empty", name, tree.path);
            for (; files; files--) {
                unsigned size = trm_draw_often(&random, 400) ? 0 : (unsigned)trm_draw_below(&random, 7);
                snprintf(words[count++], sizeof words[0], "%s=%s/%u", name, tree.path,
                         even ? size & ~1u : size);
            }
        }
        for (unsigned i = 0; i < count; i++)
            inputs[i] = words[i];
        trm_plan plan, back;
        trm_err err;
        if (build(&plan, &metadata, trm_draw_below(&random, 12), &err, count, inputs) != TRM_OK)
            fail_msg("round %u: %s", round, err.text);
        check_cover(&plan);
        trm_writer out;
        trm_writer_init(&out);
        trm_plan_encode(&plan, &out);
        if (trm_plan_decode(&back, out.data, out.len, &err) != TRM_OK)
            fail_msg("round %u: %s", round, err.text);
        expect_same(&plan, &back);
        trm_writer_close(&out);
        trm_plan_close(&back);
        trm_plan_close(&plan);
    }
}

/* A file that takes no room on the disk. */
static char *sparse_file(const char *name, uint64_t bytes)
{
    char *path = temp_tree_text(&tree, name, "");
    assert_int_equal(truncate(path, (off_t)bytes), 0);
    return path;
}

static void split_size_is_chosen(void **state)
{
    trm_plan plan;
    trm_err err;
    char *path = sparse_file("gigabyte", 1ull << 30);
    assert_int_equal(build_one(&plan, &lines, 0, &err, path), TRM_OK); /* 4 executors */
    assert_int_equal(plan.tasks, 4 * (TRM_PLAN_FOLDS_AN_EXECUTOR + 1));
    assert_int_equal(plan.partitions, 4);
    check_cover(&plan);
    for (uint32_t i = 0; i < plan.tasks; i++) { /* the last quarter in halves */
        uint64_t size = i < 12 ? 1u << 26 : 1u << 25;
        assert_in_range(plan.begin[i + 1] - plan.begin[i], size - (1u << 20), size + (1u << 20));
    }
    trm_plan_close(&plan);

    const trm_metadata maps_only = {ONE_SOURCE(TRM_FORM_LINE), .map_only = true};
    assert_int_equal(build_one(&plan, &maps_only, 0, &err, path), TRM_OK);
    assert_int_equal(plan.tasks, 4 * TRM_PLAN_TASKS_AN_EXECUTOR);
    check_cover(&plan);
    trm_plan_close(&plan);

    const trm_metadata sorts = {ONE_SOURCE(TRM_FORM_BYTES, 100)};
    trm_spec spec = {.inputs = &path, .inputs_count = 1};
    assert_int_equal(truncate(path, 100 << 20), 0);
    assert_int_equal(trm_plan_build(&plan, &spec, &sorts, 1, 8u << 20, &err), TRM_OK);
    assert_in_range(plan.split_bytes, 3u << 20, 4u << 20);
    check_cover(&plan);
    trm_plan_close(&plan);

    static const uint32_t by_partitions[][2] = {{2, 16}, {160, 10}, {4096, 6}}; /* tasks */
    for (size_t i = 0; i < 3; i++) {
        spec.partitions = by_partitions[i][0];
        assert_int_equal(trm_plan_build(&plan, &spec, &sorts, 2, 1u << 30, &err), TRM_OK);
        assert_in_range(plan.tasks, by_partitions[i][1], by_partitions[i][1] + 1);
        trm_plan_close(&plan);
    }

    assert_int_equal(truncate(path, 100), 0);
    assert_int_equal(trm_plan_build(&plan, &spec, &sorts, 1, 8u << 20, &err), TRM_OK);
    assert_int_equal(plan.tasks, 1);
    trm_plan_close(&plan);
}

static void a_fold_gets_one_split_per_executor_only_if_all_files_can_be_cut(void **state)
{
    static const trm_metadata files = {ONE_SOURCE(TRM_FORM_FILE), .folds = true};
    trm_plan plan;
    char *path = sparse_file("shares", 32u << 20);
    trm_spec spec = {.inputs = &path, .inputs_count = 1, .record_bytes_max = 64u << 20};
    assert_int_equal(trm_plan_build(&plan, &spec, &lines, 8, big_memory, NULL), TRM_OK);
    assert_int_equal(plan.tasks, 8);
    check_cover(&plan);
    trm_plan_close(&plan);
    assert_int_equal(trm_plan_build(&plan, &spec, &files, 8, big_memory, NULL), TRM_OK);
    assert_int_equal(plan.split_bytes >> 20, 1);
    trm_plan_close(&plan);
}

static void a_plan_records_its_caps(void **state)
{
    static const trm_metadata sorts = {ONE_SOURCE(TRM_FORM_LINE)};
    trm_plan plan;
    char *path = sparse_file("capped", 1ull << 40);
    trm_spec spec = {.inputs = &path, .inputs_count = 1};
    assert_int_equal(
        trm_plan_build_for(&plan, &spec, &sorts, &(trm_capacity){4000, 128000, big_memory, NULL}, NULL),
        TRM_OK);
    assert_true(plan.tasks == 32768 && plan.are_maps_capped);
    assert_true(plan.partitions == 4000 && plan.are_partitions_capped);
    trm_plan_close(&plan);
}

static void absurd_numbers_are_refused(void **state)
{
    trm_plan plan;
    trm_err err;
    char *path = sparse_file("terabyte", 1ull << 40);
    assert_int_equal(build_one(&plan, &lines, 1, &err, path), TRM_EUSAGE);
    assert_non_null(strstr(err.text, "raise --split-size"));
    trm_spec spec = {.tasks = 1ull << 40};
    trm_spec both = {.tasks = 2, .split_bytes = 9, .inputs = &path, .inputs_count = 1};
    assert_int_equal(trm_plan_build(&plan, &both, &lines, 4, big_memory, &err), TRM_EUSAGE);
    assert_non_null(strstr(err.text, "--tasks and --split-size cannot be combined"));
    assert_int_equal(trm_plan_build(&plan, &spec, &none, 4, big_memory, &err), TRM_EUSAGE);
    spec.tasks = 1000000;
    spec.partitions = 1u << 31;
    assert_int_equal(trm_plan_build(&plan, &spec, &none, 4, big_memory, &err), TRM_EUSAGE);
    spec.partitions = 3;
    assert_int_equal(trm_plan_build(&plan, &spec, &none, 4, big_memory, &err), TRM_OK);
    assert_int_equal(plan.tasks, 1000000);
    assert_int_equal(plan.partitions, 3);
    assert_null(plan.begin);
    trm_piece piece;
    assert_int_equal(trm_plan_pieces(&plan, 999999, 0, &piece, 1), 0);
    trm_plan_close(&plan);

    /* By itself it chooses as many as it can have. */
    const trm_metadata eight = {ONE_SOURCE(TRM_FORM_NONE), .jobs_count = 1, .job = {{.data_sets = 8}}};
    spec.partitions = 0;
    assert_int_equal(trm_plan_build(&plan, &spec, &eight, 10000, big_memory, &err), TRM_OK);
    assert_int_equal(plan.partitions, TRM_PARTITIONS_MAX / 8);
    trm_plan_close(&plan);
    spec.partitions = TRM_PARTITIONS_MAX / 8 + 1;
    assert_int_equal(trm_plan_build(&plan, &spec, &eight, 4, big_memory, &err), TRM_EUSAGE);
    assert_non_null(strstr(err.text, "--partitions 8193 is more than the 8192 that job 't' may have"));
}

/* ---- The encoding ------------------------------------------------------------------ */

static void expect_same(const trm_plan *a, const trm_plan *b)
{
    assert_int_equal(a->sources_count, b->sources_count);
    assert_int_equal(a->sides_count, b->sides_count);
    assert_memory_equal(a->source, b->source, sizeof a->source);
    assert_int_equal(a->named_crc, b->named_crc);
    assert_int_equal(a->split_bytes, b->split_bytes);
    assert_int_equal(a->bytes, b->bytes);
    assert_int_equal(a->files_count, b->files_count);
    assert_int_equal(a->tasks, b->tasks);
    assert_int_equal(a->partitions, b->partitions);
    for (uint32_t i = 0; i < a->files_count; i++) {
        assert_string_equal(a->files[i].path, b->files[i].path);
        assert_int_equal(a->files[i].bytes, b->files[i].bytes);
        assert_int_equal(a->files[i].begin, b->files[i].begin);
        assert_int_equal(a->files[i].mtime_ns, b->files[i].mtime_ns);
        assert_int_equal(a->files[i].inode, b->files[i].inode);
        assert_int_equal(a->files[i].sample_crc, b->files[i].sample_crc);
        assert_int_equal(a->files[i].whole, b->files[i].whole);
        assert_int_equal(a->files[i].blocks, b->files[i].blocks);
    }
    assert_int_equal(a->begin == NULL, b->begin == NULL);
    if (a->begin)
        assert_memory_equal(a->begin, b->begin, (a->tasks + 1) * sizeof *a->begin);
}

static void a_plan_is_saved_and_loaded(void **state)
{
    temp_tree_text(&tree, "one", "hello\nworld\n");
    temp_tree_text(&tree, "two", "x");
    temp_tree_text(&tree, "two-and-a-half", "");
    trm_plan plan, back;
    trm_err err;
    uint32_t crc;
    char *inputs[] = {temp_tree_name(&tree, "one"), temp_tree_name(&tree, "two"),
                      temp_tree_name(&tree, "two-and-a-half")};
    assert_int_equal(build(&plan, &lines, 5, &err, 3, inputs), TRM_OK);
    assert_int_equal(trm_plan_save(&plan, trm_fs_posix(), tree.path, &crc, &err), TRM_OK);
    assert_int_equal(trm_plan_load(&back, trm_fs_posix(), tree.path, crc, &err), TRM_OK);
    expect_same(&plan, &back);
    trm_plan_close(&back);
    assert_int_equal(trm_plan_load(&back, trm_fs_posix(), tree.path, crc + 1, &err), TRM_ECORRUPT);
    assert_non_null(strstr(err.text, "is not the plan of this job"));
    trm_plan_close(&plan);

    const trm_metadata maps = {ONE_SOURCE(TRM_FORM_NONE), .map_only = true};
    trm_spec spec = {.tasks = 7};
    assert_int_equal(trm_plan_build(&plan, &spec, &maps, 4, big_memory, &err), TRM_OK);
    assert_int_equal(trm_plan_save(&plan, trm_fs_posix(), tree.path, &crc, &err), TRM_OK);
    assert_int_equal(trm_plan_load(&back, trm_fs_posix(), tree.path, crc, &err), TRM_OK);
    expect_same(&plan, &back);
    assert_int_equal(back.partitions, 0);
    trm_plan_close(&plan);
    trm_plan_close(&back);
}

/* Tasks that begin in BGZF need a scan, in every source and beside other files, and are saved as they are. */
static void files_in_blocks_are_cut(void **state)
{
    uint8_t packed[1024];
    size_t len = trm_test_pack(TRM_BGZF, "one\ntwo\nthree\nfour\n", 19, packed, sizeof packed);
    char *a = word("x=", "a"), *b = word("x=", "b"), *c = word("y=", "c"), *d = word("z=", "a");
    temp_tree_file(&tree, "a", packed, len);
    temp_tree_text(&tree, "b", "plain\ntext\n");
    temp_tree_file(&tree, "c", packed, len);
    trm_metadata metadata = {.name = "t", .sources_count = 3, .outputs_count = 1};
    for (unsigned i = 0; i < 3; i++)
        metadata.source[i].from[0] = (char)('x' + i);
    metadata.source[2].form = (trm_record_form){.form = TRM_FORM_CSV}; /* is never cut */
    char *inputs[] = {a, b, a, c, d};
    for (uint64_t split = 1; split < 2 * len; split += 3) {
        trm_plan plan, back;
        trm_err err = {0};
        if (build(&plan, &metadata, split, &err, 5, inputs) != TRM_OK)
            fail_msg("%s", err.text);
        check_cover(&plan);
        assert_true(split > len / 2 || plan.source[1].tasks_end - plan.source[0].tasks_end > 1);
        assert_int_equal(plan.source[2].tasks_end - plan.source[1].tasks_end, 1);
        for (uint32_t task = 0; task < plan.tasks; task++) {
            trm_piece piece;
            assert_int_equal(trm_plan_pieces(&plan, task, 0, &piece, 1), 1);
            assert_int_equal(trm_plan_needs_scan(&plan, task, &piece), piece.offset && piece.file->blocks);
        }
        trm_writer out, again;
        trm_writer_init(&out);
        trm_writer_init(&again);
        trm_plan_encode(&plan, &out);
        assert_int_equal(trm_plan_decode(&back, out.data, out.len, &err), TRM_OK);
        expect_same(&plan, &back);
        assert_true(back.scan_first == plan.scan_first && back.scan_end == plan.scan_end);
        trm_plan_encode(&back, &again);
        assert_int_equal(out.len, again.len);
        assert_memory_equal(out.data, again.data, out.len);
        trm_writer_close(&out);
        trm_writer_close(&again);
        trm_plan_close(&plan);
        trm_plan_close(&back);
    }
}

static void every_cut_and_flip_is_noticed(void **state)
{
    trm_plan plan, back;
    trm_err err;
    temp_tree_text(&tree, "one", "hello\nworld\n");
    assert_int_equal(build_one(&plan, &lines, 5, &err, temp_tree_name(&tree, "one")), TRM_OK);
    trm_writer out;
    trm_writer_init(&out);
    trm_plan_encode(&plan, &out);
    for (size_t len = 0; len < out.len; len++)
        assert_int_equal(trm_plan_decode(&back, out.data, len, &err), TRM_ECORRUPT);
    for (size_t bit = 0; bit < 8 * out.len; bit++) {
        out.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_not_equal(trm_plan_decode(&back, out.data, out.len, &err), TRM_OK);
        /* With a checksum that fits, too: an error or a plan, and no more. */
        if (bit / 8 < out.len - 4) {
            uint32_t kept = trm_load_u32(out.data + out.len - 4);
            trm_store_u32(out.data + out.len - 4, trm_crc32c(0, out.data, out.len - 4));
            if (trm_plan_decode(&back, out.data, out.len, &err) == TRM_OK)
                trm_plan_close(&back);
            trm_store_u32(out.data + out.len - 4, kept);
        }
        out.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    assert_int_equal(trm_plan_decode(&back, out.data, out.len, &err), TRM_OK);
    expect_same(&plan, &back);
    trm_plan_close(&back);
    trm_plan_close(&plan);
    trm_writer_close(&out);
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, remove_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(a_directory_is_walked_in_order),
        IN_TREE(patterns_and_lists),
        IN_TREE(relative_names_become_absolute),
        IN_TREE(wrong_inputs_are_named),
        IN_TREE(a_result_is_read_however_it_is_named),
        IN_TREE(an_empty_result_is_an_input),
        IN_TREE(the_output_is_no_input),
        IN_TREE(compressed_inputs),
        IN_TREE(other_compressions_are_refused),
        IN_TREE(inputs_are_given_by_name),
        IN_TREE(inputs_that_are_missing_or_unknown),
        IN_TREE(side_inputs_are_in_the_plan),
        IN_TREE(many_small_files),
        IN_TREE(a_directory_that_cannot_be_read_whole_is_refused),
        IN_TREE(gzip_is_known_by_content),
        IN_TREE(every_layout_is_covered_once),
        IN_TREE(many_sources_in_one_plan),
        IN_TREE(a_fold_gets_one_split_per_executor_only_if_all_files_can_be_cut),
        IN_TREE(a_plan_records_its_caps),
        IN_TREE(split_size_is_chosen),
        IN_TREE(absurd_numbers_are_refused),
        IN_TREE(a_plan_is_saved_and_loaded),
        IN_TREE(files_in_blocks_are_cut),
        IN_TREE(every_cut_and_flip_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
