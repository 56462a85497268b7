#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_entry.h"

#include "jobs/queue/queue_fields.h"

#include <inttypes.h>

enum { WITH_REQUEST = 1, WITH_WRITER = 2, WITH_PROFILE = 4, WITH_ALL = 7 | TRM_QUEUE_WITH_FIELDS };

static void put_list(trm_writer *out, trm_reader list)
{
    trm_put_blob(out, list.at, trm_reader_left(&list));
}

static trm_reader get_list(trm_reader *in, size_t max)
{
    trm_reader list = {0};
    size_t len = 0;
    const uint8_t *bytes = trm_get_blob(in, max, &len);
    if (bytes && len)
        trm_reader_init(&list, bytes, len);
    return list;
}

/* ---- Items ---- */

bool trm_queue_number_next(uint64_t *out, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    *out = trm_get_varint(in);
    return trm_reader_ok(in);
}

void trm_queue_group_encode(const trm_queue_group *self, trm_writer *out)
{
    trm_put_varint(out, self->count);
    trm_needs_encode(self->needs, out);
}

bool trm_queue_group_next(trm_queue_group *self, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    self->count = (uint32_t)trm_get_varint_max(in, TRM_QUEUE_COMMANDS_MAX);
    self->needs = trm_needs_decode(in);
    if (!self->count || !self->needs.cores)
        trm_reader_fail(in);
    return trm_reader_ok(in);
}

void trm_queue_removal_encode(const trm_queue_removal *self, trm_writer *out)
{
    trm_put_varint(out, self->id);
    trm_put_varint(out, self->once.half[0]);
    trm_put_varint(out, self->once.half[1]);
}

bool trm_queue_removal_next(trm_queue_removal *self, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    self->id = trm_get_varint_max(in, TRM_QUEUE_NUMBER_MAX);
    self->once.half[0] = trm_get_varint(in);
    self->once.half[1] = trm_get_varint(in);
    if (!self->id)
        trm_reader_fail(in);
    return trm_reader_ok(in);
}

void trm_queue_claim_encode(const trm_queue_claim *self, trm_writer *out)
{
    trm_needs_encode(self->needs, out);
    trm_put_varint(out, (uint32_t)self->priority);
    trm_put_varint(out, self->seconds);
    trm_put_varint(out, self->count);
}

bool trm_queue_claim_next(trm_queue_claim *self, trm_reader *in)
{
    if (!trm_reader_left(in))
        return false;
    self->needs = trm_needs_decode(in);
    self->priority = (int32_t)trm_get_varint32(in);
    self->seconds = trm_get_varint32(in);
    self->count = trm_get_varint32(in);
    return trm_reader_ok(in);
}

void trm_queue_terms_encode(const trm_queue_terms *self, trm_writer *out)
{
    trm_put_u64(out, self->list);
    trm_put_varint(out, (uint32_t)self->priority);
    trm_put_varint(out, self->takes_s);
    trm_put_varint(out, self->halt.count);
    trm_put_varint(out, self->halt.on);
    trm_put_varint(out, self->halt.now);
}

void trm_queue_terms_decode(trm_queue_terms *self, trm_reader *in)
{
    self->list = trm_get_u64(in);
    self->priority = (int32_t)trm_get_varint32(in);
    self->takes_s = trm_get_varint32(in);
    self->halt.count = trm_get_varint32(in);
    self->halt.on = (uint8_t)trm_get_varint_max(in, TRM_HALT_ON_FAILURE | TRM_HALT_ON_SUCCESS);
    self->halt.now = trm_get_varint_max(in, 1);
    if (!self->list)
        trm_reader_fail(in);
}

void trm_queue_profile_encode(const trm_queue_profile *self, trm_writer *out)
{
    trm_put_string(out, self->label);
    trm_put_u64(out, self->boot);
    trm_put_u64(out, self->processes);
    trm_put_varint(out, self->pid);
    trm_put_varint(out, self->writes_output);
    trm_put_varint(out, self->deadline_ms);
    trm_put_varint(out, self->hosts);
    trm_put_varint(out, self->cores);
    trm_put_varint(out, self->shapes);
    for (uint32_t i = 0; i < self->shapes; i++)
        trm_needs_encode(self->shape[i], out);
}

void trm_queue_profile_decode(trm_queue_profile *self, trm_reader *in)
{
    memset(self, 0, sizeof *self);
    trm_get_string(in, self->label, sizeof self->label);
    self->boot = trm_get_u64(in);
    self->processes = trm_get_u64(in);
    self->pid = trm_get_varint_max(in, INT32_MAX);
    self->writes_output = trm_get_varint_max(in, 1);
    self->deadline_ms = trm_get_varint(in);
    self->hosts = trm_get_varint32(in);
    self->cores = trm_get_varint32(in);
    self->shapes = (uint32_t)trm_get_varint_max(in, TRM_QUEUE_SHAPES_MAX);
    for (uint32_t i = 0; i < self->shapes; i++)
        self->shape[i] = trm_needs_decode(in);
}

bool trm_queue_profile_holds(const trm_queue_profile *self, trm_needs needs)
{
    for (uint32_t i = 0; i < self->shapes; i++)
        if (trm_needs_fit(needs, self->shape[i]))
            return true;
    return false;
}

/* ---- Entries ---- */

static void put_fields(const trm_queue_entry *self, trm_writer *out)
{
    trm_queue_field_put_bytes(out, TRM_ENTRY_TAG_ATTEMPTS, self->attempts);
    trm_queue_field_put_number(out, TRM_ENTRY_TAG_STARTS, self->request.terms.starts_max);
    trm_queue_field_put_bytes(out, TRM_ENTRY_TAG_LANES, self->lanes);
    trm_queue_field_put_number(out, TRM_ENTRY_TAG_REPEATS, self->request.repeats);
    trm_queue_field_put_number(out, TRM_ENTRY_TAG_REPAIR, self->request.is_repair);
    trm_queue_field_put_number(out, TRM_ENTRY_TAG_PARENT, self->request.parent);
    trm_queue_field_put_bytes(out, TRM_ENTRY_TAG_REMOVALS, self->removals);
    trm_queue_field_put_bytes(out, TRM_ENTRY_TAG_RETIRES, self->retires);
}

static void get_fields(trm_queue_entry *self, trm_reader *in)
{
    for (trm_queue_field field; trm_queue_field_next(&field, in);) {
        if (field.tag == TRM_ENTRY_TAG_ATTEMPTS)
            self->attempts = field.bytes;
        else if (field.tag == TRM_ENTRY_TAG_STARTS)
            self->request.terms.starts_max = (uint32_t)field.number;
        else if (field.tag == TRM_ENTRY_TAG_LANES)
            self->lanes = field.bytes;
        else if (field.tag == TRM_ENTRY_TAG_REPEATS)
            self->request.repeats = field.number;
        else if (field.tag == TRM_ENTRY_TAG_REPAIR)
            self->request.is_repair = field.number;
        else if (field.tag == TRM_ENTRY_TAG_PARENT)
            self->request.parent = field.number;
        else if (field.tag == TRM_ENTRY_TAG_REMOVALS)
            self->removals = field.bytes;
        else if (field.tag == TRM_ENTRY_TAG_RETIRES)
            self->retires = field.bytes;
    }
}

/* Only an entry that needs format 2 says so, in its byte at `start`. Every result has fields. */
static void end_entry(const trm_queue_entry *self, size_t start, trm_writer *out)
{
    size_t before = out->len;
    put_fields(self, out);
    if (out->len == before && !trm_reader_left(&self->results) && !trm_reader_left(&self->remarks))
        return;
    trm_queue_fields_end(out);
    if (trm_writer_ok(out))
        out->data[start] |= TRM_QUEUE_WITH_FIELDS;
}

void trm_queue_entry_encode(const trm_queue_entry *self, trm_writer *out)
{
    const trm_queue_request *request = &self->request;
    unsigned with = self->joins ? WITH_PROFILE : 0;
    with |= request->terms.list ? WITH_REQUEST : 0;
    with |= self->by.allocation ? WITH_WRITER : 0;
    size_t start = out->len;
    trm_put_varint(out, with);
    trm_put_varint(out, self->wall_ms);
    put_list(out, self->cancels);
    put_list(out, self->note);
    put_list(out, self->remarks);
    if (with & WITH_REQUEST) {
        trm_queue_terms_encode(&request->terms, out);
        put_list(out, request->groups);
        put_list(out, request->after);
        trm_put_varint(out, request->once.half[0]);
        trm_put_varint(out, request->once.half[1]);
        trm_put_string(out, request->text);
    }
    if (with & WITH_WRITER) {
        trm_put_u64(out, self->by.allocation);
        trm_put_varint(out, self->by.epoch);
        trm_put_varint(out, self->by.term);
        put_list(out, self->results);
        put_list(out, self->returns);
        put_list(out, self->claims);
        trm_put_varint(out, self->evicts);
    }
    if (with & WITH_PROFILE)
        trm_queue_profile_encode(&self->profile, out);
    end_entry(self, start, out);
}

static bool are_numbers(trm_reader list)
{
    for (uint64_t number; trm_queue_number_next(&number, &list);)
        continue;
    return trm_reader_ok(&list);
}

static bool are_results(trm_reader list)
{
    for (trm_queue_result result; trm_queue_result_next(&result, &list);)
        continue;
    return trm_reader_ok(&list);
}

static bool are_removals(trm_reader list)
{
    for (trm_queue_removal removal; trm_queue_removal_next(&removal, &list);)
        continue;
    return trm_reader_ok(&list);
}

static bool are_claims(trm_reader list)
{
    for (trm_queue_claim claim; trm_queue_claim_next(&claim, &list);)
        continue;
    return trm_reader_ok(&list);
}

static bool are_groups(trm_reader list)
{
    uint64_t groups = 0, commands = 0;
    for (trm_queue_group group; trm_queue_group_next(&group, &list); groups++)
        commands += group.count;
    return trm_reader_ok(&list) && groups <= TRM_QUEUE_GROUPS_MAX && commands <= TRM_QUEUE_COMMANDS_MAX;
}

static void get_request(trm_queue_request *self, trm_reader *in)
{
    trm_queue_terms_decode(&self->terms, in);
    self->groups = get_list(in, SIZE_MAX);
    self->after = get_list(in, SIZE_MAX);
    self->once.half[0] = trm_get_varint(in);
    self->once.half[1] = trm_get_varint(in);
    trm_get_string(in, self->text, sizeof self->text);
    if (!are_groups(self->groups) || !are_numbers(self->after))
        trm_reader_fail(in);
}

static void get_work(trm_queue_entry *self, trm_reader *in)
{
    self->by.allocation = trm_get_u64(in);
    self->by.epoch = trm_get_varint(in);
    self->by.term = trm_get_varint(in);
    self->results = get_list(in, SIZE_MAX);
    self->returns = get_list(in, SIZE_MAX);
    self->claims = get_list(in, SIZE_MAX);
    self->evicts = trm_get_varint(in);
    if (!self->by.allocation || !are_results(self->results) || !are_numbers(self->returns) ||
        !are_claims(self->claims))
        trm_reader_fail(in);
}

bool trm_queue_entry_decode(trm_queue_entry *self, trm_reader in)
{
    memset(self, 0, sizeof *self);
    uint64_t with = trm_get_varint_max(&in, WITH_ALL);
    self->wall_ms = trm_get_varint(&in);
    self->cancels = get_list(&in, SIZE_MAX);
    self->note = get_list(&in, TRM_QUEUE_NOTE_BYTES);
    self->remarks = get_list(&in, SIZE_MAX);
    if (with & WITH_REQUEST)
        get_request(&self->request, &in);
    if (with & WITH_WRITER)
        get_work(self, &in);
    self->joins = with & WITH_PROFILE;
    if (self->joins)
        trm_queue_profile_decode(&self->profile, &in);
    if (with & TRM_QUEUE_WITH_FIELDS)
        get_fields(self, &in);
    return trm_reader_done(&in) && are_numbers(self->cancels) && are_numbers(self->lanes) &&
           are_results(self->attempts) && are_results(self->remarks) && are_removals(self->removals) &&
           are_numbers(self->retires);
}

typedef struct decoding {
    const trm_queue_dir *dir;
    trm_queue_entry_visitor *visit;
    void *context;
} decoding;

static trm_status decode(void *context, uint64_t number, trm_reader bytes, trm_err *err)
{
    const decoding *to = context;
    trm_queue_entry entry;
    trm_queue_path path;
    if (!trm_queue_entry_decode(&entry, bytes))
        return trm_queue_damaged(trm_queue_name(to->dir, path, "log/%" PRIu64, number), err);
    return to->visit(to->context, number, &entry, err);
}

trm_status trm_queue_entries_read(const trm_queue_dir *dir, uint64_t first, uint64_t last,
                                  trm_queue_entry_visitor *visit, void *context, trm_err *err)
{
    return trm_queue_log_read(dir, first, last, decode, &(decoding){dir, visit, context}, err);
}
