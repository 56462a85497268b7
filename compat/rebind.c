#include "config.h"

#include "compat/rebind.h"

#include <link.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

typedef struct request {
    const char *name;
    uintptr_t function;
} request;

/* What the dynamic loader knows about one object. */
typedef struct object {
    uintptr_t base;
    uintptr_t sealed, sealed_end; /* the pages that became read-only after relocation */
    const Elf64_Dyn *dynamic;
} object;

static uintptr_t page_of(uintptr_t address)
{
    return address & ~((uintptr_t)getpagesize() - 1);
}

static uintptr_t entry(const object *self, Elf64_Sxword tag)
{
    for (const Elf64_Dyn *at = self->dynamic; at->d_tag != DT_NULL; at++)
        if (at->d_tag == tag)
            return at->d_un.d_val;
    return 0;
}

/* The loader adds the base to these entries only where the dynamic section is writable. */
static const void *table(const object *self, Elf64_Sxword tag)
{
    uintptr_t address = entry(self, tag);
    return (const void *)(address && address < self->base ? self->base + address : address);
}

static bool store(const object *self, uintptr_t slot, uintptr_t function)
{
    bool sealed = slot >= self->sealed && slot < self->sealed_end;
    void *page = (void *)page_of(slot);
    if (sealed && mprotect(page, (size_t)getpagesize(), PROT_READ | PROT_WRITE) != 0)
        return false;
    memcpy((void *)slot, &function, sizeof function);
    return !sealed || mprotect(page, (size_t)getpagesize(), PROT_READ) == 0;
}

/* Every relocation that names a function fills one word with its address. */
static bool rebind_table(const object *self, Elf64_Sxword tag, Elf64_Sxword size_tag, const request *wanted)
{
    const Elf64_Rela *relocations = table(self, tag);
    const Elf64_Sym *symbols = table(self, DT_SYMTAB);
    const char *names = table(self, DT_STRTAB);
    if (!relocations || !symbols || !names)
        return true;
    for (size_t i = 0, count = entry(self, size_tag) / sizeof *relocations; i < count; i++) {
        size_t symbol = ELF64_R_SYM(relocations[i].r_info);
        if (symbol && strcmp(names + symbols[symbol].st_name, wanted->name) == 0 &&
            !store(self, self->base + relocations[i].r_offset, wanted->function))
            return false;
    }
    return true;
}

static int rebind_object(struct dl_phdr_info *info, size_t info_bytes, void *context)
{
    const request *wanted = context;
    object self = {.base = info->dlpi_addr};
    for (unsigned i = 0; i < info->dlpi_phnum; i++) {
        const Elf64_Phdr *segment = &info->dlpi_phdr[i];
        uintptr_t begin = self.base + segment->p_vaddr, end = begin + segment->p_memsz;
        if (segment->p_type == PT_LOAD && wanted->function >= begin && wanted->function < end)
            return 0; /* this library, whose own calls must reach the original */
        if (segment->p_type == PT_DYNAMIC)
            self.dynamic = (const Elf64_Dyn *)begin;
        if (segment->p_type == PT_GNU_RELRO) {
            self.sealed = page_of(begin);
            self.sealed_end = page_of(end);
        }
    }
    return self.dynamic && !(rebind_table(&self, DT_JMPREL, DT_PLTRELSZ, wanted) &&
                             rebind_table(&self, DT_RELA, DT_RELASZ, wanted));
}

bool trm_rebind(const char *name, uintptr_t function)
{
    request wanted = {name, function};
    return dl_iterate_phdr(rebind_object, &wanted) == 0;
}
