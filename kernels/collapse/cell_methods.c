#include "cell_methods.h"

#include "axis_edges.h"

#include <stdio.h>
#include <string.h>

#define EARLIER_BYTES 4096u

const char *cell_methods_cycle(void)
{
    const bool *has = wanted.by.has;
    if (has[TRM_DATE_HOUR] && wanted.by.parts == 1)
        return "days";
    if (!has[TRM_DATE_YEAR] && !has[TRM_DATE_HOUR] && (has[TRM_DATE_MONTH] || has[TRM_DATE_SEASON]))
        return "years";
    return NULL;
}

/* An axis that is gone can only go by a standard name (section 7.3.4). Returns NULL if it has none. */
static const char *name_of(size_t a)
{
    static const char *const names[] = {
        [LATITUDE] = "latitude", [LONGITUDE] = "longitude", [TIME] = "time", [OTHER_AXIS] = NULL};
    const trm_axis *axis = &wanted.schema->axis[a];
    const char *standard = trm_attribute(axis->attributes, "standard_name");
    if (wanted.has_frame || a == wanted.grouped)
        return trm_base_name(axis->name);
    return standard ? standard : names[kind_of_axis(axis)];
}

bool cell_methods_conform(void)
{
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (wanted.is_collapsed[a] && !name_of(a))
            return false;
    return true;
}

static void drop_cycles(char *text)
{
    static const char *const phrases[] = {" within years", " over years", " within days", " over days"};
    for (size_t i = 0; i < sizeof phrases / sizeof *phrases; i++)
        for (char *at; (at = strstr(text, phrases[i]));)
            memmove(at, at + strlen(phrases[i]), strlen(at) - strlen(phrases[i]) + 1);
}

static char *put_axis(char *end, size_t a)
{
    const char *name = name_of(a);
    if (!name)
        name = trm_base_name(wanted.schema->axis[a].name);
    return end + sprintf(end, " %.*s:", (int)NAME_BYTES, name);
}

const char *cell_methods_of(operation op, const char *earlier, bool keeps_climatology)
{
    static const char *const methods[OPERATIONS] = {
        "mean", "sum", "minimum", "maximum", "sum", "standard_deviation", "sum"};
    static char text[EARLIER_BYTES + (TRM_AXES_MAX + 2) * (NAME_BYTES + 2)];
    const char *cycle = op == SD ? NULL : cell_methods_cycle(); /* an sd is not one of sds */
    snprintf(text, EARLIER_BYTES, "%s", earlier ? earlier : "");
    if (!keeps_climatology)
        drop_cycles(text);
    char *begin = text + strlen(text), *end = begin;
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (wanted.is_collapsed[a] && !(cycle && a == wanted.grouped))
            end = put_axis(end, a);
    if (end > begin)
        end += sprintf(end, " %s", methods[op]);
    if (cycle) {
        end = put_axis(end, wanted.grouped);
        end += sprintf(end, " %s within %s", methods[op], cycle);
        sprintf(put_axis(end, wanted.grouped), " %s over %s", methods[op], cycle);
    }
    return text + (*text == ' ');
}
