/* Names in the output and state directories. */
#include "jobs/model/names.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PART_DIGITS_MIN 5

static trm_status name_format(char *out, size_t out_bytes, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static trm_status name_format(char *out, size_t out_bytes, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int len = vsnprintf(out, out_bytes, format, args);
    va_end(args);
    return len >= 0 && (size_t)len < out_bytes ? TRM_OK : TRM_ELIMIT;
}

trm_status trm_part_name(const char *output_dir, uint32_t part, uint32_t parts, trm_pack pack, char *out,
                         size_t out_bytes)
{
    static const char *const endings[] = {"", ".gz", ".zst", ".xz", ".bz2", ".parquet"};
    int digits = PART_DIGITS_MIN;
    for (uint32_t more = (parts - 1) / 100000; parts && more; more /= 10)
        digits++;
    return name_format(out, out_bytes, "%s/part-%0*u%s", output_dir, digits, part, endings[pack]);
}

bool trm_is_part_name(const char *name, uint64_t *number)
{
    size_t digits = strncmp(name, "part-", 5) == 0 ? strspn(name + 5, "0123456789") : 0;
    if (digits < PART_DIGITS_MIN || (name[5 + digits] && name[5 + digits] != '.'))
        return false;
    if (number)
        *number = strtoull(name + 5, NULL, 10);
    return true;
}

trm_status trm_single_name(const char *file, char *out, size_t out_bytes)
{
    const char *name = strrchr(file, '/') + 1;
    return name_format(out, out_bytes, "%.*s.%s" TRM_STATE_DIR_NAME, (int)(name - file), file, name);
}

trm_status trm_part_attempt_name(const char *output_dir, uint32_t output, uint32_t task, uint64_t epoch,
                                 uint32_t attempt, char *out, size_t out_bytes)
{
    return name_format(out, out_bytes,
                       "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME "/part-%05u.o%u.e%llu.a%u", output_dir,
                       task, output, (unsigned long long)epoch, attempt);
}

bool trm_part_attempt_parse(const char *name, uint32_t *task, uint32_t *attempt)
{
    const char *last = strrchr(name, '.');
    if (strncmp(name, "part-", strlen("part-")) != 0 || !last || last[1] != 'a')
        return false;
    *task = (uint32_t)strtoul(name + strlen("part-"), NULL, 10);
    *attempt = (uint32_t)strtoul(last + 2, NULL, 10);
    return true;
}

bool trm_is_crash_name(const char *name)
{
    size_t len = sizeof TRM_CRASH_NAME - 1;
    const char *pid = strncmp(name, TRM_CRASH_NAME, len) == 0 ? strrchr(name + len, '-') : NULL;
    return pid && pid[1] && !pid[1 + strspn(pid + 1, "0123456789")];
}
