#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_list.h"

#include "runtime/base/clock.h"

#include <inttypes.h>

#define FLUSH_BYTES (1u << 20)
#define HEAD_BYTES_MAX 65536u

trm_queue_key trm_queue_command_key(const trm_queue_command *self, const char *tag)
{
    trm_queue_key key = {{0}};
    trm_queue_key_add(&key, self->words, self->words_bytes);
    trm_queue_key_add(&key, tag, strlen(tag));
    return key;
}

static const char *name_of(const trm_queue_dir *dir, uint64_t token, trm_queue_path out)
{
    return trm_queue_name(dir, out, TRM_QUEUE_LIST_NAME, token);
}

static uint32_t block_count(const trm_queue_settings *settings, uint32_t first)
{
    uint32_t left = settings->commands - first;
    return left < TRM_QUEUE_BLOCK_COMMANDS ? left : TRM_QUEUE_BLOCK_COMMANDS;
}

static uint32_t count_blocks(const trm_queue_settings *settings)
{
    return (settings->commands + TRM_QUEUE_BLOCK_COMMANDS - 1) / TRM_QUEUE_BLOCK_COMMANDS;
}

/* ---- Writing ---- */

typedef struct listing {
    const trm_queue_settings *settings;
    trm_queue_command_source *source;
    void *context;
    trm_file *file;
    trm_writer head, frame, pending;
    uint64_t offset; /* of `pending` */
} listing;

static trm_status put_settings(listing *self, uint64_t token, trm_err *err)
{
    const trm_queue_settings *settings = self->settings;
    trm_writer *out = &self->frame;
    trm_queue_frame_begin(out, TRM_FRAME_QUEUE_LIST);
    trm_put_u64(out, token);
    trm_put_varint(out, settings->commands);
    trm_put_varint(out, settings->retries);
    trm_put_varint(out, settings->timeout_ms);
    trm_put_u8(out, settings->bash);
    trm_put_u8(out, settings->xpg_echo);
    trm_put_u8(out, settings->stamps_files);
    trm_put_u64(out, settings->environment.half[0]);
    trm_put_u64(out, settings->environment.half[1]);
    trm_put_varint(out, settings->umask);
    trm_put_string(out, settings->directory);
    trm_status status = trm_queue_frame_end(out, err);
    trm_put_u32(&self->head, (uint32_t)out->len);
    trm_put_bytes(&self->head, out->data, out->len);
    return status;
}

/* Strings keep their zero bytes, so that a reader need not copy them. */
static void put_command(const trm_queue_command *command, trm_writer *out)
{
    const char *strings[] = {command->text, command->values, command->tag, command->results};
    trm_put_varint(out, command->number);
    for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++)
        trm_put_bytes(out, strings[i], strlen(strings[i]) + 1);
    trm_put_varint(out, command->words_count);
    trm_put_bytes(out, command->words, command->words_bytes);
    trm_put_blob(out, command->earlier.at, trm_reader_left(&command->earlier));
}

static trm_status put_block(listing *self, uint32_t first, trm_err *err)
{
    trm_queue_frame_begin(&self->frame, TRM_FRAME_QUEUE_BLOCK);
    trm_put_u32(&self->frame, first);
    for (uint32_t i = 0; i < block_count(self->settings, first); i++) {
        trm_queue_command command;
        trm_status status = self->source(self->context, first + i, &command, err);
        if (status != TRM_OK)
            return status;
        put_command(&command, &self->frame);
    }
    trm_status status = trm_queue_frame_end(&self->frame, err);
    trm_put_u64(&self->head, self->offset + self->pending.len);
    trm_put_bytes(&self->pending, self->frame.data, self->frame.len);
    return status;
}

static trm_status put_annex(listing *self, trm_err *err)
{
    trm_queue_frame_begin(&self->frame, TRM_FRAME_QUEUE_ANNEX);
    trm_put_bytes(&self->frame, self->settings->annex.at, trm_reader_left(&self->settings->annex));
    trm_status status = trm_queue_frame_end(&self->frame, err);
    trm_put_bytes(&self->pending, self->frame.data, self->frame.len);
    return status;
}

static trm_status write_out(const listing *self, const trm_writer *bytes, uint64_t offset, trm_err *err)
{
    if (!trm_writer_ok(bytes))
        return trm_queue_no_memory(err);
    return bytes->len ? self->file->fs->ops->write_at(self->file, offset, bytes->data, bytes->len, err)
                      : TRM_OK;
}

static trm_status write_all(listing *self, uint64_t token, trm_err *err)
{
    const trm_fs_ops *ops = self->file->fs->ops;
    uint32_t blocks = count_blocks(self->settings);
    trm_status status = put_settings(self, token, err);
    self->offset = self->head.len + (blocks + 1) * sizeof(uint64_t);
    for (uint32_t i = 0; i < blocks && status == TRM_OK; i++) {
        status = put_block(self, i * TRM_QUEUE_BLOCK_COMMANDS, err);
        if (status != TRM_OK || self->pending.len < FLUSH_BYTES)
            continue;
        status = write_out(self, &self->pending, self->offset, err);
        if (ops->write_back) /* so that little is left for the sync */
            ops->write_back(self->file, self->offset, self->pending.len);
        self->offset += self->pending.len;
        trm_writer_reset(&self->pending);
    }
    trm_put_u64(&self->head, self->offset + self->pending.len);
    if (status == TRM_OK && trm_reader_left(&self->settings->annex))
        status = put_annex(self, err);
    if (status == TRM_OK)
        status = write_out(self, &self->pending, self->offset, err);
    if (status == TRM_OK)
        status = write_out(self, &self->head, 0, err);
    return status == TRM_OK ? ops->sync(self->file, err) : status;
}

trm_status trm_queue_list_write(const trm_queue_dir *dir, const trm_queue_settings *settings,
                                trm_queue_command_source *source, void *context, uint64_t *token,
                                trm_err *err)
{
    trm_queue_path path;
    listing self = {.settings = settings, .source = source, .context = context};
    *token = trm_clock_entropy() | 1;
    trm_status status = dir->fs->ops->open(dir->fs, name_of(dir, *token, path), TRM_FS_WRITE | TRM_FS_CREATE,
                                           &self.file, err);
    if (status != TRM_OK)
        return status;
    status = write_all(&self, *token, err);
    dir->fs->ops->close(self.file);
    if (status == TRM_OK)
        status = trm_fs_sync_name(dir->fs, path, err);
    if (status != TRM_OK)
        trm_queue_list_remove(dir, *token);
    trm_writer_close(&self.head);
    trm_writer_close(&self.frame);
    trm_writer_close(&self.pending);
    return status;
}

void trm_queue_list_remove(const trm_queue_dir *dir, uint64_t token)
{
    trm_queue_path path;
    dir->fs->ops->remove(dir->fs, name_of(dir, token, path), NULL);
}

/* ---- Reading ---- */

static trm_status read_bytes(trm_queue_list *self, uint64_t offset, uint64_t len, trm_err *err)
{
    self->count = 0;
    trm_writer_reset(&self->bytes);
    return trm_queue_file_read(self->file, self->path, offset, len, &self->bytes, err);
}

static trm_status read_frame(trm_queue_list *self, uint64_t offset, uint64_t len, trm_frame_format format,
                             trm_reader *body, trm_err *err)
{
    trm_status status = read_bytes(self, offset, len, err);
    return status == TRM_OK ? trm_queue_frame_open(self->bytes.data, len, format, self->path, body, err)
                            : status;
}

static trm_status read_settings(trm_queue_list *self, trm_err *err)
{
    trm_queue_settings *settings = &self->settings;
    trm_reader in;
    trm_status status = read_bytes(self, 0, sizeof(uint32_t), err);
    if (status != TRM_OK)
        return status;
    uint32_t len = trm_load_u32(self->bytes.data);
    if (len > HEAD_BYTES_MAX)
        return trm_queue_damaged(self->path, err);
    self->index_offset = sizeof len + len;
    status = read_frame(self, sizeof len, len, TRM_FRAME_QUEUE_LIST, &in, err);
    if (status != TRM_OK)
        return status;
    uint64_t token = trm_get_u64(&in);
    settings->commands = (uint32_t)trm_get_varint_max(&in, TRM_QUEUE_COMMANDS_MAX);
    settings->retries = (uint32_t)trm_get_varint_max(&in, UINT32_MAX);
    settings->timeout_ms = trm_get_varint(&in);
    settings->bash = trm_get_u8(&in);
    settings->xpg_echo = trm_get_u8(&in);
    settings->stamps_files = trm_get_u8(&in);
    settings->environment.half[0] = trm_get_u64(&in);
    settings->environment.half[1] = trm_get_u64(&in);
    settings->umask = (uint32_t)trm_get_varint_max(&in, 0777);
    trm_get_string(&in, settings->directory, sizeof settings->directory);
    return trm_reader_done(&in) && token == self->token ? TRM_OK : trm_queue_damaged(self->path, err);
}

trm_status trm_queue_list_open(trm_queue_list *self, const trm_queue_dir *dir, uint64_t token, trm_err *err)
{
    if (self->file && self->token == token)
        return TRM_OK;
    trm_queue_list_close(self);
    self->token = token;
    trm_status status =
        trm_queue_file_open(dir, name_of(dir, token, self->path), TRM_FS_READ, &self->file, err);
    if (status == TRM_OK)
        status = read_settings(self, err);
    if (status != TRM_OK)
        trm_queue_list_close(self);
    return status == TRM_ELOST ? trm_queue_damaged(self->path, err) : status;
}

void trm_queue_list_close(trm_queue_list *self)
{
    if (self->file)
        self->file->fs->ops->close(self->file);
    trm_writer_close(&self->bytes);
    self->file = NULL;
    self->token = self->count = 0;
}

trm_status trm_queue_list_annex(trm_queue_list *self, trm_reader *body, trm_err *err)
{
    uint64_t size = 0;
    *body = (trm_reader){0};
    trm_status status =
        read_bytes(self, self->index_offset + count_blocks(&self->settings) * sizeof size, sizeof size, err);
    if (status == TRM_OK)
        status = self->file->fs->ops->size(self->file, &size, err);
    if (status != TRM_OK)
        return status;
    uint64_t end = trm_load_u64(self->bytes.data);
    return size == end ? TRM_OK : read_frame(self, end, size - end, TRM_FRAME_QUEUE_ANNEX, body, err);
}

static const char *get_string(trm_reader *in)
{
    return (const char *)trm_get_bytes(in, strnlen((const char *)in->at, trm_reader_left(in)) + 1);
}

static void get_command(trm_queue_command *self, uint32_t commands, trm_reader *in)
{
    size_t len = 0;
    *self = (trm_queue_command){.number = (uint32_t)trm_get_varint_max(in, commands - 1)};
    self->text = get_string(in);
    self->values = get_string(in);
    self->tag = get_string(in);
    self->results = get_string(in);
    self->words_count = trm_get_varint_max(in, trm_reader_left(in));
    self->words = (const char *)in->at;
    for (size_t i = 0; i < self->words_count; i++)
        get_string(in);
    self->words_bytes = (size_t)((const char *)in->at - self->words);
    const uint8_t *earlier = trm_get_blob(in, TRM_QUEUE_RESULT_BYTES_MAX, &len);
    if (earlier && len)
        trm_reader_init(&self->earlier, earlier, len);
}

static trm_status read_block(trm_queue_list *self, uint32_t block, trm_err *err)
{
    trm_reader in;
    trm_status status =
        read_bytes(self, self->index_offset + block * sizeof(uint64_t), 2 * sizeof(uint64_t), err);
    if (status != TRM_OK)
        return status;
    uint64_t offset = trm_load_u64(self->bytes.data), end = trm_load_u64(self->bytes.data + sizeof offset);
    status = read_frame(self, offset, end - offset, TRM_FRAME_QUEUE_BLOCK, &in, err);
    if (status != TRM_OK)
        return status;
    self->first = block * TRM_QUEUE_BLOCK_COMMANDS;
    uint32_t first = trm_get_u32(&in), count = block_count(&self->settings, self->first);
    for (uint32_t i = 0; i < count; i++)
        get_command(&self->block[i], self->settings.commands, &in);
    if (first != self->first || !trm_reader_done(&in))
        return trm_queue_damaged(self->path, err);
    self->count = count;
    return TRM_OK;
}

trm_status trm_queue_list_get(trm_queue_list *self, uint32_t position, trm_queue_command *out, trm_err *err)
{
    if (position >= self->settings.commands)
        return trm_queue_damaged(self->path, err);
    bool is_at_hand = position - self->first < self->count;
    trm_status status = is_at_hand ? TRM_OK : read_block(self, position / TRM_QUEUE_BLOCK_COMMANDS, err);
    if (status == TRM_OK)
        *out = self->block[position - self->first];
    return status;
}
