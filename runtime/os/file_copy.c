/* See file_copy.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/file_copy.h"

#include "runtime/base/crc32c.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <stdlib.h>

#define PIECE_BYTES (256u << 10)

static trm_status read_piece(trm_fs_source *from, uint8_t piece[PIECE_BYTES], size_t *got, trm_err *err)
{
    if (from->file)
        return from->file->fs->ops->read_at(from->file, from->bytes, piece, PIECE_BYTES, got, err);
    ssize_t len = trm_shared_read(from->fd, piece, PIECE_BYTES, from->bytes);
    if (len < 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot read it");
    *got = (size_t)len;
    return TRM_OK;
}

/* `to` may be NULL. */
static trm_status copy_pieces(trm_fs_source *from, trm_file *to, bool syncs, trm_err *err)
{
    uint8_t *piece = malloc(PIECE_BYTES);
    if (!piece)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read a file");
    trm_status status = TRM_OK;
    for (size_t got = PIECE_BYTES; status == TRM_OK && got == PIECE_BYTES;) {
        status = read_piece(from, piece, &got, err);
        if (status == TRM_OK && to)
            status = to->fs->ops->write_at(to, from->bytes, piece, got, err);
        if (status != TRM_OK)
            break;
        from->crc = trm_crc32c(from->crc, piece, got);
        from->bytes += got;
        if (to && syncs && (got < PIECE_BYTES || from->bytes % TRM_FS_UNSYNCED_BYTES_MAX == 0))
            status = to->fs->ops->sync(to, err);
    }
    free(piece);
    return status;
}

trm_status trm_fs_checksum(trm_fs_source *from, trm_err *err)
{
    return copy_pieces(from, NULL, false, err);
}

trm_status trm_fs_copy(trm_fs *fs, trm_fs_source *from, const char *to, int flags, trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, to, TRM_FS_WRITE | TRM_FS_CREATE | flags, &file, err);
    if (status != TRM_OK)
        return status;
    status = copy_pieces(from, file, flags & TRM_FS_SYNCED, err);
    fs->ops->close(file);
    return status;
}
