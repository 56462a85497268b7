/* See loaded_object.h. The tables are those of the System V ABI, with GNU's hashes and versions. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/loaded_object.h"

#include <assert.h>
#include <link.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#define VERSION_INDEX 0x7fffu
#define VERSION_HIDDEN 0x8000u
#define VERSION_OLDEST 2u

enum { DATA, CALLS };

/* ---- The tables ---- */

static uintptr_t entry(const trm_object *self, Elf64_Sxword tag)
{
    for (const Elf64_Dyn *at = self->dynamic; at->d_tag != DT_NULL; at++)
        if (at->d_tag == tag)
            return at->d_un.d_val;
    return 0;
}

/* The loader adds the base to some entries, and only where the dynamic section is writable. */
static const void *table(const trm_object *self, Elf64_Sxword tag)
{
    uintptr_t address = entry(self, tag);
    if (address && address < self->base)
        address += self->base;
    return (const void *)address;
}

static void read_segments(trm_object *self)
{
    self->begin = UINTPTR_MAX;
    for (size_t i = 0; i < self->segments_count; i++) {
        const Elf64_Phdr *segment = &self->segments[i];
        uintptr_t begin = self->base + segment->p_vaddr;
        if (segment->p_type == PT_DYNAMIC)
            self->dynamic = (const Elf64_Dyn *)begin;
        if (segment->p_type != PT_LOAD)
            continue;
        if (begin < self->begin)
            self->begin = begin;
        if (begin + segment->p_memsz > self->end)
            self->end = begin + segment->p_memsz;
    }
}

static void read_relocations(trm_object *self)
{
    const Elf64_Rela *data = table(self, DT_RELA), *calls = table(self, DT_JMPREL);
    size_t count = entry(self, DT_RELASZ) / sizeof *data, nameless = entry(self, DT_RELACOUNT);
    if (data && nameless < count) {
        self->relocations[DATA] = data + nameless;
        self->relocations_count[DATA] = count - nameless;
    }
    if (calls && entry(self, DT_PLTREL) == DT_RELA) {
        self->relocations[CALLS] = calls;
        self->relocations_count[CALLS] = entry(self, DT_PLTRELSZ) / sizeof *calls;
    }
}

bool trm_object_init(trm_object *self, const struct dl_phdr_info *info)
{
    *self = (trm_object){.path = info->dlpi_name,
                         .base = info->dlpi_addr,
                         .segments = info->dlpi_phdr,
                         .segments_count = info->dlpi_phnum,
                         .tls_module = info->dlpi_tls_modid};
    read_segments(self);
    if (!self->dynamic)
        return false;
    self->symbols = table(self, DT_SYMTAB);
    self->strings = table(self, DT_STRTAB);
    if (!self->symbols || !self->strings)
        return false;
    uintptr_t soname = entry(self, DT_SONAME);
    if (soname)
        self->soname = self->strings + soname;
    self->gnu_hash = table(self, DT_GNU_HASH);
    self->sysv_hash = table(self, DT_HASH);
    self->versions = table(self, DT_VERSYM);
    self->own_versions = table(self, DT_VERDEF);
    self->needed_versions = table(self, DT_VERNEED);
    read_relocations(self);
    return true;
}

bool trm_object_contains(const trm_object *self, uintptr_t address)
{
    return address >= self->begin && address < self->end;
}

const char *trm_object_next_needed(const trm_object *self, size_t *cursor)
{
    while (self->dynamic[*cursor].d_tag != DT_NULL) {
        const Elf64_Dyn *at = &self->dynamic[(*cursor)++];
        if (at->d_tag == DT_NEEDED)
            return self->strings + at->d_un.d_val;
    }
    return NULL;
}

/* ---- Versions ---- */

static const void *after(const void *record, size_t bytes)
{
    if (!bytes)
        return NULL;
    return (const char *)record + bytes;
}

/* Returns NULL for a symbol without a version. */
static const char *version_name(const trm_object *self, unsigned index)
{
    if (index < VERSION_OLDEST)
        return NULL;
    for (const Elf64_Verdef *own = self->own_versions; own; own = after(own, own->vd_next))
        if ((own->vd_ndx & VERSION_INDEX) == index)
            return self->strings + ((const Elf64_Verdaux *)after(own, own->vd_aux))->vda_name;
    for (const Elf64_Verneed *file = self->needed_versions; file; file = after(file, file->vn_next))
        for (const Elf64_Vernaux *one = after(file, file->vn_aux); one; one = after(one, one->vna_next))
            if ((one->vna_other & VERSION_INDEX) == index)
                return self->strings + one->vna_name;
    return NULL;
}

/* Unlike dlsym, a reference without a version accepts the oldest one even if that is hidden. This is how
 * glibc's long retired `step` and `advance` replace a user's. */
static bool has_version(const trm_object *self, uint32_t symbol, const trm_symbol_name *name)
{
    if (!self->versions)
        return true;
    unsigned index = self->versions[symbol] & VERSION_INDEX;
    bool is_hidden = self->versions[symbol] & VERSION_HIDDEN;
    const char *wanted = NULL;
    if (name->version_of)
        wanted = version_name(name->version_of, name->version);
    if (!wanted)
        return index <= VERSION_OLDEST || !is_hidden;
    const char *offered = version_name(self, index);
    if (!offered)
        return !is_hidden;
    return strcmp(offered, wanted) == 0;
}

/* ---- Definitions ---- */

trm_symbol_name trm_symbol_name_of(const char *text)
{
    uint32_t hash = 5381;
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        hash = hash * 33 + *at;
    return (trm_symbol_name){.text = text, .hash = hash};
}

static uint32_t sysv_hash_of(const char *text)
{
    uint32_t hash = 0;
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        hash = (hash << 4) + *at;
        hash = (hash ^ ((hash >> 24) & 0xf0)) & 0x0fffffff;
    }
    return hash;
}

static bool is_match(const trm_object *self, uint32_t index, const trm_symbol_name *name)
{
    const Elf64_Sym *symbol = &self->symbols[index];
    unsigned visibility = ELF64_ST_VISIBILITY(symbol->st_other);
    if (symbol->st_shndx == SHN_UNDEF || ELF64_ST_BIND(symbol->st_info) == STB_LOCAL)
        return false;
    if (visibility == STV_HIDDEN || visibility == STV_INTERNAL)
        return false;
    return strcmp(self->strings + symbol->st_name, name->text) == 0 && has_version(self, index, name);
}

/* Four counts, a Bloom filter, the buckets, and a hash for each symbol whose lowest bit ends the bucket. */
static uint32_t find_by_gnu_hash(const trm_object *self, const trm_symbol_name *name)
{
    const uint32_t *head = self->gnu_hash;
    uint32_t buckets = head[0], first = head[1], words = head[2], shift = head[3];
    const uint64_t *filter = (const uint64_t *)(head + 4);
    if (!buckets)
        return STN_UNDEF;
    uint64_t word = filter[(name->hash / 64) & (words - 1)];
    if (!((word >> (name->hash % 64)) & (word >> ((name->hash >> shift) % 64)) & 1))
        return STN_UNDEF;
    const uint32_t *bucket = (const uint32_t *)(filter + words), *hashes = bucket + buckets;
    for (uint32_t index = bucket[name->hash % buckets]; index != STN_UNDEF; index++) {
        uint32_t hash = hashes[index - first];
        if ((hash | 1) == (name->hash | 1) && is_match(self, index, name))
            return index;
        if (hash & 1)
            break;
    }
    return STN_UNDEF;
}

/* Two counts, the buckets, and the next symbol of each symbol. */
static uint32_t find_by_sysv_hash(const trm_object *self, const trm_symbol_name *name)
{
    uint32_t buckets = self->sysv_hash[0];
    const uint32_t *bucket = self->sysv_hash + 2, *next = bucket + buckets;
    if (!buckets)
        return STN_UNDEF;
    uint32_t index = bucket[sysv_hash_of(name->text) % buckets];
    while (index != STN_UNDEF && !is_match(self, index, name))
        index = next[index];
    return index;
}

trm_definition trm_object_find(const trm_object *self, const trm_symbol_name *name)
{
    uint32_t index = STN_UNDEF;
    if (self->gnu_hash)
        index = find_by_gnu_hash(self, name);
    else if (self->sysv_hash)
        index = find_by_sysv_hash(self, name);
    if (index == STN_UNDEF)
        return (trm_definition){0};
    return (trm_definition){self, &self->symbols[index]};
}

bool trm_object_defines(const trm_object *self, const char *name)
{
    trm_symbol_name wanted = trm_symbol_name_of(name);
    return trm_object_find(self, &wanted).object;
}

static uintptr_t address_of(trm_definition definition)
{
    if (!definition.object)
        return 0;
    uintptr_t address = definition.symbol->st_value;
    if (definition.symbol->st_shndx != SHN_ABS)
        address += definition.object->base;
    if (ELF64_ST_TYPE(definition.symbol->st_info) != STT_GNU_IFUNC)
        return address;
    /* The symbol is a function that chooses the code for this processor. */
    return ((uintptr_t(*)(unsigned long, const void *))address)(getauxval(AT_HWCAP), NULL);
}

/* ---- References ---- */

/* On x86-64 the loader ignores that of a call, where `ld -z mark-plt` keeps an offset. */
static uintptr_t addend_of(const Elf64_Rela *relocation)
{
#ifdef __x86_64__
    if (ELF64_R_TYPE(relocation->r_info) == R_X86_64_JUMP_SLOT)
        return 0;
#endif
    return (uintptr_t)relocation->r_addend;
}

/* The word without its addend. */
static uintptr_t target_of(const trm_object *self, const Elf64_Rela *relocation)
{
    uintptr_t word;
    memcpy(&word, (const void *)(self->base + relocation->r_offset), sizeof word);
    return word - addend_of(relocation);
}

static bool is_skipped(const trm_object *self, const Elf64_Rela *relocation,
                       const trm_reference_cursor *cursor)
{
    if (ELF64_R_SYM(relocation->r_info) == STN_UNDEF)
        return true;
    if (cursor->skip_begin == cursor->skip_end)
        return false;
    uintptr_t target = target_of(self, relocation);
    return target >= cursor->skip_begin && target < cursor->skip_end;
}

bool trm_object_next_reference(const trm_object *self, trm_reference *out, trm_reference_cursor *cursor)
{
    const size_t first_call = self->relocations_count[DATA],
                 end = first_call + self->relocations_count[CALLS];
    for (size_t at = cursor->next; at < end; at++) {
        bool is_call = at >= first_call;
        const Elf64_Rela *relocation = &self->relocations[is_call][at - is_call * first_call];
        if (is_skipped(self, relocation, cursor))
            continue;
        const Elf64_Sym *symbol = &self->symbols[ELF64_R_SYM(relocation->r_info)];
        if (ELF64_ST_BIND(symbol->st_info) == STB_LOCAL ||
            ELF64_ST_VISIBILITY(symbol->st_other) != STV_DEFAULT)
            continue;
        *out = (trm_reference){self, relocation, symbol, is_call};
        cursor->next = at + 1;
        return true;
    }
    return false;
}

bool trm_object_shares_unique_name(const trm_object *self, const trm_object *other)
{
    trm_reference reference;
    for (trm_reference_cursor cursor = {0}; trm_object_next_reference(self, &reference, &cursor);) {
        if (ELF64_ST_BIND(reference.symbol->st_info) != STB_GNU_UNIQUE)
            continue;
        if (!other || trm_object_defines(other, self->strings + reference.symbol->st_name))
            return true;
    }
    return false;
}

bool trm_object_refers_to(const trm_object *self, const char *name)
{
    trm_reference reference;
    for (trm_reference_cursor cursor = {0}; trm_object_next_reference(self, &reference, &cursor);)
        if (strcmp(self->strings + reference.symbol->st_name, name) == 0)
            return true;
    return false;
}

trm_symbol_name trm_reference_name(const trm_reference *self)
{
    const trm_object *object = self->object;
    trm_symbol_name name = trm_symbol_name_of(object->strings + self->symbol->st_name);
    if (object->versions) {
        name.version_of = object;
        name.version = object->versions[self->symbol - object->symbols] & VERSION_INDEX;
    }
    return name;
}

static uintptr_t page_of(uintptr_t address)
{
    return address & ~((uintptr_t)getpagesize() - 1);
}

static bool store(const trm_reference *self, uintptr_t word)
{
    const trm_object *object = self->object;
    uintptr_t place = object->base + self->relocation->r_offset;
    bool is_data = false, is_sealed = false;
    assert(trm_object_contains(object, place));
    for (size_t i = 0; i < object->segments_count; i++) {
        const Elf64_Phdr *segment = &object->segments[i];
        uintptr_t begin = object->base + segment->p_vaddr, end = begin + segment->p_memsz;
        if (segment->p_type == PT_LOAD && place >= begin && place < end)
            is_data = segment->p_flags & PF_W;
        if (segment->p_type == PT_GNU_RELRO)
            is_sealed = place >= page_of(begin) && place < page_of(end);
    }
    if (!is_data)
        return false;
    void *page = (void *)page_of(place);
    size_t bytes = page_of(place + sizeof word - 1) - page_of(place) + (size_t)getpagesize();
    if (is_sealed && mprotect(page, bytes, PROT_READ | PROT_WRITE) != 0)
        return false;
    memcpy((void *)place, &word, sizeof word);
    if (is_sealed)
        mprotect(page, bytes, PROT_READ); /* if it fails, the page only stays writable */
    return true;
}

static bool is_thread_local(const Elf64_Sym *symbol)
{
    return ELF64_ST_TYPE(symbol->st_info) == STT_TLS;
}

#ifdef __x86_64__
/* The default model has a word for the module and one for the offset. The others hold the loader's own data.
 */
static bool move_thread_local(const trm_reference *self, trm_definition to)
{
    unsigned type = ELF64_R_TYPE(self->relocation->r_info);
    if (!to.object || !is_thread_local(to.symbol))
        return false;
    if (type == R_X86_64_DTPMOD64)
        return store(self, to.object->tls_module);
    if (type == R_X86_64_DTPOFF64)
        return store(self, to.symbol->st_value + (uintptr_t)self->relocation->r_addend);
    return false;
}
#else
static bool move_thread_local(const trm_reference *self, trm_definition to)
{
    return false;
}
#endif

bool trm_reference_move(const trm_reference *self, trm_definition from, trm_definition to)
{
    assert(from.object);
    if (is_thread_local(self->symbol))
        return move_thread_local(self, to);
    if (to.object && is_thread_local(to.symbol))
        return false;
    if (!self->is_call && target_of(self->object, self->relocation) != address_of(from))
        return true;
    return store(self, address_of(to) + addend_of(self->relocation));
}

bool trm_reference_redirect(const trm_reference *self, void (*to)(void))
{
    return store(self, (uintptr_t)to);
}
