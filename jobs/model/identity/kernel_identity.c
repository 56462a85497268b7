#include "jobs/model/identity/kernel_identity.h"

#include "runtime/base/fnv.h"

#include <string.h>

#define REVISION_TAG 0xb0d1ed00u /* the low byte is the revision */
#define HEADER_HASH 256u         /* larger than any trm_format */

/* `hashed` lists the parameters that stored jobs have hashed even at their defaults, in order, each with its
 * type then: string, unsigned, integer, floating point or bool. The lists are part of the stored format and
 * never change. A kernel without a row has revision 1 and no such parameters. */
static const struct bundled {
    const char *name;
    uint8_t revision;
    const char *hashed;
} bundled_kernels[] = {
    {"components", 2, ""},
    {"distinct", 2, "separator:s field:u lines:b"},
    {"each", 2, "command:s place:s retries:u timeout:f rounds:u guard:u probe:b list:u"},
    {"grep", 1, "pattern:s ignore_case:b invert:b path:b offset:b count:b"},
    {"group", 2, ""},
    {"invertedindex", 2, "names:b separator:s"},
    {"join", 3, "separator:s left_field:u right_field:u left_outer:b right_outer:b unpaired:b"},
    {"kmeans", 2, "k:u columns:u precision:f rounds:u"},
    {"matmul", 1, "rows:u inner:u columns:u band:u"},
    {"mean", 3, ""},
    {"pagerank", 2, "damping:f precision:f rounds:u spare:f"},
    {"pagerank_blocked", 2, "damping:f precision:f rounds:u spare:f"},
    {"sample", 2, "n:u fraction:f seed:u"},
    {"sessions", 2, "idle:i"},
    {"sort", 2, "separator:s key:s unique:b"},
    {"stream", 1, "map:s reduce:s combine:s pairs:b per_file:b totals:s files:u"},
    {"suggest", 2, "n:u most:u"},
    {"teragen", 1, "records:u"},
    {"terasort", 1, ""},
    {"teravalidate", 1, "strict:b records:u checksum:s"},
    {"top", 2, "separator:s n:u field:u"},
    {"wordcount", 2, "lower:b"},
};

/* A parameter as it is hashed. */
typedef struct hashed_param {
    char name[TRM_PARAM_NAME_BYTES];
    int type; /* TRM_DECLARE_U64 … TRM_DECLARE_STRING */
    const void *bytes;
    size_t len;
    uint64_t number; /* holds a value that was converted from a string */
} hashed_param;

static void take_value(hashed_param *self, const trm_declared_param *param, const void *variable)
{
    self->type = param->type;
    self->bytes = variable;
    self->len = param->type == TRM_DECLARE_BOOL ? sizeof(bool) : sizeof(uint64_t);
    if (param->type == TRM_DECLARE_STRING) {
        const char *text;
        memcpy(&text, variable, sizeof text);
        self->bytes = text ? text : "";
        self->len = text ? strlen(text) + 1 : 0;
    }
}

static void take_param(hashed_param *self, const trm_declared_param *param)
{
    size_t len = strnlen(param->name, sizeof self->name - 1);
    memcpy(self->name, param->name, len);
    self->name[len] = 0;
    take_value(self, param, param->variable);
}

static uint64_t mix_param(uint64_t hash, const hashed_param *param)
{
    hash = trm_fnv(hash, param->name, strlen(param->name) + 1);
    return trm_fnv(trm_fnv(hash, &param->type, sizeof param->type), param->bytes, param->len);
}

/* Hashes the parameters of a `hashed` list. Returns their indexes as a bit set. */
static uint64_t hash_listed(trm_metadata *metadata, const trm_declared *declared, const char *list)
{
    uint64_t listed = 0;
    metadata->params_hash = TRM_FNV_BASIS;
    for (const char *colon; (colon = strchr(list, ':')); list = colon + 2 + (colon[2] == ' ')) {
        size_t len = (size_t)(colon - list);
        uint32_t i = 0;
        while (i < declared->params_count &&
               (strncmp(declared->param[i].name, list, len) != 0 || declared->param[i].name[len]))
            i++;
        if (i == declared->params_count)
            continue;
        listed |= 1ull << i;
        hashed_param param;
        take_param(&param, &declared->param[i]);
        if (colon[1] == 'u' && param.type == TRM_DECLARE_STRING && trm_parse_size(param.bytes, &param.number))
            take_value(&param, &(trm_declared_param){.type = TRM_DECLARE_U64}, &param.number);
        metadata->params_hash = mix_param(metadata->params_hash, &param);
    }
    return listed;
}

/* Returns a hash of the unlisted parameters that differ from their defaults; 0 if none does. It is a sum, so
 * that the order of their declarations may change. */
static uint64_t hash_others(const trm_params *defaults, uint64_t listed)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < defaults->declared->params_count; i++) {
        hashed_param now, initial;
        take_param(&now, &defaults->declared->param[i]);
        take_value(&initial, &defaults->declared->param[i], &defaults->given[i]);
        if (!(listed >> i & 1) && (now.len != initial.len || memcmp(now.bytes, initial.bytes, now.len) != 0))
            sum += mix_param(TRM_FNV_BASIS, &now);
    }
    return sum;
}

/* With --header, -p field=2 may mean the column called 2, but the default "2" never does. Returns a hash of
 * the parameters that were given with such a default as their value. */
static uint64_t hash_typed_fields(const trm_params *defaults)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < defaults->declared->params_count; i++) {
        hashed_param now, initial;
        take_param(&now, &defaults->declared->param[i]);
        take_value(&initial, &defaults->declared->param[i], &defaults->given[i]);
        if (now.type == TRM_DECLARE_STRING && strstr(now.name, "field") && now.len > 1 &&
            now.bytes != initial.bytes && strcmp(now.bytes, initial.bytes) == 0)
            sum += mix_param(TRM_FNV_BASIS, &now);
    }
    return sum;
}

/* Sets maps_hash from the parameter `maps`, if there is one, and returns that parameter's bit. */
static uint64_t take_maps(trm_metadata *metadata, const trm_declared *declared, uint64_t options)
{
    for (uint32_t i = 0; i < declared->params_count; i++)
        if (strcmp(declared->param[i].name, "maps") == 0 && declared->param[i].type == TRM_DECLARE_U64) {
            metadata->maps_hash = *(const uint64_t *)declared->param[i].variable + options;
            return 1ull << i;
        }
    return 0;
}

static struct bundled find_bundled(const char *name)
{
    for (size_t i = 0; i < sizeof bundled_kernels / sizeof bundled_kernels[0]; i++)
        if (strcmp(bundled_kernels[i].name, name) == 0)
            return bundled_kernels[i];
    return (struct bundled){name, 1, ""};
}

static bool mentions(const trm_spec *spec, const char *text)
{
    for (unsigned i = 0; i < spec->params_count; i++)
        if (spec->params[i].value && strstr(spec->params[i].value, text))
            return true;
    return false;
}

/* With --header these have one more revision: earlier ones took a repeated header for a row, and some names
 * for positions. */
static bool reads_columns(const char *name, const trm_spec *spec)
{
    static const char *const names[] = {"components", "distinct",         "grep",   "kmeans",
                                        "pagerank",   "pagerank_blocked", "sample", "sessions",
                                        "sort",       "suggest",          "top"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return strcmp(name, "stream") == 0 && !trm_spec_param(spec, "map");
}

/* Under a header, earlier revisions compared as text the keys of join, and those of sort without n or g. */
static bool compares_by_value(const char *name, const trm_spec *spec)
{
    if (!spec->header || strcmp(name, "sort") != 0)
        return spec->header && strcmp(name, "join") == 0;
    for (unsigned i = 0; i < spec->params_count; i++) {
        const char *at = strcmp(spec->params[i].name, "key") == 0 ? spec->params[i].value : NULL;
        for (; at && *at; at += *at == ',') {
            const char *end = at + strcspn(at, ","), *colon = memchr(at, ':', (size_t)(end - at));
            const char *letters = colon ? colon + 1 : at + strspn(at, "0123456789");
            if (letters == at || letters + strcspn(letters, "ng") >= end)
                return true;
            at = end;
        }
    }
    return false;
}

/* grep writes other parts than at revision 1 only for --records, --header, $, \< and \>, and stream has other
 * pairs only for CSV. Their other jobs keep their work. */
static uint8_t revision_for(struct bundled kernel, const trm_spec *spec)
{
    bool records = spec->records.csv || spec->records.lines || spec->records.bytes || spec->records.begin ||
                   spec->records.end || spec->records.file;
    bool has_word_edge = mentions(spec, "\\<") || mentions(spec, "\\>");
    bool ignores_cr = strcmp(kernel.name, "grep") == 0 && mentions(spec, "$");
    return kernel.revision + ignores_cr + compares_by_value(kernel.name, spec) +
           (spec->header && reads_columns(kernel.name, spec)) +
           ((strcmp(kernel.name, "grep") == 0 && (records || spec->header || has_word_edge)) ||
            (strcmp(kernel.name, "stream") == 0 && spec->records.csv));
}

/* Stored jobs have this sum, and that of trm_modules_checksum. A new option needs no term in either
 * (settings.h). */
static uint64_t hash_frozen(const trm_spec *spec)
{
    uint64_t more = spec->format + (spec->header ? HEADER_HASH : 0);
    const uint8_t table[] = {(uint8_t)spec->separator[0], (uint8_t)spec->decimal[0]};
    if (table[0] || table[1] || spec->skip_lines)
        more +=
            trm_fnv(trm_fnv(TRM_FNV_BASIS, table, sizeof table), &spec->skip_lines, sizeof spec->skip_lines);
    if (spec->where)
        more += trm_fnv(TRM_FNV_BASIS, spec->where, strlen(spec->where));
    if (spec->written)
        more +=
            trm_fnv(TRM_FNV_BASIS, (const uint8_t[]){'w', (uint8_t)spec->written, (uint8_t)spec->pack}, 3);
    return more;
}

void trm_kernel_identify(trm_metadata *metadata, const trm_params *defaults, bool bundled,
                         const trm_spec *spec)
{
    uint64_t more = hash_frozen(spec) + spec->settings_hash;
    if (bundled) {
        struct bundled kernel = find_bundled(metadata->name);
        metadata->kernel_crc = REVISION_TAG | revision_for(kernel, spec);
        uint64_t listed = hash_listed(metadata, defaults->declared, kernel.hashed);
        more += hash_others(defaults, listed | take_maps(metadata, defaults->declared, more));
        metadata->typed_fields_hash = spec->header ? hash_typed_fields(defaults) : 0;
        more += metadata->typed_fields_hash;
    } else {
        metadata->params_hash = trm_params_hash(defaults->declared);
    }
    metadata->params_hash += more;
}

unsigned trm_kernel_revision(uint32_t kernel_crc)
{
    return (kernel_crc & ~0xffu) == REVISION_TAG ? kernel_crc & 0xffu : 0;
}
