#include "config.h" /* system extensions, before any header of the system */

#include "jobs/farm/farm_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TRIES_MAX 10u
#define PIECE_BYTES (64ul << 10)
#define SAID_BYTES 300u /* of a failed command's standard error */
#define NUMBERS 14u     /* in a log line */

static const char *const streams[] = {"out", "err"};

/* ---- Keys and log lines --------------------------------------------------------------------------- */

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

void trm_farm_key_add(trm_farm_key *self, const void *bytes, size_t len)
{
    self->half[1] += len;
    for (size_t at = 0; at <= len; at += sizeof(uint64_t)) {
        uint64_t word = 0;
        memcpy(&word, (const char *)bytes + at, len - at < sizeof word ? len - at : sizeof word);
        self->half[1] = mix(self->half[1] + self->half[0] + word + 0x9e3779b97f4a7c15u);
        self->half[0] = mix(self->half[0] ^ self->half[1]) + word;
    }
}

trm_farm_key trm_farm_command_key(const trm_farm_command *self)
{
    trm_farm_key key = {{0}};
    trm_farm_key_add(&key, self->words, self->words_bytes);
    trm_farm_key_add(&key, self->tag, strlen(self->tag));
    return key;
}

static uint32_t checksum(const char *text, size_t len)
{
    trm_farm_key key = {{0}};
    trm_farm_key_add(&key, text, len);
    return (uint32_t)key.half[0];
}

size_t trm_farm_result_write(const trm_farm_result *self, char out[TRM_FARM_LINE_BYTES])
{
    const uint64_t numbers[NUMBERS] = {self->number,
                                       self->key.half[0],
                                       self->key.half[1],
                                       self->by.pass,
                                       self->by.task,
                                       self->by.number,
                                       self->at[0],
                                       self->len[0],
                                       self->at[1],
                                       self->len[1],
                                       (uint64_t)self->status,
                                       (uint64_t)self->signal,
                                       (uint64_t)(self->began * 1e3 + 0.5),
                                       (uint64_t)(self->seconds * 1e3 + 0.5)};
    size_t len = 0;
    for (unsigned i = 0; i < NUMBERS; i++)
        len += (size_t)snprintf(out + len, TRM_FARM_LINE_BYTES - len, "%" PRIx64 " ", numbers[i]);
    len += (size_t)snprintf(out + len, TRM_FARM_LINE_BYTES - len, "%.63s ", self->host);
    return len +
           (size_t)snprintf(out + len, TRM_FARM_LINE_BYTES - len, "%08" PRIx32 "\n", checksum(out, len));
}

bool trm_farm_result_read(trm_farm_result *self, const char *line)
{
    uint64_t n[NUMBERS];
    const char *sum = strrchr(line, ' '), *at = line;
    char *end = NULL;
    if (!sum || strtoul(sum, &end, 16) != checksum(line, (size_t)(sum + 1 - line)) || *end != '\n')
        return false;
    for (unsigned i = 0; i < NUMBERS; i++, at = end + 1) {
        n[i] = strtoull(at, &end, 16);
        if (end >= sum)
            return false;
    }
    *self = (trm_farm_result){.number = n[0],
                              .key = {{n[1], n[2]}},
                              .by = {(unsigned)n[3], (unsigned)n[4], (unsigned)n[5]},
                              .at = {n[6], n[8]},
                              .len = {n[7], n[9]},
                              .status = (int)n[10],
                              .signal = (int)n[11],
                              .began = (double)n[12] / 1e3,
                              .seconds = (double)n[13] / 1e3};
    snprintf(self->host, sizeof self->host, "%.*s", (int)(sum - at), at);
    return true;
}

/* ---- Files ------------------------------------------------------------------------------------------ */

static bool try_again(unsigned *tries)
{
    bool passes = errno == EINTR || errno == EIO || errno == ESTALE || errno == ETIMEDOUT ||
                  (errno == ENOSPC && *tries < 2); /* a full disk tends to stay full */
    if (!passes || ++*tries == TRIES_MAX)
        return false;
    usleep(1000u << *tries);
    return true;
}

int trm_farm_open(const char *dir, unsigned pass, const char *kind, int flags)
{
    char path[PATH_MAX + 64];
    int fd;
    snprintf(path, sizeof path, "%s/%u.%s", dir, pass, kind);
    for (unsigned tries = 0; (fd = open(path, flags | O_CLOEXEC, 0600)) < 0 && try_again(&tries);)
        continue;
    return fd;
}

int trm_farm_open_of(const char *dir, trm_farm_attempt of, const char *kind, int flags)
{
    char name[48];
    snprintf(name, sizeof name, "%u.%u.%s", of.task, of.number, kind);
    return trm_farm_open(dir, of.pass, name, flags);
}

static void close_quietly(int fd)
{
    int error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
}

static bool damaged(void)
{
    errno = EBADMSG;
    return false;
}

bool trm_farm_read(int fd, void *out, size_t len, uint64_t offset)
{
    unsigned tries = 0;
    for (size_t done = 0; done < len;) {
        ssize_t got = pread(fd, (char *)out + done, len - done, (off_t)(offset + done));
        if (got == 0)
            return damaged();
        if (got < 0 && !try_again(&tries))
            return false;
        done += got > 0 ? (size_t)got : 0;
    }
    return true;
}

bool trm_farm_write(int fd, const void *bytes, size_t len)
{
    unsigned tries = 0;
    for (size_t done = 0; done < len;) {
        ssize_t wrote = write(fd, (const char *)bytes + done, len - done);
        if (wrote < 0 && !try_again(&tries))
            return false;
        done += wrote > 0 ? (size_t)wrote : 0;
    }
    return true;
}

static bool size_of(int fd, uint64_t *out)
{
    struct stat about;
    for (unsigned tries = 0; fstat(fd, &about);)
        if (!try_again(&tries))
            return false;
    *out = (uint64_t)about.st_size;
    return true;
}

static bool stream_size(const char *dir, trm_farm_attempt of, unsigned stream, uint64_t *out)
{
    int fd = trm_farm_open_of(dir, of, streams[stream], O_RDONLY);
    *out = 0;
    bool good = fd < 0 ? errno == ENOENT : size_of(fd, out);
    close_quietly(fd);
    return good;
}

/* A crash may have cut the last line short, or have lost a command's output but not its line. */
bool trm_farm_log_read(const char *dir, trm_farm_attempt of,
                       void (*use)(const trm_farm_result *result, void *context), void *context)
{
    uint64_t len = 0, saved[2] = {0, 0};
    int fd = trm_farm_open_of(dir, of, "log", O_RDONLY);
    char *text = fd >= 0 && size_of(fd, &len) ? calloc(1, len + 1) : NULL;
    bool good = text && trm_farm_read(fd, text, len, 0) && stream_size(dir, of, 0, &saved[0]) &&
                stream_size(dir, of, 1, &saved[1]);
    close_quietly(fd);
    for (char *at = text, *end; good && (end = memchr(at, '\n', len - (size_t)(at - text))); at = end + 1) {
        trm_farm_result one;
        char next = end[1];
        end[1] = 0;
        bool whole = trm_farm_result_read(&one, at);
        end[1] = next;
        for (unsigned i = 0; i < 2 && whole; i++)
            whole = one.at[i] <= saved[i] && one.len[i] <= saved[i] - one.at[i];
        if (whole)
            use(&one, context);
    }
    free(text);
    return good;
}

bool trm_farm_output_read(const char *dir, const trm_farm_result *result, unsigned stream,
                          bool (*use)(const char *bytes, size_t len, void *context), void *context)
{
    char piece[PIECE_BYTES];
    bool good = true;
    for (uint64_t done = 0; good && done < result->len[stream]; done += PIECE_BYTES) {
        size_t len = result->len[stream] - done < PIECE_BYTES ? result->len[stream] - done : PIECE_BYTES;
        int fd = trm_farm_open_of(dir, result->by, streams[stream], O_RDONLY);
        good = fd >= 0 && trm_farm_read(fd, piece, len, result->at[stream] + done);
        close_quietly(fd); /* `use` may not return */
        good = good && use(piece, len, context);
    }
    return good;
}

/* ---- Tasks ------------------------------------------------------------------------------------------ */

static const char *take_string(const char **at, const char *end)
{
    const char *string = *at < end ? *at : "";
    *at = *at < end ? *at + strlen(string) + 1 : end;
    return string;
}

static void take_commands(trm_farm_task *self, const char *at, const char *end)
{
    for (uint64_t i = 0; i < self->count; i++) {
        trm_farm_command *one = &self->command[i];
        one->earlier = take_string(&at, end);
        one->text = take_string(&at, end);
        one->values = take_string(&at, end);
        one->tag = take_string(&at, end);
        one->results = take_string(&at, end);
        uint64_t count = strtoull(take_string(&at, end), NULL, 10);
        for (one->words = at; one->words_count < count && at < end; one->words_count++)
            take_string(&at, end);
        one->words_bytes = (size_t)(at - one->words);
        one->done = trm_farm_result_read(&one->result, one->earlier);
    }
}

static bool read_commands(trm_farm_task *self, int fd, unsigned task)
{
    trm_farm_place place;
    trm_farm_key hash = {{0}};
    if (!trm_farm_read(fd, &self->head, sizeof self->head, 0) ||
        !trm_farm_read(fd, &place, sizeof place, sizeof self->head + task * sizeof place))
        return false;
    if (memcmp(self->head.magic, TRM_FARM_MAGIC, sizeof self->head.magic) != 0 || task >= self->head.tasks ||
        self->head.commands > UINT32_MAX || place.bytes > UINT32_MAX)
        return damaged();
    self->first = trm_farm_first(&self->head, task);
    uint64_t count = trm_farm_first(&self->head, task + 1ull) - self->first;
    if (count > place.bytes)
        return damaged();
    self->bytes = calloc(1, place.bytes + 1);
    self->command = calloc(count + 1, sizeof *self->command);
    if (!self->bytes || !self->command || !trm_farm_read(fd, self->bytes, place.bytes, place.offset))
        return false;
    trm_farm_key_add(&hash, self->bytes, place.bytes);
    if (hash.half[0] != place.hash)
        return damaged();
    self->count = count;
    take_commands(self, self->bytes, self->bytes + place.bytes);
    return true;
}

static void take_result(const trm_farm_result *result, void *context)
{
    trm_farm_task *self = context;
    trm_farm_command *one =
        result->number - self->first < self->count ? &self->command[result->number - self->first] : NULL;
    if (!one || one->done)
        return;
    one->done = true;
    one->result = *result;
}

bool trm_farm_task_load(trm_farm_task *self, const char *dir, unsigned pass, unsigned task)
{
    *self = (trm_farm_task){.count = 0};
    int fd = trm_farm_open(dir, pass, "list", O_RDONLY);
    bool good = fd >= 0 && read_commands(self, fd, task);
    close_quietly(fd);
    while (good && trm_farm_log_read(dir, (trm_farm_attempt){pass, task, self->attempts}, take_result, self))
        self->attempts++;
    return good && errno == ENOENT;
}

void trm_farm_task_close(trm_farm_task *self)
{
    free(self->command);
    free(self->bytes);
    *self = (trm_farm_task){.count = 0};
}

/* ---- Messages ----------------------------------------------------------------------------------------- */

static bool keep_said(const char *bytes, size_t len, void *said)
{
    while (len && bytes[len - 1] == '\n')
        len--;
    memcpy(said, bytes, len);
    return true;
}

void trm_farm_say_failure(const char *dir, const trm_farm_command *command, char *out, size_t out_bytes)
{
    char said[SAID_BYTES + 1] = "";
    trm_farm_result end = command->result;
    uint64_t skipped = end.len[1] > SAID_BYTES ? end.len[1] - SAID_BYTES : 0;
    end.at[1] += skipped;
    end.len[1] -= skipped;
    trm_farm_output_read(dir, &end, 1, keep_said, said);
    snprintf(out, out_bytes, "'%.*s' %s %d%s", (int)(out_bytes / 3), command->text,
             end.signal ? "was killed by signal" : "ended with status", end.signal ? end.signal : end.status,
             said[0] ? ": " : "");
    size_t len = strlen(out), room = out_bytes - len - 1;
    const char *last = said; /* the cause is at the end, as in a traceback */
    if (strlen(said) > room)
        last += strlen(said) - room;
    memcpy(out + len, last, strlen(last) + 1);
    for (char *at = out; *at; at++) /* a command's words must not steer the terminal */
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = *at == '\n' || *at == '\t' ? ' ' : '?';
}
