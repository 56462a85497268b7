/* See signatures.h. */
#include "config.h"

#include "jobs/plan/signatures.h"

#include "jobs/plan/input_file.h"
#include "jobs/plan/text_encoding.h"
#include "runtime/os/file_calls.h"

#include <errno.h>
#include <strings.h>

#define HEAD_BYTES 4096u
#define WORD_BYTES 4u
#define FITS_BLOCK_BYTES 2880u
#define USER_BLOCK_BYTES_MIN 512u /* HDF5 may begin here, or at any larger power of two */

#define MAGIC(text) text, sizeof(text) - 1
#define HDF5_MAGIC "\x89HDF\r\n\x1a\n"
#define BUILD_NETCDF                                                                                         \
    "install the NetCDF library (libnetcdf-dev, or your site's module) and build trireme again"
#define BUILD_PARQUET                                                                                        \
    "install libparquet 25 or later (conda, Spack, or your site's Arrow module) and configure with "         \
    "--with-parquet=PREFIX"

static const trm_signature signatures[] = {
    {"HDF5 or NetCDF-4", MAGIC(HDF5_MAGIC), ".h5 .hdf5 .he5 .nc4 ", "hdf5",
     "install the HDF5 library (libhdf5-dev, or your site's module) and build trireme again"},
    {"NetCDF", MAGIC("CDF\1"), ".nc ", "netcdf", BUILD_NETCDF},
    {"NetCDF", MAGIC("CDF\2"), "", "netcdf", BUILD_NETCDF},
    {"NetCDF", MAGIC("CDF\5"), "", "netcdf", BUILD_NETCDF},
    {"Parquet", MAGIC("PAR1"), ".parquet ", "parquet", BUILD_PARQUET},
    {"a NumPy array", MAGIC("\x93NUMPY"), ".npy ", "npy", "install trireme again"},
    {"encrypted Parquet", MAGIC("PARE"), "", NULL, "write it without encryption"},
    {"Arrow IPC (Feather)", MAGIC("ARROW1\0\0"), "", NULL, "convert it to Parquet"},
    {"Avro", MAGIC("Obj\1"), "", NULL, "convert it to Parquet"},
    {"ORC", MAGIC("ORC"), "", NULL, "convert it to Parquet"},
    {"SQLite", MAGIC("SQLite format 3\0"), "", NULL, "export its table as CSV"},
    {"HDF4", MAGIC("\x0e\3\x13\1"), "", NULL, "convert it with h4toh5"},
    {"GRIB", MAGIC("GRIB"), "", NULL, "convert it with cdo -f nc copy"},
    {"FITS", MAGIC("SIMPLE  =                    T"), "", NULL, "convert it to HDF5 or .npy"},
    {"MATLAB 5", MAGIC("MATLAB 5.0 MAT-file"), "", NULL, "save it with -v7.3"},
    {"ROOT", MAGIC("root\0\0"), "", NULL, "convert it to Parquet"},
    {"BAM", MAGIC("BAM\1"), ".bam ", NULL, "build the manual's module for --file-format"},
    {"BCF", MAGIC("BCF\2"), ".bcf ", NULL, "convert it with bcftools view"},
    {"CRAM", MAGIC("CRAM"), "", NULL, "convert it with samtools view"},
};
static const trm_signature *const hdf5 = &signatures[0];
static const trm_signature *const signatures_end = signatures + sizeof signatures / sizeof signatures[0];

/* Zero bytes and the separators of Hive and ASCII do not count: they may delimit the fields of a text. */
static bool has_control_bytes(const uint8_t *head, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        bool is_control = (head[i] > 3 && head[i] < '\a') || (head[i] > '\r' && head[i] < '\x1a');
        if (is_control || (i && !head[i] && !head[i - 1]))
            return true;
    }
    return false;
}

/* A word such as PAR1 may also begin a text. So may the header of FITS, but only with line breaks. */
static bool is_text(const trm_signature *self, const uint8_t *head, size_t len)
{
    if (*head & 0x80 || has_control_bytes(head, len < HEAD_BYTES ? len : HEAD_BYTES))
        return false;
    return self->magic_len <= WORD_BYTES ||
           memchr(head, '\n', len < FITS_BLOCK_BYTES ? len : FITS_BLOCK_BYTES);
}

const trm_signature *trm_signature_find(const void *head, size_t len)
{
    for (const trm_signature *at = signatures; at < signatures_end; at++) {
        if (len < at->magic_len || memcmp(head, at->magic, at->magic_len) != 0)
            continue;
        if (!is_text(at, head, len))
            return at;
    }
    return NULL;
}

static bool ends_with(const char *path, size_t len, const char *suffix, size_t suffix_len)
{
    return len >= suffix_len && strncasecmp(path + len - suffix_len, suffix, suffix_len) == 0;
}

const trm_signature *trm_signature_of_name(const char *path, size_t len)
{
    for (const trm_signature *at = signatures; at < signatures_end; at++)
        for (const char *suffix = at->suffixes; *suffix; suffix += strcspn(suffix, " ") + 1)
            if (ends_with(path, len, suffix, strcspn(suffix, " ")))
                return at;
    return NULL;
}

bool trm_own_format_applies(const trm_own_format *own, const char *path)
{
    return ends_with(path, strlen(path), own->suffix, strlen(own->suffix));
}

static bool has_user_block(const trm_plan_file *file, int fd)
{
    char magic[sizeof HDF5_MAGIC - 1];
    for (uint64_t at = USER_BLOCK_BYTES_MIN; at < file->bytes; at *= 2)
        if (trm_shared_read(fd, magic, sizeof magic, at) == sizeof magic &&
            memcmp(magic, HDF5_MAGIC, sizeof magic) == 0)
            return true;
    return false;
}

/* Whether the file ends within or just after the signature, whose last byte may be a version. */
static bool is_stump(const trm_signature *self, const uint8_t *head, size_t len)
{
    return len <= sizeof HDF5_MAGIC &&
           !memcmp(head, self->magic, len < self->magic_len ? len : self->magic_len - 1);
}

/* For a file that begins with no signature. */
static trm_recognised recognise_otherwise(const trm_plan_file *file, int fd, const uint8_t *head, size_t len)
{
    const trm_signature *named = trm_signature_of_name(file->path, strlen(file->path));
    if (trm_compression_of(head, len)) /* under another name, its reader looks inside */
        return (trm_recognised){.signature = named, .condition = TRM_CONDITION_COMPRESSED};
    bool is_binary = has_control_bytes(head, len);
    if ((named || is_binary) && !trm_text_is_tar(head, len) && has_user_block(file, fd))
        return (trm_recognised){.signature = hdf5};
    if (named && (is_binary || is_stump(named, head, len) || is_stump(hdf5, head, len)))
        return (trm_recognised){.signature = named, .condition = TRM_CONDITION_DAMAGED};
    return (trm_recognised){0};
}

trm_status trm_signature_recognise(trm_recognised *out, const trm_spec *spec, const trm_plan_file *file,
                                   int fd, trm_err *err)
{
    for (unsigned i = 0; i < spec->own_formats_count; i++) {
        const trm_own_format *own = &spec->own_formats[i];
        if (trm_own_format_applies(own, file->path)) {
            *out = (trm_recognised){.own = own};
            return TRM_OK;
        }
    }
    uint8_t head[HEAD_BYTES];
    TRM_FILE_CALL("read", file->path);
    ssize_t got = trm_shared_read(fd, head, file->bytes < sizeof head ? file->bytes : sizeof head, 0);
    if (got < 0)
        return trm_err_errno(err, TRM_EINPUT, errno, "input '%s' cannot be read", file->path);
    *out = (trm_recognised){.signature = trm_signature_find(head, (size_t)got)};
    if (!out->signature)
        *out = recognise_otherwise(file, fd, head, (size_t)got);
    return TRM_OK;
}
