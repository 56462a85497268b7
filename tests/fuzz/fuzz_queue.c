/* All decoders of a queue. The first byte chooses one. The rest are chunks, each after a byte of its length,
 * which get sound checksums. A first byte from 128 on also changes one byte of the finished file. */
#include "inspect/commands/running_attempts.h"
#include "jobs/farm/submitted_files.h"
#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_recorder.h"
#include "jobs/queue/queue_salvage.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"

#include <stdlib.h>

#define SPAN 2u
#define CLAIMED_MAX 2000u /* more would only take long */
#define ONE "0000000000000001"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static trm_queue_dir dir = {.path = "q", .span = SPAN};
static trm_reader input;
static trm_writer file;
static uint8_t damage_at, damage;

static void require(bool condition)
{
    if (!condition)
        abort();
}

static trm_reader next_chunk(void)
{
    trm_reader chunk;
    size_t len = trm_get_u8(&input);
    if (len > trm_reader_left(&input))
        len = trm_reader_left(&input);
    trm_reader_init(&chunk, len ? trm_get_bytes(&input, len) : &damage, len);
    return chunk;
}

/* Frames `prefix_bytes` of the number 1, the body, and zeros up to `least_bytes`. Returns the frame's length.
 */
static uint32_t put_frame(trm_writer *out, trm_frame_format format, size_t prefix_bytes, trm_reader body,
                          size_t least_bytes)
{
    trm_writer frame = {0};
    trm_queue_frame_begin(&frame, format);
    trm_put_bytes(&frame, &(uint64_t){1}, prefix_bytes);
    trm_put_bytes(&frame, body.at, trm_reader_left(&body));
    while (frame.len + sizeof(uint32_t) < least_bytes)
        trm_put_u8(&frame, 0);
    trm_queue_frame_end(&frame, NULL);
    uint32_t len = (uint32_t)frame.len;
    trm_put_bytes(out, frame.data, len);
    trm_writer_close(&frame);
    return len;
}

static void store(const char *folder, const char *name)
{
    trm_queue_path path;
    if (damage_at < file.len)
        file.data[damage_at] ^= damage;
    trm_fs_make_dirs(dir.fs, trm_queue_name(&dir, path, "%s", folder), 0, NULL);
    require(trm_fs_write_whole(dir.fs, trm_queue_name(&dir, path, "%s/%s", folder, name), file.data, file.len,
                               0, NULL) == TRM_OK);
    trm_writer_close(&file);
}

static trm_status apply(void *table, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_reader claims = entry->claims;
    uint64_t claimed = 0;
    for (trm_queue_claim claim; trm_queue_claim_next(&claim, &claims);)
        claimed += claim.count;
    if (claimed <= CLAIMED_MAX && trm_queue_table_check(table, entry) == TRM_OK)
        require(trm_queue_table_apply(table, entry, NULL));
    return TRM_OK;
}

/* A snapshot, and entries. What entries alone have built must survive a snapshot. */
static void fuzz_table(void)
{
    trm_queue_table table = {0};
    trm_writer again = {0};
    trm_queue_offer offer;
    bool had_snapshot = trm_queue_table_decode(&table, next_chunk());
    for (trm_queue_entry entry; trm_reader_left(&input);)
        if (trm_queue_entry_decode(&entry, next_chunk()))
            apply(&table, 0, &entry, NULL);
    for (size_t at = 0; trm_queue_table_next_offer(&table, &at, 5, &offer);)
        require(offer.count || offer.late);
    trm_queue_table_encode(&table, &file);
    trm_queue_table_close(&table);
    trm_queue_table_decode(&table, trm_queue_bytes(&file));
    trm_queue_table_encode(&table, &again);
    require(had_snapshot || (again.len == file.len && memcmp(again.data, file.data, file.len) == 0));
    trm_queue_table_close(&table);
    trm_writer_close(&again);
}

static void fuzz_log(void)
{
    trm_writer index = {0}, entries = {0};
    trm_queue_table table = {0};
    uint64_t next;
    for (unsigned i = 0; i < SPAN; i++) {
        uint32_t len = put_frame(&entries, TRM_FRAME_QUEUE_ENTRY, 8, next_chunk(), 0);
        trm_put_u32(&index, len ^ trm_get_u8(&input));
    }
    put_frame(&file, TRM_FRAME_QUEUE_PACK, 8, trm_queue_bytes(&index), 0);
    trm_put_bytes(&file, entries.data, entries.len);
    store("log", "1");
    put_frame(&file, TRM_FRAME_QUEUE_ENTRY, 0, next_chunk(), 0);
    store("log", "3");
    trm_queue_entries_read(&dir, 1, UINT64_MAX, apply, &table, NULL);
    require(trm_queue_log_find_end_from(&dir, 0, &next, NULL) != TRM_OK || next <= 4);
    trm_queue_table_close(&table);
    trm_writer_close(&index);
    trm_writer_close(&entries);
}

static void fuzz_list(void)
{
    trm_queue_list list = {0};
    trm_queue_command command;
    trm_reader settings = next_chunk(), block = next_chunk();
    trm_put_u32(&file, (uint32_t)trm_reader_left(&settings) + 8 + TRM_FRAME_BYTES);
    put_frame(&file, TRM_FRAME_QUEUE_LIST, 8, settings, 0);
    uint64_t offset = file.len + 2 * sizeof offset;
    trm_put_u64(&file, offset);
    trm_put_u64(&file, offset + trm_reader_left(&block) + TRM_FRAME_BYTES);
    put_frame(&file, TRM_FRAME_QUEUE_BLOCK, 0, block, 0);
    store("lists", ONE);
    if (trm_queue_list_open(&list, &dir, 1, NULL) != TRM_OK)
        return;
    for (uint32_t i = 0; trm_queue_list_get(&list, i, &command, NULL) == TRM_OK; i++) {
        require(command.number < list.settings.commands);
        trm_queue_command_key(&command, command.tag);
    }
    trm_queue_list_close(&list);
}

static trm_status see_piece(void *key, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    trm_queue_key_add(key, bytes, len);
    return TRM_OK;
}

static uint64_t store_output(void)
{
    while (trm_reader_left(&input)) {
        trm_reader piece = next_chunk();
        size_t at = file.len, len = trm_reader_left(&piece);
        trm_put_u32(&file, 0);
        trm_put_u32(&file, (uint32_t)(2 * len + len % 2));
        trm_put_bytes(&file, piece.at, len);
        trm_store_u32(file.data + at, trm_crc32c((uint32_t)(1 + at), file.data + at + 4, 4 + len));
    }
    uint64_t bytes = file.len;
    store("output/" ONE, ONE);
    return bytes;
}

static void fuzz_output(void)
{
    trm_queue_output output = {.dir = &dir};
    trm_queue_result result = {.flags = trm_get_u8(&input), .len = {1, 1}};
    char text[200];
    result.output = (trm_queue_place){1, 1, 0, store_output()};
    trm_queue_output_read(&output, &result, "tag", see_piece, &result.key, NULL);
    trm_queue_output_describe(&output, "./sim", &result, text, sizeof text);
    require(!strchr(text, '\n'));
    trm_queue_output_close(&output);
}

static void follow_attempt(void *context, const trm_queue_result *began)
{
    trm_queue_output output = {.dir = &dir};
    trm_queue_result rest = *began;
    trm_queue_output_follow(&output, &rest.output, see_piece, &rest.key, NULL);
    require(rest.output.offset >= began->output.offset && rest.output.bytes <= began->output.bytes);
    trm_queue_output_close(&output);
}

static void fuzz_journal(void)
{
    trm_int_map wanted = {0};
    for (uint64_t ref = 1; ref <= 2; ref++) {
        put_frame(&file, TRM_FRAME_QUEUE_JOURNAL, 0, next_chunk(), TRM_QUEUE_RECORD_BYTES);
        trm_int_map_put(&wanted, ref, 1);
    }
    store("journals/" ONE, ONE);
    follow_attempt(NULL, &(trm_queue_result){.output = {1, 1, 0, store_output()}});
    require(trm_running_attempts_of_executor(&dir, 1, 1, follow_attempt, NULL, NULL) == TRM_OK);
    require(trm_queue_salvage(&dir, 1, &(trm_int_map){0}, &wanted, &file, NULL) == TRM_OK);
    size_t results = 0;
    trm_reader found = trm_queue_bytes(&file);
    for (trm_queue_result record; trm_queue_result_next(&record, &found);)
        results += !record.cause;
    require(wanted.count + results == 2);
    trm_int_map_close(&wanted);
}

static void fuzz_annex(trm_reader bytes)
{
    trm_queue_annex annex;
    trm_submitted_files files = {0};
    if (!trm_queue_annex_decode(&annex, bytes))
        return;
    require(trm_warnings_judge(&annex.warnings, &annex.policy, NULL) == TRM_OK || annex.policy.is_strict);
    require(trm_submitted_files_load(&files, annex.stamps));
    trm_submitted_files_close(&files);
}

static void fuzz_limits(trm_reader bytes)
{
    trm_queue_limits limits = {0};
    trm_granted_limits granted;
    trm_queue_limits_decode(&limits, &bytes);
    if (!trm_reader_ok(&bytes))
        return;
    trm_queue_limits_grant(&limits, &granted, false);
    require(limits.rule != TRM_LIMITS_SERVE || !granted.count);
}

/* Every chain must end, and the search must find every removed submission. */
static void check_past(const trm_queue_past *past)
{
    trm_int_map originals = {0};
    trm_int_pair pair;
    require(trm_queue_past_originals(past, &originals));
    for (size_t at = 0; trm_int_map_next(&originals, &at, &pair);)
        require(trm_queue_past_latest(past, pair.value, TRM_LINK_REST) >= pair.key);
    for (size_t i = 0; i < trm_queue_past_count_removed(past); i++)
        require(trm_queue_past_is_removed(past, past->removed.at[i] / 2));
    trm_int_map_close(&originals);
}

/* Random bytes would seldom name a submission that exists. */
static void apply_upkeep(trm_queue_table *table, trm_reader *in)
{
    trm_writer list = {0}, bytes = {0};
    trm_queue_entry entry = {0};
    uint8_t kind = trm_get_u8(in);
    uint64_t id = trm_get_u8(in) % (table->applied + 2);
    if (kind % 4 == 0) {
        trm_queue_group_encode(&(trm_queue_group){1, {.cores = 1}}, &list);
        entry.request = (trm_queue_request){
            .terms.list = 1, .groups = trm_queue_bytes(&list), .repeats = id, .is_repair = kind & 4};
    } else if (kind % 4 == 1) {
        for (; id; id = trm_queue_past_next(&table->past, id))
            trm_queue_removal_encode(&(trm_queue_removal){id, {{kind & 4}}}, &list);
        entry.removals = trm_queue_bytes(&list);
    } else {
        trm_put_varint(&list, id);
        entry.cancels = entry.retires = trm_queue_bytes(&list);
    }
    trm_queue_entry_encode(&entry, &bytes);
    if (damage_at < bytes.len && kind >= 128)
        bytes.data[damage_at] ^= damage;
    if (trm_queue_entry_decode(&entry, trm_queue_bytes(&bytes)))
        apply(table, 0, &entry, NULL);
    trm_writer_close(&list);
    trm_writer_close(&bytes);
}

/* Repeats and removals, and then their table as the file at a log's floor. */
static void fuzz_floor(trm_reader in)
{
    trm_queue_table table = {.applied = SPAN};
    trm_writer body = {0}, again = {0};
    trm_queue queue;
    while (trm_reader_left(&in))
        apply_upkeep(&table, &in);
    check_past(&table.past);
    trm_queue_table_encode(&table, &body);
    body.data[body.len - 1 - damage_at % body.len] ^= damage; /* the past comes last */
    put_frame(&file, TRM_FRAME_QUEUE_SNAPSHOT, 0, trm_queue_bytes(&body), 0);
    bool is_sound = !damage;
    damage = 0;
    store("log/floors", "3");
    trm_queue_replay_to(&queue, &dir, SPAN, NULL);
    check_past(&queue.table.past);
    trm_queue_table_encode(&queue.table, &again);
    require(!is_sound || (again.len == body.len && memcmp(again.data, body.data, body.len) == 0));
    trm_queue_close(&queue);
    trm_queue_table_close(&table);
    trm_writer_close(&body);
    trm_writer_close(&again);
}

static void fuzz_small_files(void)
{
    trm_queue_environment environment = {0};
    trm_queue_summary summary;
    trm_queue_dir opened;
    trm_reader whole = input;
    put_frame(&file, TRM_FRAME_QUEUE_VARIABLES, 0, next_chunk(), 0);
    store("environments", ONE ONE);
    if (trm_queue_environment_load(&environment, &dir, (trm_queue_key){{1, 1}}, &(char *){NULL}, NULL) ==
        TRM_OK)
        for (char **variable = environment.variables.at; *variable; variable++)
            require(strlen(*variable) < UINT8_MAX);
    trm_queue_environment_close(&environment);
    put_frame(&file, TRM_FRAME_QUEUE_ENDED, 0, next_chunk(), 0);
    store("ended", "1");
    require(!trm_queue_has_ended(&dir, 1, &summary) || summary.failed <= summary.commands);
    put_frame(&file, TRM_FRAME_QUEUE_FORMAT, 0, next_chunk(), 0);
    store("format", "data");
    require(trm_queue_dir_open(&opened, dir.fs, dir.path, NULL) != TRM_OK || opened.span);
    fuzz_annex(whole);
    fuzz_limits(whole);
    fuzz_floor(whole);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static void (*const targets[])(void) = {fuzz_table,  fuzz_log,     fuzz_list,
                                            fuzz_output, fuzz_journal, fuzz_small_files};
    trm_reader_init(&input, bytes, len);
    uint8_t choice = trm_get_u8(&input);
    damage_at = choice >= 128 ? trm_get_u8(&input) : 0;
    damage = choice >= 128 ? trm_get_u8(&input) : 0;
    dir.fs = trm_fs_mem_create(1);
    targets[choice % (sizeof targets / sizeof targets[0])]();
    trm_writer_close(&file);
    trm_fs_mem_destroy(dir.fs);
    return 0;
}
