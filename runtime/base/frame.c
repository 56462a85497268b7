/* See frame.h. */
#include "runtime/base/frame.h"

#include "runtime/base/crc32c.h"

#include <assert.h>

typedef struct row {
    const char *magic;
    uint32_t oldest, newest; /* the versions that can be read */
    const char *name;
    enum {
        PLAIN,         /* a u32 version, which counts only if the checksum is right */
        SHORT_VERSION, /* the same with a u16 */
        VERSION_FIRST  /* a u32 version; an unknown one is TRM_EVERSION whatever the checksum */
    } kind;
} row;

/* Some formats share a magic, and differ by the name of their file. Give a new format its own. */
static const row formats[TRM_FRAME_FORMATS] = {
    [TRM_FRAME_IDENTITY] = {"TRMI", 1, 5, "job identity file", PLAIN},          /* saved_identity.h */
    [TRM_FRAME_PLAN] = {"TRMP", 4, 9, "plan", SHORT_VERSION},                   /* plan_codec.c */
    [TRM_FRAME_EPOCH] = {"TRME", 1, 1, "launch record", VERSION_FIRST},         /* epochs.h */
    [TRM_FRAME_PAXOS_STORE] = {"trm-pxid", 1, 1, "Paxos store", VERSION_FIRST}, /* paxos_store.h */
    [TRM_FRAME_PAXOS_REGISTER] = {"trm-pxrg", 1, 1, "Paxos register", VERSION_FIRST},
    [TRM_FRAME_TABLE] = {"TRMT", 8, 12, "snapshot of the job table", VERSION_FIRST},  /* table_image.c */
    [TRM_FRAME_SPLIT_POINTS] = {"TRMC", 1, 3, "file of split points", VERSION_FIRST}, /* split_points.h */
    [TRM_FRAME_BUNDLE] = {"TRMB", 1, 1, "bundle of runs", PLAIN},                     /* run_bundles.h */
    [TRM_FRAME_REDUCE_LIST] = {"TRML", 5, 5, "list of inputs", SHORT_VERSION},        /* reduce_inputs.h */
    [TRM_FRAME_NAMED_FILES] = {"TRMN", 1, 1, "list of named files", PLAIN},           /* named_files.h */
    [TRM_FRAME_LIBRARIES] = {"TRML", 1, 1, "list of libraries", PLAIN},               /* library_list.h */
    [TRM_FRAME_INPUT_SUMS] = {"TRMU", 1, 1, "list of checksums", PLAIN},              /* input_sums.h */
    [TRM_FRAME_PARAMETER_FILES] = {"TRMF", 1, 1, "list of parameter files", PLAIN},   /* parameter_files.h */
    [TRM_FRAME_REUSE_NOTE] = {"TRMN", 1, 3, "note of a store", PLAIN}, /* jobs/reuse/README.md */
    [TRM_FRAME_REUSE_KEYS] = {"TRMK", 1, 2, "list of task keys", PLAIN},
    [TRM_FRAME_REUSE_TEXTS] = {"TRMX", 1, 1, "list of records", PLAIN},
    [TRM_FRAME_REUSE_MARKER] = {"TRMU", 1, 1, "marker of a store", PLAIN},
    [TRM_FRAME_REUSE_DESCRIPTION] = {"TRMV", 1, 1, "description of a version", PLAIN},
    [TRM_FRAME_REUSE_USED] = {"TRMT", 1, 1, "time of use", PLAIN},
    [TRM_FRAME_REUSE_LAUNCH] = {"TRMA", 1, 1, "description of a launch", PLAIN},
    [TRM_FRAME_REUSE_CLAIMS] = {"TRMC", 1, 2, "list of claims", PLAIN},
    [TRM_FRAME_REUSE_DELIVERED] = {"TRMD", 1, 1, "record of an output", PLAIN},
    [TRM_FRAME_QUEUE_FORMAT] = {"TRQF", 1, 2, "queue file", PLAIN}, /* jobs/queue/README.md */
    [TRM_FRAME_QUEUE_ENTRY] = {"TRQE", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_PACK] = {"TRQP", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_SNAPSHOT] = {"TRQS", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_ENDED] = {"TRQD", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_LIST] = {"TRQL", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_BLOCK] = {"TRQB", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_VARIABLES] = {"TRQV", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_ONCE] = {"TRQO", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_ANNEX] = {"TRQA", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_WARNINGS] = {"TRQW", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_QUEUE_JOURNAL] = {"TRQJ", 1, 2, "queue file", PLAIN},
    [TRM_FRAME_OLD_PASSES] = {"TRMF", 1, 2, "list of passes", PLAIN}, /* old_formats.h */
};

static size_t version_bytes(const row *of)
{
    return of->kind == SHORT_VERSION ? sizeof(uint16_t) : sizeof(uint32_t);
}

uint32_t trm_frame_newest(trm_frame_format format)
{
    return formats[format].newest;
}

size_t trm_frame_begin(trm_writer *out, trm_frame_format format)
{
    return trm_frame_begin_version(out, format, formats[format].newest);
}

size_t trm_frame_begin_version(trm_writer *out, trm_frame_format format, uint32_t version)
{
    const row *of = &formats[format];
    size_t begin = out->len;
    assert(version >= of->oldest && version <= of->newest);
    trm_put_bytes(out, of->magic, strlen(of->magic));
    trm_put_bytes(out, &version, version_bytes(of));
    return begin;
}

void trm_frame_end(trm_writer *out, size_t begin)
{
    if (trm_writer_ok(out))
        trm_put_u32(out, trm_crc32c(0, out->data + begin, out->len - begin));
}

bool trm_frame_has_magic(trm_frame_format format, const void *bytes, size_t len)
{
    const char *magic = formats[format].magic;
    return len >= strlen(magic) && memcmp(bytes, magic, strlen(magic)) == 0;
}

trm_status trm_frame_open(trm_reader *body, uint32_t *version, trm_frame_format format, const void *bytes,
                          size_t len, trm_err *err)
{
    const row *of = &formats[format];
    const uint8_t *at = bytes;
    size_t head_bytes = strlen(of->magic) + version_bytes(of);
    trm_reader_init(body, "", 0);
    trm_reader_fail(body);
    if (len < head_bytes || !trm_frame_has_magic(format, bytes, len))
        return trm_err_set(err, TRM_ECORRUPT, "not a %s", of->name);

    uint32_t found = 0;
    memcpy(&found, at + strlen(of->magic), version_bytes(of));
    size_t end = len - TRM_FRAME_END_BYTES;
    bool is_sound = end >= head_bytes && found != 0 && trm_load_u32(at + end) == trm_crc32c(0, at, end);
    bool is_known = found >= of->oldest && found <= of->newest;
    if (!is_known && (is_sound || of->kind == VERSION_FIRST))
        return trm_err_set(err, TRM_EVERSION,
                           "the %s has version %u, and this program reads version %u: use the Trireme that "
                           "wrote it",
                           of->name, found, of->newest);
    if (!is_sound)
        return trm_err_set(err, TRM_ECORRUPT, "the %s is damaged: its checksum is wrong", of->name);
    trm_reader_init(body, at + head_bytes, end - head_bytes);
    if (version)
        *version = found;
    return TRM_OK;
}
