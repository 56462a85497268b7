#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 320u)
#define FILE_BYTES_MAX (1ul << 30)
#define PASS 1u

typedef struct upgrade {
    const trm_farm_store *store;
    char run[TRM_FS_PATH_BYTES_MAX + 16];
    trm_farm_template commands; /* for the old values */
    trm_err *err;
} upgrade;

/* Returns false if the line is cut short, or not a success. */
static bool read_line(const char *line, trm_farm_result *out)
{
    uint64_t number[8];
    char *end = NULL;
    for (unsigned i = 0; i < 8; i++, line = end) {
        number[i] = strtoull(line, &end, 10);
        if (end == line || *end != ' ')
            return false;
    }
    *out =
        (trm_farm_result){.number = number[0], .at = {number[2], number[4]}, .len = {number[3], number[5]}};
    out->began = strtod(line, &end);
    out->seconds = strtod(end, &end);
    snprintf(out->host, sizeof out->host, "%s", end + (*end == ' '));
    return !number[6] && !number[7];
}

static trm_status convert_log(upgrade *self, trm_farm_attempt by, const char *from, const char *to)
{
    uint8_t *text = NULL;
    size_t len = 0;
    trm_writer log = {0};
    trm_status status = trm_fs_read_whole(trm_fs_posix(), from, FILE_BYTES_MAX, &text, &len, self->err);
    for (char *at = (char *)text, *end; status == TRM_OK && (end = strchr(at, '\n')); at = end + 1) {
        char line[TRM_FARM_LINE_BYTES];
        trm_farm_result result;
        trm_farm_command command;
        *end = 0;
        if (!read_line(at, &result) || result.number >= self->commands.values->commands)
            continue;
        status = trm_farm_template_expand(&self->commands, result.number, false, &command, self->err);
        if (status != TRM_OK)
            break;
        result.by = by;
        result.key = trm_farm_command_key(&command);
        trm_put_bytes(&log, line, trm_farm_result_write(&result, line));
    }
    if (status == TRM_OK)
        status = trm_writer_ok(&log) ? trm_fs_write_whole(trm_fs_posix(), to, log.len ? (void *)log.data : "",
                                                          log.len, 0, self->err)
                                     : trm_err_set(self->err, TRM_ENOMEM, "no memory for '%s'", from);
    trm_writer_close(&log);
    free(text);
    return status;
}

/* Outputs are moved and logs are copied, so an upgrade that is interrupted can be repeated. */
static trm_status take_file(const char *name, void *context)
{
    upgrade *self = context;
    char from[PATH_BYTES], to[PATH_BYTES], *rest;
    trm_farm_attempt by = {.pass = PASS, .task = (unsigned)strtoul(name, &rest, 10)};
    if (rest == name || *rest != '.')
        return TRM_OK;
    by.number = (unsigned)strtoul(rest + 1, &rest, 10);
    snprintf(from, sizeof from, "%s/%s", self->run, name);
    snprintf(to, sizeof to, "%s/%u.%s", self->store->dir, PASS, name);
    if (strcmp(rest, ".log") == 0)
        return convert_log(self, by, from, to);
    return trm_fs_posix()->ops->rename(trm_fs_posix(), from, to, self->err);
}

static trm_status take_run(upgrade *self, const trm_farm_options *options)
{
    char lines[PATH_BYTES];
    trm_farm_values values;
    trm_farm_options then = {.command = options->command,
                             .source = {{.file = lines}},
                             .sources = 1,
                             .old_braces = options->old_braces,
                             .delimiter = "\\n",
                             .per_command = UINT32_MAX};
    memcpy(then.mark, options->mark, sizeof then.mark);
    snprintf(lines, sizeof lines, "%s/lines", self->run);
    trm_status status = trm_farm_values_read(&values, &then, self->err);
    if (status == TRM_OK)
        status = trm_farm_template_init(&self->commands, &values, self->err);
    if (status == TRM_OK)
        status = trm_fs_posix()->ops->list(trm_fs_posix(), self->run, take_file, self, self->err);
    trm_farm_template_close(&self->commands);
    trm_farm_values_close(&values);
    return status;
}

/* TRM_OK: self->run has this command. TRM_ELOST: there is no run. TRM_AGAIN: only others. */
static trm_status find_run(upgrade *self, const char *output, const char *command)
{
    static const char *const names[] = {"run", "old"}, prefix[] = "command=";
    trm_status found = TRM_ELOST;
    for (unsigned i = 0; i < 2; i++) {
        char path[PATH_BYTES];
        uint8_t *text = NULL;
        size_t len = 0;
        snprintf(self->run, sizeof self->run, "%s.each/%s", output, names[i]);
        snprintf(path, sizeof path, "%s/command", self->run);
        trm_status status = trm_fs_read_whole(trm_fs_posix(), path, FILE_BYTES_MAX, &text, &len, self->err);
        if (status == TRM_ELOST)
            continue;
        bool same =
            status == TRM_OK && len >= strlen(prefix) && strcmp((char *)text + strlen(prefix), command) == 0;
        free(text);
        if (status != TRM_OK || same)
            return status;
        found = TRM_AGAIN;
    }
    return found;
}

static trm_status upgrade_locked(trm_farm_store *store, const char *output, const trm_farm_options *options,
                                 bool anew, trm_err *err)
{
    char path[PATH_BYTES];
    upgrade self = {.store = store, .err = err};
    trm_status status = find_run(&self, output, options->command);
    if (status == TRM_AGAIN && !anew)
        return trm_err_set(err, TRM_EOUTPUT,
                           "the farm in '%.600s' has a different command: name another output, or use "
                           "--overwrite to start again",
                           output);
    if (status != TRM_OK)
        return status == TRM_ELOST || status == TRM_AGAIN ? TRM_AGAIN : status;
    status = take_run(&self, options);
    store->highest = PASS;
    store->latest =
        (trm_farm_pass){.number = PASS, .since = PASS, .command = trm_farm_command_hash(options->command)};
    snprintf(path, sizeof path, "%s/round", self.run); /* it exists once the run has written the output */
    store->latest.ended = trm_fs_posix()->ops->check_owner(trm_fs_posix(), path, NULL) == TRM_OK;
    if (store->latest.ended)
        store->published = store->latest;
    return status == TRM_OK ? trm_farm_store_save(store, err) : status;
}

trm_status trm_farm_upgrade(trm_farm_store *store, const char *output, const trm_farm_options *options,
                            bool anew, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    trm_file *lock = NULL;
    snprintf(path, sizeof path, "%s.each/.trireme-each", output);
    if (store->latest.number || store->made_output) /* removing the output gave the farm up */
        return TRM_OK;
    trm_status status = fs->ops->open(fs, path, TRM_FS_WRITE, &lock, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    status = fs->ops->lock(lock, err);
    if (status == TRM_AGAIN)
        status = trm_err_set(err, TRM_ELAUNCH, "another `trireme each` is writing to '%s'", output);
    if (status == TRM_OK)
        status = upgrade_locked(store, output, options, anew, err);
    fs->ops->close(lock);
    *strrchr(path, '/') = 0;
    if (status == TRM_OK)
        trm_fs_remove_tree(fs, path, NULL);
    return status == TRM_AGAIN ? TRM_OK : status;
}
