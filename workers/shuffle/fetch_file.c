/* See fetch_file.h. */
#include "workers/shuffle/fetch_file.h"

#include "workers/runs/pooled_fs.h"
#include "workers/shuffle/block_codec.h"

#include <stdlib.h>
#include <string.h>

static trm_status write_block(trm_fetch_file *self, trm_block_codec *codec, trm_fetch_buffer *block)
{
    const uint8_t *bytes = block->bytes;
    trm_run_pool *pool = block->page_of;
    block->page_of = NULL;
    if (pool)
        return trm_pooled_fs_adopt(self->file, block->offset, pool, bytes, block->bytes_len, &self->err);
    trm_status status = TRM_OK;
    if (block->codec != TRM_CODEC_NONE)
        status = trm_block_codec_restore(codec, block->codec, &bytes, block->stored_len, block->bytes_len,
                                         &self->err);
    if (status != TRM_OK)
        return status;
    return self->fs->ops->write_at(self->file, block->offset, bytes, block->bytes_len, &self->err);
}

static void write_blocks(trm_fetch_file *self)
{
    trm_block_codec codec = {0};
    if (self->status == TRM_OK && self->writing && !self->file)
        self->status = self->fs->ops->open(self->fs, self->path,
                                           TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | self->more_flags,
                                           &self->file, &self->err);
    self->made |= self->file != NULL;
    for (trm_fetch_buffer *at = self->writing; at && self->status == TRM_OK; at = at->next)
        self->status = write_block(self, &codec, at);
    trm_block_codec_close(&codec);
}

static void end_file(trm_fetch_file *self, bool remove)
{
    if (self->file)
        self->fs->ops->close(self->file);
    self->file = NULL;
    if (remove && self->made)
        self->fs->ops->remove(self->fs, self->path, NULL);
    self->made &= !remove;
}

static void run(trm_work *work)
{
    trm_fetch_file *self = (trm_fetch_file *)work;
    if (!self->remove)
        write_blocks(self);
    if (self->close || self->remove)
        end_file(self, self->remove);
}

trm_fetch_buffer *trm_fetch_buffer_create(void)
{
    trm_fetch_buffer *made = calloc(1, sizeof *made);
    if (made && (made->packet = trm_packet_create()))
        return made;
    free(made);
    return NULL;
}

void trm_fetch_buffer_drop_page(trm_fetch_buffer *self)
{
    if (self->page_of)
        trm_run_pool_give(self->page_of, self->bytes, TRM_POOL_PAGE_BYTES);
    self->page_of = NULL;
}

void trm_fetch_buffers_free(trm_fetch_buffer *first)
{
    while (first) {
        trm_fetch_buffer *next = first->next;
        trm_fetch_buffer_drop_page(first);
        free(first->packet);
        free(first);
        first = next;
    }
}

static void destroy(trm_work *work)
{
    trm_fetch_file *self = (trm_fetch_file *)work;
    end_file(self, self->file != NULL);
    trm_fetch_buffers_free(self->writing);
    trm_fetch_buffers_free(self->next);
    free(self);
}

trm_fetch_file *trm_fetch_file_create(trm_fs *fs, const char *path, bool made)
{
    size_t path_bytes = strlen(path) + 1;
    trm_fetch_file *self = malloc(sizeof *self + path_bytes);
    if (!self)
        return NULL;
    *self = (trm_fetch_file){.work = {.run = run, .destroy = destroy}, .fs = fs, .made = made};
    self->last = &self->next;
    memcpy(self->path, path, path_bytes);
    return self;
}

void trm_fetch_file_add(trm_fetch_file *self, trm_fetch_buffer *buffer)
{
    buffer->next = NULL;
    *self->last = buffer;
    self->last = &buffer->next;
}

trm_fetch_buffer *trm_fetch_file_take(trm_fetch_file *self)
{
    trm_fetch_buffer *first = self->next;
    self->next = NULL;
    self->last = &self->next;
    return first;
}

void trm_fetch_file_submit(trm_fetch_file *self, trm_background *background)
{
    self->writing = trm_fetch_file_take(self);
    self->on_its_way = true;
    trm_background_submit(background, &self->work);
}

void trm_fetch_file_discard(trm_fetch_file *self, trm_background *background)
{
    if (self->on_its_way)
        trm_work_detach(&self->work);
    else
        trm_background_discard(background, &self->work);
}
