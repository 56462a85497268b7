/* See present_version.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/present_version.h"

#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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
    options.value =
        submission->metadata.maps_hash ? submission->metadata.maps_hash : submission->metadata.params_hash;
    options.value += ((uint64_t)(spec->rules & spec->rules_given) << 32);
    TRM_PUSH(&note->code.parts, kernel);
    TRM_PUSH(&note->code.parts, options);
    if (reads_fields(spec, &submission->metadata))
        TRM_PUSH(&note->code.parts,
                 (trm_version_part){.kind = TRM_VERSION_OPTIONS, .name = TRM_VERSION_RULES_NAME});
    if (spec->same_process)
        TRM_PUSH(
            &note->code.parts,
            (trm_version_part){.kind = TRM_VERSION_OPTIONS, .name = "process", .shown = "--same-process"});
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
    if (status == TRM_OK && note->code.parts.failed)
        return trm_err_set(err, TRM_ENOMEM, "no memory to describe the job for its store");
    return status;
}
