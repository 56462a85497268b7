/* Requests that name several runs. The first slice has the credit and the file; the further ones go along
 * with that credit, in no list, until it is released. */
#include "workers/shuffle/fetch_self.h"

#include "runtime/base/crc32c.h"
#include "workers/runs/run_store.h"

void fetch_take_along(trm_fetcher *self, credit *with)
{
    const slice *first = &self->slices[with->slice];
    const peer *from = &self->peers[first->from];
    uint32_t number = (uint32_t)(with - self->credits), at = first->next;
    uint32_t fit = first->may_pack && from->slice_bytes ? with->bytes / from->slice_bytes : 0;
    for (uint32_t seen = 0; at != NONE && seen < ALONG_SEEN_MAX; seen++) {
        slice *it = &self->slices[at];
        uint32_t next = it->next;
        if (with->more + 1 >= fit || with->more == TRM_FETCH_MORE_MAX)
            break;
        if (it->may_pack && it->id.first == first->id.first && it->id.last == first->id.last) {
            uint8_t *name = self->names[number] + (size_t)with->more++ * TRM_FETCH_NAME_BYTES;
            trm_store_u32(name, it->id.task);
            trm_store_u32(name + 4, it->id.attempt);
            fetch_list_remove(self, at);
            it->along = number + 1;
        }
        at = next;
    }
}

void fetch_end_along(trm_fetcher *self, credit *with)
{
    const slice *first = &self->slices[with->slice];
    uint32_t number = (uint32_t)(with - self->credits);
    bool written = first->ended && !first->forgotten && first->status == TRM_OK;
    for (uint32_t i = 0; i < with->more; i++) {
        const uint8_t *name = self->names[number] + (size_t)i * TRM_FETCH_NAME_BYTES;
        uint32_t at = fetch_find(self, &(trm_slice_id){trm_load_u32(name), trm_load_u32(name + 4),
                                                       first->id.first, first->id.last});
        slice *it = at == NONE ? NULL : &self->slices[at];
        if (!it || it->along != number + 1)
            continue;
        it->along = 0;
        it->ended = written && i < with->packed;
        if (it->ended) {
            it->status = TRM_OK;
            it->pack = first->pack;
            self->open--;
        }
        fetch_list_add(self, at, it->ended ? IN_DONE : IN_WAITING);
    }
    with->more = 0;
}

bool fetch_names_match(const trm_fetcher *self, const credit *with, const trm_block *block)
{
    return block->more <= with->more &&
           block->names_crc ==
               trm_crc32c(0, self->names[with - self->credits], (size_t)block->more * TRM_FETCH_NAME_BYTES);
}

bool fetch_rename_as_pack(trm_fetcher *self, slice *first)
{
    char path[TRM_FETCH_PATH_BYTES];
    uint32_t at = 0;
    trm_status status =
        trm_pack_name(self->run_store, self->sender->epoch, self->packs + 1, false, path, sizeof path);
    trm_fetch_file *file = status == TRM_OK ? trm_fetch_file_create(self->fs, path, false) : NULL;
    if (!file)
        return false;
    while (self->files[at] != first->file)
        at++;
    file->slice = first->file->slice;
    first->file->work.destroy(&first->file->work);
    self->files[at] = first->file = file;
    first->pack = ++self->packs;
    return true;
}
