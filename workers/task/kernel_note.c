#include "config.h"

#include "workers/task/kernel_note.h"

#include "jobs/trireme.h"

#include <elf.h>
#include <string.h>
#include <unistd.h>

#define NOTES_BYTES_MAX 8192u /* read of each segment; a kernel has 28 bytes per declaration */
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."
#define NEWER "compiled for Trireme %u.%u.%u, and this is " PACKAGE_VERSION
#define PARTS_OF(version) (version) / 10000, (version) / 100 % 100, (version) % 100

/* Searches for the fixed head instead of following the lengths, because linkers pad notes in two ways. */
void trm_kernel_note_scan(trm_kernel_note *self, const uint8_t *notes, size_t len)
{
    static const trm_note ours = TRM_NOTE;
    trm_note note;
    for (size_t at = 0; at + sizeof note <= len; at += sizeof(uint32_t)) {
        memcpy(&note, notes + at, sizeof note);
        if (memcmp(&note, &ours, offsetof(trm_note, abi)) != 0)
            continue;
        self->abi = note.abi > self->abi ? note.abi : self->abi;
        self->version = note.version > self->version ? note.version : self->version;
    }
}

void trm_kernel_note_read(trm_kernel_note *self, int fd)
{
    Elf64_Ehdr head;
    Elf64_Phdr segment;
    uint8_t notes[NOTES_BYTES_MAX];
    if (pread(fd, &head, sizeof head, 0) != (ssize_t)sizeof head || head.e_ident[EI_CLASS] != ELFCLASS64)
        return;
    for (unsigned i = 0; i < head.e_phnum; i++) {
        off_t place = (off_t)(head.e_phoff + i * sizeof segment);
        if (pread(fd, &segment, sizeof segment, place) != (ssize_t)sizeof segment)
            return;
        if (segment.p_type != PT_NOTE)
            continue;
        size_t len = segment.p_filesz < sizeof notes ? segment.p_filesz : sizeof notes;
        ssize_t got = pread(fd, notes, len, (off_t)segment.p_offset);
        trm_kernel_note_scan(self, notes, got > 0 ? (size_t)got : 0);
    }
}

trm_status trm_kernel_note_check(const trm_kernel_note *self, trm_err *err)
{
    if (self->abi <= TRM_ABI)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EJOB,
        "the job was compiled with a newer trireme.h (interface %u, this is %u): upgrade Trireme, "
        "or compile it again",
        self->abi, TRM_ABI);
}

void trm_kernel_note_explain(const trm_kernel_note *self, trm_err *err)
{
    if (self->version > TRM_VERSION)
        trm_err_wrap(err, NEWER, PARTS_OF(self->version));
}

trm_status trm_kernel_note_check_missing(const trm_kernel_note *self, const char *error, trm_err *err)
{
    /* The loader says "undefined symbol: trm_x" or "version `TRIREME_0.3' not found". */
    const char *name = strstr(error, " trm_");
    name = name ? name : strstr(error, "`TRIREME_");
    if (name && !self->abi)
        return trm_err_set(err, TRM_EJOB, "it needs %.*s, which this release lacks: " TRM_PORTING_ADVICE,
                           (int)strspn(name + 1, NAME_LETTERS), name + 1);
    if (!name || self->version <= TRM_VERSION)
        return TRM_OK;
    return trm_err_set(err, TRM_EJOB, "it was " NEWER ", which lacks %.*s: upgrade Trireme",
                       PARTS_OF(self->version), (int)strspn(name + 1, NAME_LETTERS), name + 1);
}
