/* teravalidate: checks that terasort's output is sorted within and across parts. It also counts the
 * records and sums their CRC-32s, as teragen does; a missing, duplicated or altered record changes one of
 * the two.
 *
 * A map emits one summary per piece of a file: its first and last key, and any ordering errors. All
 * summaries have the same key, so one reduce receives them in input order and checks the boundaries
 * between them. */
#include <trireme.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#define RECORD_BYTES 100u
#define KEY_BYTES 10u

TRM_PARAM(bool, strict, false, "fail the job when something is wrong");
TRM_PARAM(uint64_t, records, 0, "with strict: the expected number of records; 0: any");
TRM_PARAM(const char *, checksum, "", "with strict: the expected checksum");

typedef struct summary {
    uint64_t offset; /* file offset of the first record */
    uint64_t records, checksum, duplicate_keys;
    uint64_t errors;   /* records that sort before their predecessor */
    uint64_t error_at; /* file offset of the first such record */
    char first[KEY_BYTES], last[KEY_BYTES];
    char path[4096]; /* zero-terminated; only the used part is emitted */
} summary;

/* ---- map --------------------------------------------------------------------------------- */

static summary piece; /* since setup or the start of a file; empty if records is 0 */

static int setup(trm_task *task)
{
    (void)task;
    piece.records = 0;
    return 0;
}

static int emit_piece(trm_task *task)
{
    if (piece.records)
        trm_emit(task, "", 0, &piece, offsetof(summary, path) + strlen(piece.path) + 1);
    piece.records = 0;
    return 0;
}

static int map(trm_task *task, const trm_record *record)
{
    if (piece.records && record->offset == 0) /* another file */
        emit_piece(task);
    if (piece.records == 0) {
        piece = (summary){.offset = record->offset};
        if (strlen(record->path) >= sizeof piece.path)
            return trm_fail(task, "the path is too long: %s", record->path);
        strcpy(piece.path, record->path);
        memcpy(piece.first, record->data, KEY_BYTES);
    }
    int order = piece.records ? memcmp(piece.last, record->data, KEY_BYTES) : -1;
    if (order > 0 && piece.errors++ == 0)
        piece.error_at = record->offset;
    piece.duplicate_keys += order == 0;
    piece.records++;
    piece.checksum += crc32(0, (const Bytef *)record->data, RECORD_BYTES);
    memcpy(piece.last, record->data, KEY_BYTES);
    return 0;
}

/* ---- reduce ------------------------------------------------------------------------------ */

enum { RECORDS, CHECKSUM, ERRORS, DUPLICATE_KEYS, COUNTS };
static const char *const names[COUNTS] = {"records", "checksum", "errors", "duplicate_keys"};

static void emit_error(trm_task *task, const summary *at, uint64_t offset)
{
    trm_emitf(task, "out_of_order", strlen("out_of_order"), "%s at byte %" PRIu64, at->path, offset);
}

static int judge(trm_task *task, const uint64_t found[COUNTS])
{
    if (found[ERRORS])
        return trm_fail(task, "%" PRIu64 " records are out of order", found[ERRORS]);
    if (records && records != found[RECORDS])
        return trm_fail(task, "there are %" PRIu64 " records, not %" PRIu64, found[RECORDS], records);
    if (*checksum && strtoull(checksum, NULL, 0) != found[CHECKSUM])
        return trm_fail(task, "the checksum is %" PRIu64 ", not %s", found[CHECKSUM], checksum);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *pieces)
{
    uint64_t found[COUNTS] = {0};
    char last[KEY_BYTES];
    (void)key, (void)key_len;
    for (const trm_record *next; (next = trm_next(pieces));) {
        const summary *at = next->value;
        int order = found[RECORDS] ? memcmp(last, at->first, KEY_BYTES) : -1;
        if (at->errors)
            emit_error(task, at, at->error_at);
        if (order > 0)
            emit_error(task, at, at->offset);
        found[RECORDS] += at->records;
        found[CHECKSUM] += at->checksum;
        found[ERRORS] += at->errors + (order > 0);
        found[DUPLICATE_KEYS] += at->duplicate_keys + (order == 0);
        memcpy(last, at->last, KEY_BYTES);
    }
    for (unsigned i = 0; i < COUNTS; i++) {
        trm_emitf(task, names[i], strlen(names[i]), "%" PRIu64, found[i]);
        trm_add(task, i, (double)(found[i] >> 32 << 32)); /* two halves: a double has 53 bits */
        trm_add(task, i, (double)(uint32_t)found[i]);
    }
    return strict ? judge(task, found) : 0;
}

TRM_JOB(teravalidate, .help = "checks that 100-byte records are sorted, and computes their checksum",
        .key = "", .in = {{.bytes = RECORD_BYTES, .map = map, .setup = setup, .cleanup = emit_piece}},
        .reduce = reduce, .out = {{.key = "s"}},
        .totals = {"records", "checksum", "errors", "duplicate_keys"});
