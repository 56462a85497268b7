/* What the jobs on tables share; copy it and its two headers with them. */
#ifndef TRM_KERNELS_FIELDS_H
#define TRM_KERNELS_FIELDS_H

#include "field_values.h"

#include <strings.h>
#include <trireme_private.h>

TRM_PARAM(const char *, separator, "",
          "field separator; a space matches any run of blanks; default: tab, or detected with --records csv");

/* Gives the separator to the job's sources. Use it as `configure`, or call it from there. */
static const char *set_separator(trm_job *job)
{
    bool tab = strcmp(separator, "\\t") == 0; /* a literal backslash and t */
    for (trm_source *in = job->in; in->map || in->map_batch; in++)
        in->separator = tab ? "\t" : separator;
    return tab || strlen(separator) <= 1 ? NULL : "the separator must be one character";
}

/* Header function for an output of unchanged rows. */
static inline const char *same_header(trm_task *task)
{
    return trm_columns(task, 0)->line;
}

/* Fails unless a parameter names exactly one field of the source. */
static inline int expect_one_field(trm_task *task, unsigned source, const char *parameter)
{
    const trm_parsed *columns = trm_columns(task, source);
    if (columns->count > 1 && columns->field[1].continues)
        trm_refuse_input(task, "-p %s takes one field, not a range: give one number or name", parameter);
    return columns->count == 1
               ? 0
               : trm_fail(task, "-p %s takes one field: a number, or with --header a name", parameter);
}

/* Returns the header's field of that name, if need be in another case or between spaces; or NULL. */
static inline const trm_field *find_named(const trm_parsed *header, trm_field name)
{
    const trm_field *found = NULL;
    for (size_t i = 0; name.len && i < header->width; i++) {
        trm_field own = header->all[i];
        if (is_same_text(&own, &name))
            return &header->all[i];
        for (; own.len && *own.data == ' '; own.len--)
            own.data++;
        while (own.len && own.data[own.len - 1] == ' ')
            own.len--;
        if (!found && own.len == name.len && strncasecmp(own.data, name.data, name.len) == 0)
            found = &header->all[i];
    }
    return found;
}

#endif
