#include "jobs/model/warnings/warning_names.h"

#include <stdio.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

static const struct {
    const char *name;
    trm_warning_class of;
    const char *meaning;
} names[] = {
    {"bad-records", TRM_WARNING_LEFT_OUT, "--skip-bad-records skipped records."},
    {"background-killed", TRM_WARNING_LEFT_OUT,
     "A command left processes in the background, which were killed."},
    {"batch-directives", TRM_WARNING_LEFT_OUT,
     "A submitted script has #SBATCH lines or the like, which have no effect."},
    {"comments", TRM_WARNING_LEFT_OUT, "Comments or empty rows were left out."},
    {"dropped-variable", TRM_WARNING_LEFT_OUT,
     "A submitted command uses a variable that only its allocation has."},
    {"echo-escapes", TRM_WARNING_LEFT_OUT, "The shell's echo may change the backslashes of a value."},
    {"empty-list", TRM_WARNING_LEFT_OUT, "One of several lists is empty, so no command runs."},
    {"escaped-text", TRM_WARNING_LEFT_OUT, "A newline or a tab in a column was written as an escape."},
    {"failed-commands", TRM_WARNING_LEFT_OUT,
     "An input directory is a farm whose commands have not all succeeded."},
    {"lost-empty-text", TRM_WARNING_LEFT_OUT, "Empty texts were written to Parquet as nulls."},
    {"lost-metadata", TRM_WARNING_LEFT_OUT,
     "The result lacks coordinates, units or a calendar of the input."},
    {"missing-values", TRM_WARNING_LEFT_OUT, "Missing values, or their rows, were left out."},
    {"other-arrays", TRM_WARNING_LEFT_OUT, "Only some of a file's arrays were read."},
    {"purged", TRM_WARNING_LEFT_OUT,
     "Old files of a queue are gone, so `wait --print` left out their output."},
    {"repeated-header", TRM_WARNING_LEFT_OUT, "Lines that repeat the header were left out."},
    {"rounded", TRM_WARNING_LEFT_OUT, "Numbers had more digits than a double holds."},
    {"skipped-links", TRM_WARNING_LEFT_OUT, "Symbolic links inside an input directory were skipped."},
    {"skipped-names", TRM_WARNING_LEFT_OUT,
     "Inputs whose names begin with _ or look unfinished were skipped."},
    {"uneven-lists", TRM_WARNING_LEFT_OUT, "Lists that :::+ pairs have different lengths."},
    {"unfinished", TRM_WARNING_LEFT_OUT, "The result of --finished lacks some map tasks."},
    {"unfinished-input", TRM_WARNING_LEFT_OUT,
     "A directory of the inputs held an unfinished job's output, which was skipped."},
    {"unsaved-file", TRM_WARNING_LEFT_OUT,
     "A kept file lacks what was written before its task was interrupted."},
    {"unused-input", TRM_WARNING_LEFT_OUT, "Standard input does not reach a submitted command."},
    {"valid-range", TRM_WARNING_LEFT_OUT, "Values outside an array's valid range were taken as missing."},

    {"axis-direction", TRM_WARNING_GUESS, "An axis ascends in one input, and descends in another."},
    {"binary-as-rows", TRM_WARNING_GUESS, "--map got the rows of a binary file, not its bytes."},
    {"binary-input", TRM_WARNING_GUESS, "A file of a known binary format was read as plain bytes."},
    {"column-name", TRM_WARNING_GUESS, "A number, a letter or a # was taken as a column's name."},
    {"column-types", TRM_WARNING_GUESS, "A column has different types in different files or inputs."},
    {"columns-by-position", TRM_WARNING_GUESS, "Files with different column names were matched by position."},
    {"comment-or-row", TRM_WARNING_GUESS, "A line could be a comment or a row."},
    {"cr-delimiter", TRM_WARNING_GUESS,
     "The delimiter of records has CRLF in an input, so records were joined."},
    {"decimal-mark", TRM_WARNING_GUESS, "A point or a comma in a number could be read in two ways."},
    {"grids-differ", TRM_WARNING_GUESS, "The inputs' coordinates differ, or one input lacks them."},
    {"header-as-data", TRM_WARNING_GUESS, "A line that looks like a header was taken for data."},
    {"join-column", TRM_WARNING_GUESS, "join chose between two columns that could be the key."},
    {"json-as-table", TRM_WARNING_GUESS, "JSON was read as a table."},
    {"key-units", TRM_WARNING_GUESS, "join compared keys that have different units."},
    {"longitudes", TRM_WARNING_GUESS,
     "--where has a longitude such as -10 for a grid from 0 to 360, or the reverse."},
    {"lost-quotes", TRM_WARNING_GUESS, "The shell reads a command of several words without their quotes."},
    {"merged-times", TRM_WARNING_GUESS,
     "Files of different times were combined, because no axis has the time."},
    {"midnight", TRM_WARNING_GUESS,
     "--where took a date for its midnight, although that day has later steps."},
    {"mixed-outputs", TRM_WARNING_GUESS, "Several outputs of one job were read as one input."},
    {"negative-zero", TRM_WARNING_GUESS, "A key is -0, which differs from the key 0."},
    {"no-effect", TRM_WARNING_GUESS, "--where masks none of the values that the job reads from an array."},
    {"no-matches", TRM_WARNING_GUESS, "No key of a join matched, or --where left nothing."},
    {"no-weights", TRM_WARNING_GUESS, "A mean or sum ignores that cells differ in size."},
    {"not-compared", TRM_WARNING_GUESS, "Coordinates or overlaps of the inputs could not be checked."},
    {"not-numbers", TRM_WARNING_GUESS, "Text stood where numbers were expected, or numbers among text."},
    {"null-keys", TRM_WARNING_GUESS, "join matched null or empty keys with each other."},
    {"one-column", TRM_WARNING_GUESS, "A file with separators was read as one column."},
    {"option-meaning", TRM_WARNING_GUESS, "An option may be meant for another program, or in its sense."},
    {"overlap", TRM_WARNING_GUESS, "Inputs overlap, so values may count twice."},
    {"pattern-syntax", TRM_WARNING_GUESS, "A pattern of grep has syntax that POSIX reads in another way."},
    {"placeholder", TRM_WARNING_GUESS, "Braces could be a placeholder or text."},
    {"shell-choice", TRM_WARNING_GUESS, "A command means different things to bash and to /bin/sh."},
    {"short-row", TRM_WARNING_GUESS, "An empty or short row of a table became a command."},
    {"split-quotes", TRM_WARNING_GUESS, "A column in quotes was split at the separator."},
    {"time-stamps", TRM_WARNING_GUESS, "A time step is dated in another period than it belongs to."},
    {"time-units", TRM_WARNING_GUESS, "The sources of a kernel count time in different units or calendars."},
    {"unused-format", TRM_WARNING_GUESS, "--file-format matched no input."},
    {"value-split", TRM_WARNING_GUESS, "An argument after ::: could be one value or several."},
    {"written-numbers", TRM_WARNING_GUESS,
     "group wrote decimal commas, or a fourth decimal, to suit its input."},

    {"changed-file", TRM_WARNING_STALE,
     "A file that a command or a parameter names has changed since work was saved or submitted."},
    {"changed-library", TRM_WARNING_STALE,
     "A library of your kernel or program has changed since work began, or differs between hosts."},
    {"changed-result", TRM_WARNING_STALE,
     "A task that --reuse computed again as a check differs from its stored result."},
    {"changed-variable", TRM_WARNING_STALE,
     "A variable that a command uses has changed since work was saved."},
    {"edited-output", TRM_WARNING_STALE, "A part is not as its job wrote it."},
    {"grown-input", TRM_WARNING_STALE, "A resumed job reads only what its inputs held when it began."},
    {"old-result", TRM_WARNING_STALE, "The stored job has other rules than a new one would have."},
    {"other-shell", TRM_WARNING_STALE, "/bin/sh made saved results of commands that need bash."},

    {"kernel", TRM_WARNING_OTHER, "Your kernel called trm_warning without a name."},
    {"emit-in-reduce", TRM_WARNING_OTHER, "A kernel's setup or cleanup also emitted in the reduce tasks."},
    {"lower-limit", TRM_WARNING_OTHER, "An allocation could not give a command its submitter's ulimit."},
    {"open-file", TRM_WARNING_OTHER, "A kept file was still open when its task ended."},
    {"row-types", TRM_WARNING_OTHER, "A kernel wrote bytes that do not seem to fit their declared row."},
    {"same-column-names", TRM_WARNING_OTHER, "The output has two columns of one name."},
    {"more-warnings", TRM_WARNING_OTHER, "There were too many kinds of warnings to keep them all."},

    {"unrecorded", TRM_WARNING_UNKNOWN_PAST,
     "Release 0.3.0 or earlier worked on the result, so its warnings are not known."},

    {"bare-times", TRM_WARNING_ADVICE, "The output has times as numbers, without their unit."},
    {"leading-zeros", TRM_WARNING_ADVICE, "A column with cells such as 02134 was read as numbers."},
    {"no-cf", TRM_WARNING_ADVICE, "collapse wrote NetCDF with other names or axes than its input has."},
    {"overwrite-resumed", TRM_WARNING_ADVICE,
     "--overwrite went on with an unfinished farm, and kept its results."},
    {"slow-join", TRM_WARNING_ADVICE, "Another way of joining may be faster."},
};

trm_warning_class trm_warning_class_of(const char *name)
{
    for (size_t i = 0; i < COUNT(names); i++)
        if (strcmp(names[i].name, name) == 0)
            return names[i].of;
    return TRM_WARNING_OTHER;
}

void trm_warning_names_print(void)
{
    static const char *const headings[] = {
        [TRM_WARNING_LEFT_OUT] = "Data was left out or changed",
        [TRM_WARNING_GUESS] = "A reading was guessed, or is in doubt",
        [TRM_WARNING_STALE] = "The result may be stale",
        [TRM_WARNING_OTHER] = "Others",
        [TRM_WARNING_UNKNOWN_PAST] = "Mentioned only by --strict",
        [TRM_WARNING_ADVICE] = "Advice, which --strict accepts",
    };
    for (size_t of = 0; of < COUNT(headings); of++) {
        printf("%s%s:\n\n", of ? "\n" : "", headings[of]);
        for (size_t i = 0; i < COUNT(names); i++)
            if (names[i].of == of)
                printf("    %-20s %s\n", names[i].name, names[i].meaning);
    }
}
