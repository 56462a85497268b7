/* Gives the result to the module of its format, and emits the module's bytes. */
#include "contents.h"
#include "result.h"

#include <string.h>
#include <trireme_private.h>

static const trm_array_streamer *module;

static void append(void *task, const void *bytes, size_t len)
{
    trm_emit(task, "", 0, bytes, len);
}

void array_begin(trm_task *task)
{
    trm_array_stream stream = {.append = append, .context = task};
    contents_describe(&stream, task);
    module = trm_private_array_streamer(task, wanted.format == AS_NETCDF);
    const char *wrong = module->begin(&stream);
    if (wrong)
        trm_refuse_input(task, "the result of '%s' cannot be written: %s", wanted.schema->path, wrong);
}

/* The job's cleanup refuses tiles that do not add up to the file. */
void array_write(trm_task *task, const tile *from)
{
    static double cells[TILE_CELLS];
    if (from->shape.cells)
        module->write(cells, tile_results(from, cells));
    else
        module->write(memcpy(cells, from->number, from->shape.range * sizeof *cells), from->shape.range);
}
