#include "jobs/model/warnings/warning_names.h"

#include <stdio.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const struct {
    const char *name, *meaning;
} stops[] = {
    {"changed-file", "A file that a command or a task reads has changed since work was saved or submitted."},
    {"changed-library", "A library of your kernel or program has changed, or differs between hosts."},
    {"changed-result", "A task that was computed again as a check differs from its stored result."},
    {"changed-variable",
     "A variable that a command uses, or its directory, has changed since work was saved."},
    {"grown-input", "The inputs have grown since the job began, so it would not read all."},
    {"old-result", "An earlier release did the saved work in another way."},
    {"edited-output", "A part of a result is missing, or is not as its job wrote it."},
    {"failed-commands", "An input is a farm whose commands have not all succeeded."},
    {"skipped-names", "An input directory has a name that begins with _ or looks unfinished."},
    {"overlap", "Inputs overlap, so values would count twice."},
    {"columns-by-position", "Files have different column names, so only positions could match them."},
    {"header-as-data", "A line that looks like a header would count as data."},
    {"formula", "A spreadsheet would run a cell. With --allow, the cell is written as it is."},
    {"grids-differ", "The inputs' coordinates differ, or one input lacks them."},
    {"key-units", "The keys of a join have different units."},
    {"merged-times", "Steps of different times would be combined, because no axis tells them apart."},
    {"no-weights", "A mean or sum would ignore that cells differ in area."},
    {"short-row", "A row of a list lacks columns, so its command would get empty values."},
    {"uneven-lists", "Lists that :::+ pairs have different lengths."},
    {"background-killed", "A command left processes in the background, which were killed."},
    {"batch-directives", "A submitted script has #SBATCH lines or the like, which have no effect."},
    {"open-file", "A kept file was still open when its task ended."},
    {"unsaved-file", "A kept file lacks what was written before its task was interrupted."},
    {"row-types", "A kernel wrote bytes that do not seem to fit their declared row."},
};

static const char *const choices[] = {"binary-input",  "column-types",   "decimal-mark",     "emit-in-reduce",
                                      "json-as-table", "lost-quotes",    "not-numbers",      "one-column",
                                      "other-arrays",  "option-meaning", "pattern-syntax",   "placeholder",
                                      "split-quotes",  "time-stamps",    "unfinished-input", "unused-format"};

trm_warning_class trm_warning_class_of(const char *name)
{
    for (size_t i = 0; i < COUNT(stops); i++)
        if (strcmp(stops[i].name, name) == 0)
            return TRM_WARNING_STOP;
    for (size_t i = 0; i < COUNT(choices); i++)
        if (strcmp(choices[i], name) == 0)
            return TRM_WARNING_CHOICE;
    return strcmp(name, "note") == 0 ? TRM_WARNING_NOTE : TRM_WARNING_OF_KERNEL;
}

void trm_warning_names_print(void)
{
    printf("These stop a job, unless --allow names them:\n\n");
    for (size_t i = 0; i < COUNT(stops); i++)
        printf("    %-20s %s\n", stops[i].name, stops[i].meaning);
    printf("\nThis stops a job only with --strict, as do the names that your kernel chooses:\n\n");
    printf("    %-20s %s\n", "kernel", "Your kernel called trm_warning without a name.");
}
