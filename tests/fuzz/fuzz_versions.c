/* The stored versions of a job's libraries, inputs and parameters' files: any bytes with a good head and
 * checksum must do no harm. */
#include "jobs/model/identity/library_list.h"
#include "jobs/model/identity/parameter_files.h"
#include "jobs/model/warnings/warning_policy.h"
#include "jobs/plan/input_sums.h"
#include "runtime/base/crc32c.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void seal(trm_writer *out, const char *magic, const uint8_t *bytes, size_t len)
{
    trm_put_bytes(out, magic, 4);
    trm_put_u32(out, 1);
    trm_put_bytes(out, bytes, len);
    trm_put_u32(out, trm_crc32c(0, out->data, out->len));
    check(trm_writer_ok(out));
}

static void try_libraries(const uint8_t *bytes, size_t len)
{
    static trm_library library = {.path = "/opt/libmodel.so"};
    static trm_warnings warnings;
    trm_writer file = {0};
    trm_warnings_capture(&warnings);
    trm_library_list_compare(bytes, len, &library, 1);
    seal(&file, "TRML", bytes, len);
    trm_library_list_compare(file.data, file.len, &library, 1);

    warnings.len = 0;
    library.version = trm_crc32c(0, bytes, len);
    trm_writer_reset(&file);
    trm_library_list_encode(&library, 1, &file);
    trm_library_list_compare(file.data, file.len, &library, 1);
    check(!warnings.len);
    library.version++;
    trm_library_list_compare(file.data, file.len, &library, 1);
    check(warnings.len);
    trm_warnings_capture(NULL);
    trm_writer_close(&file);
}

static void try_inputs(const uint8_t *bytes, size_t len)
{
    trm_plan_file files[2] = {{0}};
    trm_plan plan = {.files = files, .files_count = 2};
    trm_writer file = {0};
    if (len >= sizeof plan.crc)
        plan.crc = trm_load_u32(bytes);
    seal(&file, "TRMU", bytes, len);
    if (!trm_input_sums_apply(&plan, file.data, file.len))
        check(!files[0].content_crc && !files[0].mtime_ns && !files[1].content_crc && !files[1].mtime_ns);
    plan.crc++;
    check(!trm_input_sums_apply(&plan, file.data, file.len));
    trm_input_sums_apply(&plan, bytes, len);
    trm_writer_close(&file);
}

static void try_parameters(const uint8_t *bytes, size_t len)
{
    static trm_parameter_files files;
    trm_writer file = {0};
    seal(&file, "TRMF", bytes, len);
    check(trm_parameter_files_decode(&files, file.data, file.len) || !files.count);
    check(files.count <= TRM_PARAMETER_FILES_MAX);
    for (const trm_parameter_file *at = files.at; at < files.at + files.count; at++)
        check(memchr(at->parameter, 0, sizeof at->parameter) && memchr(at->member, 0, sizeof at->member));
    trm_parameter_files_decode(&files, bytes, len);
    trm_writer_close(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    try_parameters(bytes, len);
    try_libraries(bytes, len);
    try_inputs(bytes, len);
    return 0;
}
