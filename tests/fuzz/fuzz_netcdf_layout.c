/* Any bytes as a classic NetCDF file: it is refused, or its variables without records lie within it. */
#include "config.h"

#include "formats/arrays/netcdf_layout.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static flat_file flat;

static void check(bool holds)
{
    if (!holds)
        abort();
}

static const char *list(array_file *file, const char *path)
{
    netcdf_variable *variable;
    size_t count = 0;
    const char *wrong = netcdf_layout_read(file, &variable, &count, &flat);
    for (size_t i = 0; i < count && !wrong; i++) {
        const flat_layout *layout = &variable[i].layout;
        check(layout->run_bytes && layout->run_bytes <= layout->stride_bytes);
        check(variable[i].has_records || capped_sum(layout->begin, layout->run_bytes) <= flat.bytes);
    }
    return wrong;
}

static void close_file(array_file *file)
{
    flat_file_close(&flat);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static const array_reader reader = {.bytes = sizeof(array_file), .list = list, .close = close_file};
    trm_contents contents;
    void *file;
    flat = (flat_file){memfd_create("netcdf", 0), len};
    check(flat.fd >= 0 && write(flat.fd, bytes, len) == (ssize_t)len && pwrite(flat.fd, "CDF", 3, 0) == 3);
    if (!array_file_open(&file, &reader, "", &contents))
        array_file_destroy(file);
    return 0;
}
