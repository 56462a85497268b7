/* See present_version.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/present_version.h"

#include "runtime/base/diag.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/parameter_search.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define STRINGS_BYTES_MAX ((size_t)TRM_PARAMS_MAX * (TRM_PARAM_NAME_BYTES + PATH_BYTES))

/* ---- The kernel and its options ---- */

static bool leaves_maps_alone(const char *line)
{
    static const char *const options[] = {"--reuse=", "--partitions=", "--tasks="};
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        if (strncmp(line, options[i], strlen(options[i])) == 0)
            return true;
    return false;
}

static void copy_settings(char out[TRM_SETTINGS_BYTES], const char *settings)
{
    size_t used = 0;
    for (size_t len; settings && *settings; settings += len) {
        len = strcspn(settings, "\n");
        len += settings[len] != 0;
        if (leaves_maps_alone(settings) || used + len >= TRM_SETTINGS_BYTES)
            continue;
        memcpy(out + used, settings, len);
        used += len;
    }
    out[used] = 0;
}

/* Elsewhere a rule can only change which records a task has, and so its key. */
static bool reads_fields(const trm_spec *spec, const trm_metadata *metadata)
{
    for (uint32_t i = 0; i < metadata->sources_count; i++)
        if (metadata->source[i].cut.is_table)
            return true;
    return spec->where;
}

static void add_kernel(trm_reuse_note *note, const trm_spec *spec, const trm_submission *submission)
{
    trm_version_part kernel = {.kind = TRM_VERSION_KERNEL, .value = submission->identity.kernel_crc};
    trm_version_part options = {.kind = TRM_VERSION_OPTIONS, .shown = "a parameter or an option for reading"};
    snprintf(kernel.shown, sizeof kernel.shown, "%s", spec->own_program ? "the program" : "the kernel");
    options.value = submission->metadata.params_hash + ((uint64_t)(spec->rules & spec->rules_given) << 32);
    TRM_PUSH(&note->code.parts, kernel);
    TRM_PUSH(&note->code.parts, options);
    if (reads_fields(spec, &submission->metadata))
        TRM_PUSH(&note->code.parts,
                 (trm_version_part){.kind = TRM_VERSION_OPTIONS, .name = TRM_VERSION_RULES_NAME});
    note->code.rows_crc = submission->metadata.rows_crc;
    copy_settings(note->code.settings, spec->settings);
}

static trm_status add_libraries(trm_reuse_note *note, trm_fs *fs, const char *run_store, trm_err *err)
{
    trm_library *libraries;
    size_t count;
    trm_status status = trm_library_list_read_loaded(&libraries, &count, fs, run_store, err);
    for (size_t i = 0; i < count; i++) {
        trm_version_part part = trm_version_part_of_library(&libraries[i]);
        TRM_PUSH(&note->code.parts, part);
    }
    free(libraries);
    return status;
}

/* ---- Side inputs ---- */

static trm_status add_side(trm_reuse_note *note, const trm_submission *submission, uint32_t side,
                           trm_err *err)
{
    const trm_plan *plan = &submission->plan;
    uint32_t source = plan->sources_count + side;
    trm_version_part part = {.kind = TRM_VERSION_SIDE};
    trm_hash hash = {0};
    for (uint32_t i = trm_plan_first_file(plan, source); i < plan->source[source].files_end; i++) {
        const char *path = plan->files[i].path;
        struct stat about;
        uint32_t version = 0;
        int number = trm_shared_stat(path, true, &about);
        if (!number)
            number = trm_file_version(&version, path, &about, TRM_VERSION_CONTENT_BYTES_MAX);
        if (number)
            return trm_err_errno(err, TRM_EINPUT, number, "input '%s' cannot be read", path);
        hash = trm_hash_number(trm_hash_number(hash, version), plan->files[i].bytes);
        hash = trm_hash_text(hash, strrchr(path, '/')); /* a kernel may label its results with the name */
    }
    part.value = hash.low;
    snprintf(part.name, sizeof part.name, "%s", submission->metadata.side[side]);
    snprintf(part.shown, sizeof part.shown, "the side input '%s'", submission->metadata.side[side]);
    TRM_PUSH(&note->code.parts, part);
    return TRM_OK;
}

/* ---- Files that parameters name ---- */

static trm_status read_strings(trm_reuse_note *note, trm_fs *fs, const char *run_store, trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_fs_path(path, "%s/" TRM_STRING_PARAMETERS_NAME, run_store);
    trm_status status = trm_fs_read_whole(fs, path, STRINGS_BYTES_MAX, &bytes, &len, err);
    if (status == TRM_OK)
        trm_put_bytes(&note->strings, bytes, len);
    free(bytes);
    return status == TRM_ELOST ? TRM_OK : status;
}

static void add_file(trm_reuse_note *note, const trm_reuse_dir *dir, const trm_parameter_file *file,
                     const char *path)
{
    trm_version_part part = {.kind = TRM_VERSION_DIRECTORY}; /* its members are parts of their own */
    if (!file->is_directory) {
        bool is_sampled = !file->content_crc && file->stamp.bytes > TRM_FILE_SAMPLE_BYTES;
        const uint64_t facts[] = {file->stamp.bytes, file->stamp.sample_crc,
                                  is_sampled ? file->stamp.mtime_ns : file->content_crc};
        part.kind = TRM_VERSION_FILE;
        part.value = trm_hash_more((trm_hash){0}, facts, sizeof facts).low;
        part.bytes = file->stamp.bytes;
    }
    snprintf(part.name, sizeof part.name, "%s%s", file->parameter, file->member);
    snprintf(part.shown, sizeof part.shown, "'%.150s%.100s' of -p %s", path, file->member, file->parameter);
    if (trm_reuse_is_written(dir, part.name) && !file->is_directory)
        trm_info("the job writes %s, so --reuse does not compare it", part.shown);
    TRM_PUSH(&note->code.parts, part);
}

/* All launches with one store must agree, although they have other outputs, and the first finds none. */
static void search(trm_reuse_note *note, const char *name, const char *path, const trm_reuse_dir *dir,
                   const trm_spec *spec, uint64_t *budget_bytes)
{
    char store[PATH_BYTES], above[PATH_BYTES] = ".";
    trm_spec places = {.state_dir = store, .output_dir = above};
    snprintf(store, sizeof store, "%s", dir->path);
    if (spec->reuse.output && strcmp(path, spec->reuse.output) == 0)
        return;
    if (spec->reuse.output) {
        snprintf(above, sizeof above, "%s", spec->reuse.output);
        places.output_dir = dirname(above);
    }
    trm_parameter_search(&note->files, name, path, &places, dir->fs, budget_bytes);
}

/* A file that is missing is watched too, because the job may make it. */
static void add_other(trm_reuse_note *note, const char *name, const char *path)
{
    struct stat about;
    bool exists = trm_shared_stat(path, true, &about) == 0;
    if (exists && S_ISDIR(about.st_mode))
        trm_info("--reuse will not notice a change in '%s' of -p %s, which is a place to work in or has too "
                 "many files",
                 path, name);
    if (exists || note->files.count == TRM_PARAMETER_FILES_MAX)
        return;
    trm_parameter_file *file = &note->files.at[note->files.count++];
    *file = (trm_parameter_file){0};
    snprintf(file->parameter, sizeof file->parameter, "%s", name);
}

static void add_files(trm_reuse_note *note, const trm_reuse_dir *dir, const trm_spec *spec)
{
    uint64_t budget_bytes = TRM_VERSION_CONTENT_BYTES_MAX;
    const char *strings = (const char *)note->strings.data, *name, *path;
    for (size_t at = 0; trm_string_parameters_next(strings, note->strings.len, &at, &name, &path);) {
        uint32_t first = note->files.count;
        if (trm_reuse_is_written(dir, name)) {
            trm_info("the job writes '%s' of -p %s, so --reuse does not compare it", path, name);
            continue;
        }
        search(note, name, path, dir, spec, &budget_bytes);
        for (uint32_t i = first; i < note->files.count; i++)
            add_file(note, dir, &note->files.at[i], path);
        if (note->files.count == first)
            add_other(note, name, path);
    }
}

trm_status trm_present_version_describe(trm_reuse_note *note, const trm_reuse_dir *dir, const trm_spec *spec,
                                        const trm_submission *submission, trm_err *err)
{
    if (!submission->run_store[0])
        return trm_err_set(
            err, TRM_EIO,
            "--reuse cannot find the kernel's libraries, because the first rank has no executors");
    add_kernel(note, spec, submission);
    trm_status status = add_libraries(note, dir->fs, submission->run_store, err);
    for (uint32_t i = 0; i < submission->metadata.sides_count && status == TRM_OK; i++)
        status = add_side(note, submission, i, err);
    if (status == TRM_OK)
        status = read_strings(note, dir->fs, submission->run_store, err);
    if (status != TRM_OK)
        return status;
    if (trm_writer_ok(&note->strings))
        add_files(note, dir, spec);
    if (!trm_writer_ok(&note->strings) || note->code.parts.failed)
        return trm_err_set(err, TRM_ENOMEM, "no memory to describe the job for --reuse");
    return TRM_OK;
}
