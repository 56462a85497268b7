/* The record reader's records of TRM_FORM_PATH. The kernel reads the files, so they are checked before it
 * gets each, and again when it is done with all. */
#include "workers/input/reader_self.h"

#include "jobs/plan/input_file.h"

trm_status trm_record_reader_advance_path(trm_record_reader *self, trm_err *err)
{
    const trm_plan_file *file = self->file;
    if (self->given) {
        self->base = file->bytes;
        __atomic_store_n(&self->board->bytes_in, trm_record_reader_bytes_in(self), __ATOMIC_RELAXED);
        __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
        return TRM_EOF;
    }
    self->given = true;
    trm_writer_reset(&self->made);
    trm_put_bytes(&self->made, file->path, strlen(file->path));
    if (!trm_record_reader_give_made(self))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the path of input '%s'", file->path);
    return trm_input_file_check_path(file, err);
}

trm_status trm_record_reader_check_paths(const trm_record_reader *self, trm_err *err)
{
    trm_status status = TRM_OK;
    trm_piece piece;
    if (self->form->form != TRM_FORM_PATH)
        return TRM_OK;
    for (unsigned i = 0; i < self->records_in && status == TRM_OK; i++)
        if (trm_plan_pieces(self->plan, self->task, i, &piece, 1))
            status = trm_input_file_check_path(piece.file, err);
    return status;
}
