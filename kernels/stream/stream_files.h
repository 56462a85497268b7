/* Detects changed programs for stream.c. Stored jobs hold these checksums, so their values must stay. */
#ifndef TRM_KERNELS_STREAM_FILES_H
#define TRM_KERNELS_STREAM_FILES_H

#include "jobs/commands/child_program.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define BETWEEN_WORDS " \t\n'\"`;|&<>()="
#define PROGRAM_TRIES 10

/* Whether to retry a failed file operation, as busy file servers require. Sleeps before it returns true. */
static inline bool program_try_again(unsigned *tries)
{
    bool passes = errno == EINTR || errno == EIO || errno == ESTALE || errno == ETIMEDOUT ||
                  (errno == ENOSPC && *tries < 2); /* a full disk tends to stay full */
    if (!passes || ++*tries == PROGRAM_TRIES)
        return false;
    usleep(1000u << *tries);
    return true;
}

static inline uint64_t mix(uint64_t hash, const void *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ ((const unsigned char *)bytes)[i]) * 0x100000001b3u;
    return hash;
}

/* Hashes a file's content, or only its size and mtime. Skips system files, whose versions may differ between
 * hosts. */
static inline uint64_t mix_file(uint64_t hash, const char *name, size_t len, bool content)
{
    char path[PATH_MAX];
    struct stat about;
    static char piece[1 << 16];
    unsigned tries = 0;
    int fd;
    snprintf(path, sizeof path, "%.*s", (int)(len < sizeof path ? len : 0), name);
    if (!strncmp(path, "/usr/", 5) || !strncmp(path, "/bin/", 5) || !strncmp(path, "/dev/", 5) ||
        !strncmp(path, "/proc/", 6))
        return hash;
    while (stat(path, &about))
        if (!program_try_again(&tries))
            return hash;
    if (!S_ISREG(about.st_mode))
        return hash;
    if (!content)
        return mix(mix(hash, &about.st_size, sizeof about.st_size), &about.st_mtim, sizeof about.st_mtim);
    while ((fd = open(path, O_RDONLY | O_CLOEXEC)) < 0 && program_try_again(&tries))
        continue;
    for (ssize_t got; (got = read(fd, piece, sizeof piece)) > 0 || (got < 0 && program_try_again(&tries));)
        hash = mix(hash, piece, got > 0 ? (size_t)got : 0);
    trm_program_close(&fd);
    return hash;
}

/* Hashes every file that a word of a command names, such as a script, a program or a word list. Quoted names
 * may contain spaces. */
static inline uint64_t sum_files(const char *const commands[3], bool content)
{
    uint64_t hash = 0xcbf29ce484222325u;
    for (unsigned i = 0; i < 3; i++) {
        for (const char *at = commands[i]; *at;) {
            size_t between = strspn(at, BETWEEN_WORDS);
            bool written = memchr(at, '>', between); /* 2>>log */
            at += between;
            size_t len = strcspn(at, BETWEEN_WORDS);
            char quote[] = {at > commands[i] ? at[-1] : 0, 0};
            size_t quoted = quote[0] == '\'' || quote[0] == '"' ? strcspn(at, quote) : 0;
            if (!written)
                hash = mix_file(hash, at, len, content);
            if (!written && quoted > len)
                hash = mix_file(hash, at, quoted, content);
            at += len;
        }
    }
    return hash;
}

#endif
