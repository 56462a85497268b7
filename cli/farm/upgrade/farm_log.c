#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/upgrade/farm_log.h"

#include "jobs/model/names.h"
#include "runtime/os/fs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS_BEFORE_COMMAND 8u

typedef struct comparison {
    trm_farm_template *commands;
    char dir[TRM_FS_PATH_BYTES_MAX + 8];
    uint64_t matched;
    trm_writer logged, wanted;
    trm_err *err;
} comparison;

/* Writes a newline as a text log does. Drops CR, which 0.1 kept at the end of a value. */
static void put_comparable(trm_writer *out, int byte)
{
    if (byte == '\n')
        trm_put_bytes(out, "\\n", 2);
    else if (byte != '\r')
        trm_put_u8(out, (uint8_t)byte);
}

/* Reads what follows a backslash. A log has \u only for single bytes. */
static int read_json_escape(FILE *file)
{
    static const char letters[] = "ntrbf", bytes[] = "\n\t\r\b\f";
    char digits[5] = "";
    int byte = getc(file);
    const char *letter = memchr(letters, byte, sizeof letters - 1);
    if (letter)
        return bytes[letter - letters];
    if (byte == 'u' && fgets(digits, sizeof digits, file))
        return (uint8_t)strtoul(digits, NULL, 16);
    return byte;
}

/* Reads a record as a string with TABs between its columns. Returns false at the end of the file. */
static bool read_record(FILE *file, trm_writer *out)
{
    enum { UNKNOWN, TEXT, CSV, JSON } format = UNKNOWN;
    bool quoted = false;
    int byte, before = 0;
    trm_writer_reset(out);
    for (; (byte = getc(file)) != EOF && (quoted || byte != '\n'); before = byte) {
        if (format == UNKNOWN && byte == '\t')
            format = TEXT;
        if (format == UNKNOWN && byte == ',')
            format = CSV;
        if (format == UNKNOWN && byte == '[')
            format = JSON;
        if (format != TEXT && byte == '"') {
            quoted = !quoted;
            if (quoted && before == '"')
                put_comparable(out, byte);
        } else if (format != TEXT && byte == ',' && !quoted) {
            put_comparable(out, '\t');
        } else if (format == JSON && byte == '\\') {
            put_comparable(out, read_json_escape(file));
        } else if (format != JSON || quoted) {
            put_comparable(out, byte);
        }
    }
    trm_put_u8(out, 0);
    return byte != EOF;
}

/* Since 0.7, a text log doubles the backslashes of a command that has a newline. */
static trm_status compare_command(comparison *self, const char *logged, const char *command, bool doubles)
{
    trm_writer_reset(&self->wanted);
    for (const char *at = command; *at; at++) {
        if (doubles && *at == '\\')
            put_comparable(&self->wanted, *at);
        put_comparable(&self->wanted, *at);
    }
    trm_put_u8(&self->wanted, 0);
    if (!trm_writer_ok(&self->wanted))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory for the farm's log");
    return strcmp(logged, (const char *)self->wanted.data) == 0 ? TRM_OK : TRM_AGAIN;
}

/* TRM_AGAIN: the record is another command's. */
static trm_status compare_record(comparison *self)
{
    trm_queue_command command;
    if (!trm_writer_ok(&self->logged))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory for the farm's log");
    const char *line = (const char *)self->logged.data;
    uint64_t number = strtoull(line, NULL, 10);
    if (!number) /* the header */
        return TRM_OK;
    for (unsigned i = 0; i < COLUMNS_BEFORE_COMMAND && line; i++)
        line = strchr(line + 1, '\t');
    if (!line || number > self->commands->values->commands)
        return TRM_AGAIN;
    trm_status status = trm_farm_template_expand(self->commands, number - 1, false, &command, self->err);
    if (status != TRM_OK)
        return status;
    self->matched++;
    status = compare_command(self, line + 1, command.text, false);
    bool may_be_escaped = status == TRM_AGAIN && strchr(command.text, '\n');
    return may_be_escaped ? compare_command(self, line + 1, command.text, true) : status;
}

static trm_status compare_part(const char *name, void *context)
{
    comparison *self = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    if (!trm_is_part_name(name, NULL))
        return TRM_OK;
    FILE *file = fopen(trm_fs_path(path, "%s/%s", self->dir, name), "re");
    trm_status status = TRM_OK;
    while (file && status == TRM_OK && read_record(file, &self->logged))
        status = compare_record(self);
    if (!file || ferror(file))
        status = trm_err_errno(self->err, TRM_EIO, errno, "cannot read '%s'", path);
    if (file)
        fclose(file);
    return status;
}

trm_status trm_farm_log_matches(bool *out, const char *output, trm_farm_template *commands, trm_err *err)
{
    comparison self = {.commands = commands, .err = err};
    trm_fs_path(self.dir, "%s/log", output);
    trm_status status = trm_fs_posix()->ops->list(trm_fs_posix(), self.dir, compare_part, &self, err);
    trm_writer_close(&self.logged);
    trm_writer_close(&self.wanted);
    *out = status == TRM_OK && self.matched == commands->values->commands;
    return status == TRM_AGAIN || status == TRM_ELOST ? TRM_OK : status;
}
