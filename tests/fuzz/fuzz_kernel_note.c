/* The notes of a kernel's file: any bytes can be read as a segment or as a whole file, and a note that
 * follows them is found. */
#include "config.h"

#include "jobs/trireme.h"
#include "workers/task/kernel_note.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static const trm_note ours = TRM_NOTE;
    static const char elf64[] = "\177ELF\2";
    trm_kernel_note note = {0};
    trm_kernel_note_scan(&note, bytes, len);

    int fd = memfd_create("kernel", 0);
    check(fd >= 0 && write(fd, bytes, len) == (ssize_t)len && pwrite(fd, elf64, strlen(elf64), 0) > 0);
    trm_kernel_note_read(&note, fd);
    close(fd);

    size_t whole_words = len / 4 * 4;
    uint8_t *longer = malloc(whole_words + sizeof ours);
    if (!longer)
        abort();
    memcpy(longer, bytes, whole_words);
    memcpy(longer + whole_words, &ours, sizeof ours);
    note = (trm_kernel_note){0};
    trm_kernel_note_scan(&note, longer, whole_words + sizeof ours);
    check(note.abi >= TRM_ABI && note.version >= TRM_VERSION);
    free(longer);
    return 0;
}
