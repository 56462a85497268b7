#include "reduction.h"

#include <stdio.h>
#include <string.h>

#define FIELDS_BYTES (AGGREGATES_MAX * NAME_BYTES)

reduction wanted;

static size_t count_names(const char *list)
{
    size_t count = *list != 0;
    for (bool quoted = false; *list; list++) {
        quoted ^= *list == '"';
        count += *list == ',' && !quoted;
    }
    return count;
}

size_t reduction_find(operation op)
{
    size_t i = 0;
    while (i < wanted.aggregates && wanted.operation[i] != op)
        i++;
    return i;
}

size_t reduction_find_weighted(void)
{
    size_t i = 0;
    while (i < wanted.aggregates && !takes_weights(wanted.operation[i]))
        i++;
    return i;
}

static bool take_size(const char *text, size_t len)
{
    static char name[NAME_BYTES];
    const size_t mark = strlen("@size:");
    if (wanted.weighting == BY_SIZE)
        return false;
    wanted.weighting = BY_SIZE;
    if (len >= mark) {
        snprintf(name, sizeof name, "%.*s", (int)(len - mark), text + mark);
        wanted.named_sizes = name;
    }
    return true;
}

/* Appends its variable to `list`. */
static bool take_factor(char *list, size_t room, const char *text, size_t len)
{
    if (!strncmp(text, "@size", strlen("@size")) && strchr(":,", text[strlen("@size")]))
        return take_size(text, len);
    weighting kind = BY_VALUE;
    if (!strncmp(text, "cos(", strlen("cos(")) && text[len - 1] == ')') {
        kind = BY_COSINE;
        text += strlen("cos(");
        len -= strlen("cos()");
    }
    if (!len || wanted.factors == FACTORS_MAX)
        return false;
    if (kind > wanted.weighting)
        wanted.weighting = kind;
    wanted.is_cosine[wanted.factors++] = kind == BY_COSINE;
    size_t used = strlen(list);
    return (size_t)snprintf(list + used, room - used, ",%.*s", (int)len, text) < room - used;
}

static const char *append_weight(char *end, size_t room, const char *weight)
{
    wanted.weighting = UNWEIGHTED;
    wanted.named_sizes = NULL;
    wanted.factors = 0;
    if (!*weight && reduction_find(INTEGRAL) < wanted.aggregates)
        return "-p integral needs weights: add -p weight=@size, or name a variable with -p weight";
    if (*weight && reduction_find_weighted() == wanted.aggregates)
        return "-p weight applies to means, sd and integrals: for a weighted sum use -p integral=";
    while (*weight) {
        size_t len = 0;
        for (bool quoted = false; weight[len] && (quoted || weight[len] != ','); len++)
            quoted ^= weight[len] == '"';
        if (!take_factor(end, room, weight, len))
            return "-p weight takes @size once, and up to 8 variables or cosines of a latitude, as in "
                   "'cos(lat),land'";
        weight += len + strspn(weight + len, ", ");
    }
    return NULL;
}

const char *reduction_configure(const char **fields, const char *const variables[OPERATIONS],
                                const char *weight, const char *format)
{
    static char list[FIELDS_BYTES];
    size_t len = 0;
    wanted.aggregates = 0;
    for (operation op = 0; op < OPERATIONS; op++) {
        size_t count = count_names(variables[op]);
        if (count)
            len += (size_t)snprintf(list + len, sizeof list - len, ",%s", variables[op]);
        if (wanted.aggregates + count > AGGREGATES_MAX || len >= sizeof list)
            return "collapse computes at most 200 aggregates: divide them among several jobs";
        while (count--)
            wanted.operation[wanted.aggregates++] = op;
    }
    if (!wanted.aggregates)
        return "name a variable with -p mean=, sd=, sum=, integral=, min=, max= or count=";
    *fields = list + 1;
    if (!strcmp(format, "table"))
        wanted.format = AS_TABLE;
    else if (!strcmp(format, "netcdf"))
        wanted.format = AS_NETCDF;
    else if (!strcmp(format, "npy"))
        wanted.format = AS_NPY;
    else
        return "-p format takes table, netcdf or npy";
    return append_weight(list + len, sizeof list - len, weight);
}

static void name_aggregates(trm_task *task)
{
    const trm_batch *schema = wanted.schema;
    if (schema->count != wanted.aggregates + wanted.factors)
        trm_refuse_input(task, "collapse takes no ranges: name each variable of input '%s'", schema->path);
    for (size_t i = 0; i < wanted.aggregates; i++) {
        const char *name = schema->column[i].name;
        name += *name == '/';
        if (snprintf(wanted.name[i], NAME_BYTES, "%s_%s", operation_names[wanted.operation[i]], name) >=
            (int)NAME_BYTES)
            trm_refuse_input(task, "the name '%.80s…' in input '%s' is too long: rename it", name,
                             schema->path);
        for (size_t other = 0; other < i; other++)
            if (!strcmp(wanted.name[other], wanted.name[i]))
                trm_refuse_input(task, "%s of input '%s' is asked for twice: name it once", wanted.name[i],
                                 schema->path);
    }
}

static void collapse_axis(trm_task *task, const char *name, size_t len)
{
    const trm_batch *schema = wanted.schema;
    char list[400] = "";
    bool found = false;
    for (size_t a = 0; a < schema->axes; a++) {
        size_t used = strlen(list);
        snprintf(list + used, sizeof list - used, "%s%s", a ? "," : "", schema->axis[a].name);
        if (trm_axis_is_called(&schema->axis[a], name, len))
            found = wanted.is_collapsed[a] = true;
    }
    if (found || !strcmp(name, "none"))
        return;
    if (!strcmp(name, "all")) {
        memset(wanted.is_collapsed, true, sizeof wanted.is_collapsed);
        return;
    }
    if (!schema->axes)
        trm_refuse_input(
            task, "'%s' of input '%s' has no axes: leave out -p over, or for a table use the job group",
            schema->column->name, schema->path);
    trm_refuse_input(task,
                     "'%s' of input '%s' has no axis '%.*s': choose -p over among %s, or -p over=none to "
                     "combine files cell by cell",
                     schema->column->name, schema->path, (int)len, name, list);
}

size_t reduction_axis(const char *name)
{
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (!strcmp(wanted.schema->axis[a].name, name))
            return a;
    return NO_AXIS;
}

static size_t find_grouped_axis(trm_task *task)
{
    const trm_batch *schema = wanted.schema;
    trm_string name = wanted.by.time;
    size_t a = trm_private_axis_of_periods(task);
    if (a != NO_AXIS)
        return a;
    trm_refuse_input(task,
                     "'%s' of input '%s' has no axis '%.*s' with coordinates: give -p by an axis of time "
                     "that `trireme describe` shows, or use the job group",
                     schema->column->name, schema->path, (int)name.len, name.data);
}

static size_t find_record_axis(void)
{
    if (wanted.format != AS_NETCDF)
        return NO_AXIS;
    if (wanted.by.parts)
        return wanted.grouped;
    for (size_t a = 0; wanted.has_frame && a < wanted.schema->axes; a++)
        if (trm_is_time(wanted.schema->axis[a].name, wanted.schema->axis[a].units))
            return a;
    return NO_AXIS;
}

static void choose_kept_axes(trm_task *task)
{
    wanted.kept = 0;
    wanted.grouped = NO_AXIS;
    if (wanted.by.parts) {
        wanted.grouped = wanted.kept_axis[wanted.kept++] = find_grouped_axis(task);
        wanted.is_collapsed[wanted.grouped] = true;
        periods_begin();
    }
    wanted.record_axis = find_record_axis();
    if (wanted.record_axis != NO_AXIS && !wanted.is_collapsed[wanted.record_axis])
        wanted.kept_axis[wanted.kept++] = wanted.record_axis;
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (!wanted.is_collapsed[a] && a != wanted.record_axis)
            wanted.kept_axis[wanted.kept++] = a;
}

void reduction_begin(trm_task *task, const char *over)
{
    const trm_batch *schema = wanted.schema = trm_schema(task, 0);
    if (!schema)
        trm_refuse_input(
            task, "collapse reads NetCDF, HDF5 and .npy files, but its input is text: use the job group");
    name_aggregates(task);
    for (size_t a = 0; a < schema->axes; a++) {
        wanted.is_collapsed[a] = false;
        wanted.joins[a] = a == 0 || trm_is_time(schema->axis[a].name, schema->axis[a].units);
    }
    while (*over) {
        over += *over == '/';
        size_t len = strcspn(over, ",");
        collapse_axis(task, over, len);
        over += len + strspn(over + len, ", ");
    }
    choose_kept_axes(task);
}
