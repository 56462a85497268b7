/* `trireme clean`: removes ended submissions, and says how many it has removed and kept. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "jobs/model/options/params.h"
#include "jobs/queue/upkeep/queue_clean.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <inttypes.h>
#include <stdio.h>

static void report(const trm_queue_cleaned *cleaned, const trm_queue_table *table)
{
    printf("removed %" PRIu64 " submission%s; %zu unfinished and %zu unsuccessful remain\n",
           cleaned->submissions, cleaned->submissions == 1 ? "" : "s", table->submissions.count,
           table->failures.count);
    if (cleaned->lacks_holes)
        trm_info("this file system cannot free part of a file, so some output stays until its allocation has "
                 "ended and all of that one's submissions are removed");
}

static trm_status clean(const trm_queue_arguments *given, trm_queue *queue, trm_err *err)
{
    trm_queue_cleaned cleaned;
    trm_queue_clean options = {.ids = given->ids.at,
                               .count = given->ids.count,
                               .takes_failures = given->all,
                               .wall_ms = trm_clock_wall_ms()};
    if (given->all && options.count)
        return trm_err_set(err, TRM_EUSAGE, "give either the IDs to remove, or --all");
    /* A bare number would be seconds, where `find -mtime` has taught people days. */
    const char *age = given->older_than;
    if (age && (!age[strspn(age, "0123456789.")] || !trm_parse_duration_ms(age, &options.older_than_ms)))
        return trm_err_set(err, TRM_EUSAGE,
                           "--older-than '%.40s': write a time with its unit, such as 12h or 30d", age);
    trm_status status = trm_queue_arguments_open_for_upkeep(given, queue, err);
    if (status == TRM_OK)
        status = trm_queue_clean_run(&options, queue, &cleaned, err);
    if (status == TRM_OK)
        report(&cleaned, &queue->table);
    return status;
}

int trm_clean_command(int argc, char **argv)
{
    trm_queue_arguments given = {0};
    trm_queue queue = {0};
    trm_err err = {0};
    trm_status status = trm_queue_arguments_read(&given, TRM_IN_CLEAN, argc, argv, &err);
    if (status == TRM_OK)
        status = clean(&given, &queue, &err);
    trm_queue_close(&queue);
    return trm_queue_arguments_end(&given, status, TRM_EXIT_DONE, &err);
}
