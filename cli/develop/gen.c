/* `trireme gen`: parses the options, writes a temporary file, syncs it and renames it. */
#include "jobs/model/exit_code.h"
#include "jobs/model/options/params.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs.h"
#include "cli/develop/gen.h"
#include "cli/args/arguments.h"
#include "cli/develop/gen_records.h"
#include "cli/develop/gen_text.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUFFER_RECORDS 10000u
#define BUFFER_BYTES (BUFFER_RECORDS * TRM_GEN_RECORD_BYTES)
#define WORDS_DEFAULT 100000u
#define SKEW_DEFAULT 1.0
#define SEED_DEFAULT 1u

typedef struct generator {
    bool records, ascii, overwrite;
    uint64_t bytes, seed, words;
    double skew;
    const char *path;
    trm_gen_text text;
} generator;

static volatile sig_atomic_t stopped;

static void stop(int signal_number)
{
    (void)signal_number;
    stopped = 1;
}

/* ---- The file ------------------------------------------------------------------------ */

/* Generates the `len` bytes at `offset` in the file. */
static void fill(generator *self, char *out, uint64_t offset, size_t len)
{
    if (self->records) {
        trm_gen_records_fill(out, offset / TRM_GEN_RECORD_BYTES, len / TRM_GEN_RECORD_BYTES, self->seed,
                             self->ascii);
        return;
    }
    trm_gen_text_fill(&self->text, out, len);
    if (offset + len == self->bytes)
        out[len - 1] = '\n'; /* end the last line, even in the middle of a word */
}

static trm_status write_all(generator *self, trm_file *file, trm_err *err)
{
    char *buffer = malloc(BUFFER_BYTES);
    if (!buffer)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a buffer");
    trm_status status = TRM_OK;
    for (uint64_t at = 0; at < self->bytes && status == TRM_OK;) {
        size_t len = self->bytes - at < BUFFER_BYTES ? (size_t)(self->bytes - at) : BUFFER_BYTES;
        fill(self, buffer, at, len);
        status = file->fs->ops->write_at(file, at, buffer, len, err);
        if (status == TRM_OK && file->fs->ops->write_back)
            file->fs->ops->write_back(file, at, len);
        at += len;
        if (status == TRM_OK && stopped)
            status = trm_err_set(err, TRM_EINTERRUPTED, "interrupted: %s was not created", self->path);
    }
    free(buffer);
    return status;
}

/* Writes the parent directory of `path` to `out`. */
static void directory_of(const char *path, char *out)
{
    const char *slash = strrchr(path, '/');
    size_t len = !slash ? 1 : slash == path ? 1 : (size_t)(slash - path);
    memcpy(out, slash ? path : ".", len);
    out[len] = 0;
}

static trm_status put_in_place(const generator *self, trm_file *file, const char *aside, trm_err *err)
{
    trm_fs *fs = file->fs;
    char directory[TRM_FS_PATH_BYTES_MAX];
    directory_of(self->path, directory);
    trm_status status = fs->ops->sync(file, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, self->path, err);
    return status == TRM_OK ? fs->ops->sync_dir(fs, directory, err) : status;
}

static trm_status make_file(generator *self, trm_err *err)
{
    char aside[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(aside, "%s.%ld.new", self->path, (long)getpid());
    if (trm_fs_check_path(aside, TRM_EOUTPUT, err) != TRM_OK)
        return TRM_EOUTPUT;
    if (!self->overwrite && access(self->path, F_OK) == 0)
        return trm_err_set(err, TRM_EOUTPUT, "%s already exists: use --overwrite to replace it", self->path);
    trm_file *file;
    trm_fs *fs = trm_fs_posix();
    int flags = TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE | TRM_FS_SHARED;
    trm_status status = fs->ops->open(fs, aside, flags, &file, err);
    if (status == TRM_ELOST)
        return trm_err_set(err, TRM_EOUTPUT, "the directory of %s does not exist: create it first",
                           self->path);
    if (status != TRM_OK)
        return status;
    status = write_all(self, file, err);
    if (status == TRM_OK)
        status = put_in_place(self, file, aside, err);
    if (status != TRM_OK) {
        trm_err ignored;
        (void)fs->ops->remove(fs, aside, &ignored);
    }
    fs->ops->close(file);
    return status;
}

static trm_status run(generator *self, trm_err *err)
{
    struct sigaction act = {.sa_handler = stop}, interrupt, terminate;
    sigaction(SIGINT, &act, &interrupt);
    sigaction(SIGTERM, &act, &terminate);
    stopped = 0;
    trm_status status = TRM_OK;
    if (!self->records)
        status = trm_gen_text_init(&self->text, (uint32_t)self->words, self->skew, self->seed, err);
    if (status == TRM_OK)
        status = make_file(self, err);
    if (!self->records)
        trm_gen_text_close(&self->text);
    sigaction(SIGINT, &interrupt, NULL);
    sigaction(SIGTERM, &terminate, NULL);
    return status;
}

/* ---- The command line ------------------------------------------------------------------ */

static trm_status whole_number(const char *name, const char *text, uint64_t min, uint64_t max, uint64_t *out,
                               trm_err *err)
{
    int64_t value;
    if (!trm_parse_int(text, &value) || value < 0 || (uint64_t)value < min || (uint64_t)value > max)
        return trm_err_set(err, TRM_EUSAGE, "%s must be a whole number from %llu to %llu, not '%s'", name,
                           (unsigned long long)min, (unsigned long long)max, text);
    *out = (uint64_t)value;
    return TRM_OK;
}

static trm_status only_for(const generator *self, bool records, const char *name, trm_err *err)
{
    if (self->records == records)
        return TRM_OK;
    return trm_err_set(err, TRM_EUSAGE, "%s is an option of 'gen %s'", name, records ? "records" : "text");
}

static trm_status take_bytes(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    if (self->bytes)
        return trm_err_set(err, TRM_EUSAGE, "the size is given twice");
    if (!trm_parse_size(text, &self->bytes) || self->bytes == 0 || self->bytes > INT64_MAX)
        return trm_err_set(err, TRM_EUSAGE, "--bytes must be a size such as 64M or 1G, not '%s'", text);
    if (self->records && self->bytes < TRM_GEN_RECORD_BYTES)
        return trm_err_set(err, TRM_EUSAGE, "--bytes must be at least one record of %u bytes, not '%s'",
                           TRM_GEN_RECORD_BYTES, text);
    if (self->records)
        self->bytes -= self->bytes % TRM_GEN_RECORD_BYTES;
    return TRM_OK;
}

static trm_status take_records(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    trm_status status = only_for(self, true, "--records", err);
    if (status == TRM_OK && self->bytes)
        status = trm_err_set(err, TRM_EUSAGE, "the size is given twice");
    if (status == TRM_OK)
        status = whole_number("--records", text, 1, INT64_MAX / TRM_GEN_RECORD_BYTES, &self->bytes, err);
    self->bytes *= TRM_GEN_RECORD_BYTES;
    return status;
}

static trm_status take_skew(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    trm_status status = only_for(self, false, "--skew", err);
    if (status == TRM_OK &&
        (!trm_parse_double(text, &self->skew) || self->skew < 0 || self->skew > TRM_GEN_SKEW_MAX))
        status = trm_err_set(err, TRM_EUSAGE, "--skew must be a number from 0 to %g, not '%s'",
                             TRM_GEN_SKEW_MAX, text);
    return status;
}

static trm_status take_seed(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    return whole_number("--seed", text, 0, INT64_MAX, &self->seed, err);
}

static trm_status take_words(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    trm_status status = only_for(self, false, "--words", err);
    return status == TRM_OK ? whole_number("--words", text, 1, TRM_GEN_WORDS_MAX, &self->words, err) : status;
}

static trm_status take_ascii(void *target, const trm_option *option, const char *text, trm_err *err)
{
    generator *self = target;
    self->ascii = true;
    return only_for(self, true, "--ascii", err);
}

static trm_status refuse_operand(void *target, const char *operand, trm_err *err)
{
    const generator *self = target;
    return trm_err_set(err, TRM_EUSAGE, "'gen %s': unexpected argument '%s'",
                       self->records ? "records" : "text", operand);
}

static const trm_option options[] = {
    {'b', "bytes", "SIZE", .read = take_bytes},
    {'n', "records", "N", .read = take_records},
    {'s', "seed", "N", .read = take_seed},
    {0, "words", "N", .read = take_words},
    {0, "skew", "S", .read = take_skew},
    {0, "ascii", NULL, .read = take_ascii},
    {0, "overwrite", NULL, .read = trm_option_flag, .at = offsetof(generator, overwrite)},
    {'o', "output", "FILE", .read = trm_option_string, .at = offsetof(generator, path)},
};
static const trm_syntax syntax = {.options = options,
                                  .count = sizeof options / sizeof options[0],
                                  .take_operand = refuse_operand,
                                  .abbreviates = true};

static trm_status take_kind(generator *self, const char *kind, trm_err *err)
{
    if (!kind)
        return trm_err_set(err, TRM_EUSAGE, "'gen' needs a type: text or records");
    self->records = strcmp(kind, "records") == 0;
    if (!self->records && strcmp(kind, "text") != 0)
        return trm_err_set(err, TRM_EUSAGE, "'gen' makes text or records, not '%s'", kind);
    return TRM_OK;
}

static trm_status parse(generator *self, int argc, char **argv, trm_err *err)
{
    const char *kind = argv[0];
    trm_status status = take_kind(self, kind, err);
    if (status == TRM_OK)
        status = trm_syntax_parse(&syntax, self, argc, argv, err);
    if (status != TRM_OK)
        return status;
    if (self->bytes == 0)
        return trm_err_set(err, TRM_EUSAGE, "'gen %s' needs %s", kind,
                           self->records ? "--bytes SIZE or --records N" : "--bytes SIZE");
    if (!self->path || !self->path[0])
        return trm_err_set(err, TRM_EUSAGE, "'gen %s' needs -o FILE", kind);
    return TRM_OK;
}

int trm_gen_command(int argc, char **argv)
{
    generator self = {.seed = SEED_DEFAULT, .words = WORDS_DEFAULT, .skew = SKEW_DEFAULT};
    trm_err err;
    trm_status status = parse(&self, argc - 1, argv + 1, &err);
    if (status == TRM_OK)
        status = run(&self, &err);
    if (status != TRM_OK)
        trm_error("%s%s", err.text, status == TRM_EUSAGE ? " (see trireme gen --help)" : "");
    /* Any file system error here concerns the output. */
    return status == TRM_EIO || status == TRM_ELOST ? TRM_EXIT_REFUSED : (int)trm_exit_code_of(status);
}
