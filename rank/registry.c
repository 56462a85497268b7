#include "config.h" /* system extensions, before any header of the system */

#include "rank/registry.h"

#include "runtime/base/crc32c.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SILENT_NAMED_MAX 8u /* unregistered ranks listed in a message */
#define SLOTS_PER_RANK 2u   /* in the table of hosts, which thus always has an empty one */

trm_status trm_registry_init(trm_registry *self, uint32_t ranks, bool show_bindings, trm_err *err)
{
    *self = (trm_registry){.ranks = ranks, .show_bindings = show_bindings};
    self->registration = calloc(ranks, sizeof *self->registration);
    self->host_table = calloc(ranks, SLOTS_PER_RANK * sizeof *self->host_table);
    if (!self->registration || !self->host_table) {
        trm_registry_close(self);
        return trm_err_set(err, TRM_ENOMEM, "no memory to register %u ranks", ranks);
    }
    for (uint32_t i = 0; i < SLOTS_PER_RANK * ranks; i++)
        self->host_table[i] = TRM_REGISTRY_NONE;
    return TRM_OK;
}

void trm_registry_close(trm_registry *self)
{
    for (uint32_t i = 0; self->registration && i < self->ranks; i++) {
        free(self->registration[i].body);
        free(self->registration[i].host_name);
    }
    free(self->registration);
    free(self->host_table);
    *self = (trm_registry){0};
}

static void print_bindings(const trm_hello *hello)
{
    const char *at = hello->bindings, *end = at + hello->bindings_len;
    while (at < end) {
        const char *newline = memchr(at, '\n', (size_t)(end - at));
        int len = (int)((newline ? newline : end) - at);
        fprintf(stderr, "%.*s\n", len, at);
        at += len + 1;
    }
}

/* Returns the slot of the rank's host, or the empty slot for it. */
static uint32_t *find_host(const trm_registry *self, const trm_registration *of)
{
    for (uint64_t at = trm_crc32c((uint32_t)of->boot, of->host_name, strlen(of->host_name));; at++) {
        uint32_t *slot = &self->host_table[at % ((uint64_t)SLOTS_PER_RANK * self->ranks)];
        if (*slot == TRM_REGISTRY_NONE)
            return slot;
        const trm_registration *first = &self->registration[*slot];
        if (first->boot == of->boot && strcmp(first->host_name, of->host_name) == 0)
            return slot;
    }
}

static void join_host(trm_registry *self, uint32_t rank)
{
    trm_registration *own = &self->registration[rank];
    uint32_t *link = find_host(self, own);
    if (*link == TRM_REGISTRY_NONE)
        own->host = self->hosts++;
    else
        own->host = self->registration[*link].host;
    while (*link < rank)
        link = &self->registration[*link].next_on_host;
    own->next_on_host = *link;
    *link = rank;
}

uint32_t trm_registry_first_on_host(const trm_registry *self, uint32_t rank)
{
    if (!self->registration[rank].host_name)
        return TRM_REGISTRY_NONE;
    return *find_host(self, &self->registration[rank]);
}

static void compare_kernels(trm_registry *self, uint32_t from, const trm_hello *hello)
{
    uint32_t first = self->metadata_from;
    if (!self->other_kernel[0] && hello->metadata.kernel_crc != self->metadata.kernel_crc)
        snprintf(self->other_kernel, sizeof self->other_kernel, "rank %u (on %.200s) and rank %u (on %.200s)",
                 first, self->registration[first].host_name, from, hello->host);
}

static void take_able(trm_registry *self, uint32_t from, const trm_hello *hello)
{
    if (self->able)
        compare_kernels(self, from, hello);
    if (!self->able || from < self->metadata_from) {
        self->metadata = hello->metadata;
        self->metadata_from = from;
    }
    self->able++;
    self->executors += hello->executors;
    if (!self->executor_memory_bytes || hello->executor_memory_bytes < self->executor_memory_bytes)
        self->executor_memory_bytes = hello->executor_memory_bytes;
    if (self->show_bindings)
        print_bindings(hello);
}

static void take_unable(trm_registry *self, uint32_t from, const trm_hello *hello)
{
    if (self->first_status != TRM_OK)
        return;
    self->first_status = (trm_status)hello->status;
    bool is_of_job = hello->status == TRM_EJOB || hello->status == TRM_EUSAGE;
    if (self->ranks > 1 && !is_of_job)
        snprintf(self->first_text, sizeof self->first_text, "rank %u on %s: %.3800s", from, hello->host,
                 hello->text);
    else
        snprintf(self->first_text, sizeof self->first_text, "%s", hello->text);
}

static void take_lenders(trm_registry *self, uint32_t from, const trm_hello *hello)
{
    for (uint32_t i = 0; i < hello->lenders.count; i++) {
        uint32_t rank = hello->lenders.rank[i];
        char *host_name =
            rank < self->ranks && !self->registration[rank].host_name ? strdup(hello->host) : NULL;
        if (!host_name)
            continue;
        self->registration[rank] = (trm_registration){.is_lender = true,
                                                      .patron = from,
                                                      .pid = hello->lenders.pid[i],
                                                      .boot = hello->boot,
                                                      .processes = hello->processes,
                                                      .host_name = host_name};
        join_host(self, rank);
        self->greeted++;
    }
}

void trm_registry_take(trm_registry *self, uint32_t from, const trm_wire_header *header, trm_reader *body)
{
    trm_registration *slot = &self->registration[from];
    size_t len = trm_reader_left(body);
    uint8_t *copy = malloc(len ? len : 1);
    trm_hello *hello = calloc(1, sizeof *hello);
    if (copy && hello) {
        memcpy(copy, body->at, len);
        trm_hello_decode(hello, body);
    }
    char *host_name = hello && trm_reader_done(body) ? strdup(hello->host) : NULL;
    if (!copy || !host_name || slot->host_name) {
        free(copy);
        free(host_name);
        free(hello);
        return;
    }
    *slot = (trm_registration){.body = copy,
                               .len = len,
                               .header = *header,
                               .able = hello->status == TRM_OK,
                               .pid = hello->pid,
                               .boot = hello->boot,
                               .processes = hello->processes,
                               .host_name = host_name};
    join_host(self, from);
    self->greeted++;
    take_lenders(self, from, hello);
    if (slot->able)
        take_able(self, from, hello);
    else
        take_unable(self, from, hello);
    free(hello);
}

bool trm_registration_is_near(const trm_registration *a, const trm_registration *b)
{
    return a->host == b->host && a->processes == b->processes;
}

void trm_registry_name_silent(const trm_registry *self, char *out, size_t out_bytes)
{
    uint32_t named = 0, silent = self->ranks - self->greeted;
    size_t len = 0;
    out[0] = 0;
    for (uint32_t i = 0; i < self->ranks && named < SILENT_NAMED_MAX && len < out_bytes; i++)
        if (!self->registration[i].host_name)
            len += (size_t)snprintf(out + len, out_bytes - len, "%s%u", named++ ? ", " : "", i);
    if (silent > named && len < out_bytes)
        snprintf(out + len, out_bytes - len, " and %u more", silent - named);
}
