/* What a state directory holds of a job's shape: the plan, the split points, the begin of a launch.
 * Whatever the bytes are, with a wrong or the right checksum, they are refused or are what would be
 * written; a plan that is taken covers its inputs exactly. */
#include "jobs/plan/plan.h"
#include "jobs/model/stages/split_points.h"
#include "runtime/base/crc32c.h"
#include "scheduler/state/epochs.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void check_refusal(trm_status status)
{
    check(status == TRM_ECORRUPT || status == TRM_EVERSION);
}

static void same(trm_writer *again, const uint8_t *bytes, size_t len)
{
    check(trm_writer_ok(again) && again->len == len && memcmp(again->data, bytes, len) == 0);
    trm_writer_close(again);
}

/* Each byte of each file that is mapped belongs to one task of its source. */
static void check_pieces(const trm_plan *plan)
{
    uint64_t covered = 0;
    for (uint32_t task = 0; plan->begin && task < plan->tasks; task++) {
        trm_piece pieces[3];
        unsigned first = 0, count;
        do {
            count = trm_plan_pieces(plan, task, first, pieces, 3);
            for (unsigned i = 0; i < count; i++) {
                uint32_t file = (uint32_t)(pieces[i].file - plan->files);
                check(trm_plan_source_of_file(plan, file) == trm_plan_source_of_task(plan, task));
                check(pieces[i].offset == 0 || !pieces[i].file->whole || pieces[i].file->blocks);
                check(pieces[i].offset <= pieces[i].file->bytes &&
                      pieces[i].bytes <= pieces[i].file->bytes - pieces[i].offset);
                covered += pieces[i].bytes;
            }
            first += count;
        } while (count == 3);
    }
    check(!plan->begin || covered == plan->bytes);
}

static void plan(const uint8_t *bytes, size_t len)
{
    trm_plan found;
    trm_err err;
    trm_status status = trm_plan_decode(&found, bytes, len, &err);
    if (status != TRM_OK) {
        check_refusal(status);
        return;
    }
    check_pieces(&found);
    trm_writer again;
    trm_writer_init(&again);
    trm_plan_encode(&found, &again);
    same(&again, bytes, len);
    trm_plan_close(&found);
}

static void split_points(const uint8_t *bytes, size_t len)
{
    trm_split_points found;
    trm_err err;
    trm_status status = trm_split_points_decode(&found, bytes, len, &err);
    if (status != TRM_OK) {
        check_refusal(status);
        return;
    }
    for (size_t key = 0; key < 8 && key < len; key++)
        check(trm_split_points_find(&found, bytes + len - key, key) < found.partitions);
    trm_writer again;
    trm_writer_init(&again);
    trm_split_points_encode(&found, &again);
    same(&again, bytes, len);
    trm_split_points_close(&found);
}

static void launch(const uint8_t *bytes, size_t len)
{
    static trm_raft_members members;
    uint64_t epoch;
    uint32_t ranks;
    trm_err err;
    trm_status status = trm_epoch_file_decode(bytes, len, &epoch, &ranks, &members, &err);
    if (status != TRM_OK) {
        check_refusal(status);
        return;
    }
    trm_writer again;
    trm_writer_init(&again);
    trm_epoch_file_encode(epoch, ranks, &members, &again);
    same(&again, bytes, len);
}

static trm_record_form a_form(uint8_t byte)
{
    static const trm_form forms[] = {TRM_FORM_LINE,  TRM_FORM_BLOCK, TRM_FORM_FILE, TRM_FORM_LINES,
                                     TRM_FORM_BYTES, TRM_FORM_BEGIN, TRM_FORM_CSV};
    trm_record_form form = {.form = forms[byte % 7]};
    if (form.form == TRM_FORM_LINES || form.form == TRM_FORM_BYTES)
        form.size = 1 + byte / 7 % 3;
    if (form.form == TRM_FORM_BEGIN)
        form.begin[0] = '>';
    return form;
}

/* The tasks of all sources, `begin` has room for them. */
static void cut_tasks(trm_plan *made, uint64_t *begin)
{
    for (uint32_t i = 0; i < made->sources_count + made->sides_count; i++) {
        uint32_t last = made->source[i].files_end;
        uint64_t end = last < made->files_count ? made->files[last].begin : made->bytes;
        while (i < made->sources_count &&
               (begin[made->tasks] < end || made->tasks == trm_plan_first_task(made, i))) {
            uint64_t left = end - begin[made->tasks], split = made->split_bytes;
            begin[made->tasks + 1] = begin[made->tasks] + (left < split ? left : split);
            made->tasks++;
            made->source[i].tasks_end = made->tasks;
        }
        made->source[i].tasks_end = made->tasks;
    }
    made->begin = begin;
}

/* A plan of a few sources, files and tasks; then one byte of it is another, and the checksum is right. */
static void damaged_plan(const uint8_t *bytes, size_t len)
{
    static const char *const names[] = {"/a", "/a/b", "/a/bc", "/d"};
    trm_plan made = {.sources_count = 1 + bytes[0] / 4 % 3,
                     .sides_count = bytes[0] / 16 % 3,
                     .split_bytes = 1 + bytes[1] % 16,
                     .partitions = bytes[2] % 3};
    uint32_t inputs = made.sources_count + made.sides_count, input = 0;
    uint64_t begin[40] = {0}; /* 4 files of up to 7 bytes, and empty sources */
    trm_writer file;
    trm_err err;
    trm_writer_init(&file);
    for (size_t i = 3; i < len && i < 7; i++) {
        trm_plan_file one = {.path = (char *)(uintptr_t)names[i - 3],
                             .bytes = bytes[i] % 8,
                             .mtime_ns = i,
                             .inode = bytes[i],
                             .whole = bytes[i] > 127};
        if (bytes[i] & 8 && input + 1 < inputs)
            made.source[input++].files_end = made.files_count;
        check(trm_plan_add_file(&made, &one, &err) == TRM_OK);
    }
    while (input < inputs)
        made.source[input++].files_end = made.files_count;
    for (uint32_t i = 0; i < made.sources_count; i++)
        made.source[i].form = a_form(bytes[(i + 1) % len]);
    check(trm_plan_lay_files(&made, &err) == TRM_OK);
    cut_tasks(&made, begin);
    trm_plan_encode(&made, &file);
    file.data[8 + bytes[len - 1] % (file.len - 12)] ^= bytes[len - 2];
    trm_store_u32(file.data + file.len - 4, trm_crc32c(0, file.data, file.len - 4));
    plan(file.data, file.len);
    trm_writer_close(&file);
    made.begin = NULL; /* is not the plan's own */
    trm_plan_close(&made);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    plan(bytes, len);
    split_points(bytes, len);
    launch(bytes, len);
    if (len < 4)
        return 0;
    damaged_plan(bytes, len);
    static const uint8_t heads[3][8] = {"TRMP\4", "TRMC\1", "TRME\1"};
    unsigned kind = bytes[0] % 3;
    trm_writer file;
    trm_writer_init(&file);
    trm_put_bytes(&file, heads[kind], kind ? 8 : 6); /* the version of a plan has two bytes */
    trm_put_bytes(&file, bytes + 1, len - 1);
    trm_put_u32(&file, trm_crc32c(0, file.data, file.len));
    (kind == 0 ? plan : kind == 1 ? split_points : launch)(file.data, file.len);
    for (unsigned later = 0; kind < 2 && later < (kind ? 2 : 4);
         later++) { /* the same body under the later versions */
        file.data[4]++;
        trm_store_u32(file.data + file.len - 4, trm_crc32c(0, file.data, file.len - 4));
        (kind == 0 ? plan : split_points)(file.data, file.len);
    }
    trm_writer_close(&file);
    return 0;
}
