#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/help.h"

#include "cli/args/farm_options.h"
#include "cli/args/options.h"
#include "cli/args/queue_options.h"
#include "cli/args/sbatch_options.h"
#include "cli/args/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Each line is a paragraph, except that "name TAB text" is an item, a line that begins with a TAB is printed
 * verbatim, and a line that ends with a colon is a section heading. '@' expands to the command's options. */
static const struct {
    const char *command, *text;
} helps[] = {
    {"", "Trireme runs batch jobs on clusters. Map and reduce functions, called kernels, are written in "
         "C, or are programs in any language. The work is divided among the ranks of an MPI job. A job "
         "survives the death of any rank, and the same command resumes one that was interrupted.\n"
         "\n"
         "It also runs a command for each value of a list (a farm), queues of commands, and Python functions "
         "(`import trireme`).\n"},
    {"run",
     "Usage: trireme run [OPTION]... JOB [INPUT]... -o DIR\n"
     "\n"
     "Runs a job, and writes its result to DIR. JOB is the name of an installed kernel (`trireme jobs` "
     "lists them) or the path of a shared object, which has a '/' in it.\n"
     "\n"
     "A job with one rank on this host needs no mpirun. Otherwise the command starts mpirun, or srun or PALS "
     "where there is none. It may also be started by mpirun: "
     "`mpirun -n 4 trireme run ...`.\n"
     "\n"
     "An INPUT is a file, a directory (every file below it), a pattern, - for standard input, or @FILE with "
     "one name per line. Some jobs have named inputs: NAME=INPUT. Files in gzip, zstd, xz and bzip2 are "
     "unpacked. Directories and patterns leave out the output directory, unfinished files "
     "(.new, .tmp, .part) and names that begin with '.' or '_'. Inputs must not change while the job runs.\n"
     "\n"
     "When a job fails or is interrupted, its finished tasks are kept. Run the same command to resume it.\n"
     "\n"
     "Sizes take K, M, G or T, which are powers of 1024. Times take ms, s, m, h or d, as in 1h30m; a bare "
     "number means seconds.\n"
     "@\n"
     "\n"
     "Exit status:\n"
     "0\tThe result is complete.\n"
     "1\tThe job failed: a task failed in its last attempt. The same command runs only the unfinished "
     "tasks.\n"
     "2\tThe command line is wrong.\n"
     "3\tAn input, the output, the state or the kernel is bad, or an input changed while the job ran. "
     "Repeating the command will not help.\n"
     "4\tThe job was interrupted. The same command resumes it.\n"
     "5\tA disk, mpirun, MPI or a host failed. When it works again, the same command resumes the job.\n"
     "\n"
     "Your own mpirun exits with the same status, unless it has a recovery option.\n"
     "\n"
     "Environment:\n"
     "TMPDIR\tThe default for --scratch.\n"
     "TRIREME_KERNEL_DIR\tLook for kernels here instead of in the installation.\n"
     "TRIREME_HOST\tThe name of this host, if the system's is not unique.\n"
     "\n"
     "Files:\n"
     "DIR/part-00000 ...\tThe result: a file for each partition that is not empty, sorted by key. Without "
     "a reduce, a file for each map task.\n"
     "DIR/_SUCCESS\tWritten last: the parts with their sizes and checksums, and the counters, in JSON.\n"
     "DIR/.trireme\tThe state of the job, from which the same command resumes it.\n"
     "\n"
     "Examples:\n"
     "\tmpirun trireme run ./dock.so ligands -o scores\n"
     "\ttrireme run wordcount 'data/*' -o out\n"
     "\ttrireme run --map './tokens.py' --reduce sum data -o out\n"},
    {"each",
     "Usage: trireme each [OPTION]... COMMAND [::: VALUE... | :::: FILE...]...\n"
     "\n"
     "Runs COMMAND for each VALUE, or for each line of standard input, as GNU parallel does. Several "
     "lists give every "
     "combination; :::+ and ::::+ pair a list with the one before. Without -o the output goes to "
     "standard output, in order.\n"
     "\n"
     "With -o DIR the results are kept: the same `trireme each`, also with other values, runs only "
     "the commands that have "
     "not succeeded. Options may also follow a COMMAND that is one quoted argument.\n"
     "@\n"
     "\n"
     "Placeholders in COMMAND:\n"
     "{}\tThe value. If there is no placeholder, the value is the last argument.\n"
     "{.}\tThe value without its extension.\n"
     "{/}\tThe value without its directory.\n"
     "{/.}\tThe value without its directory and extension.\n"
     "{//}\tIts directory.\n"
     "{#}\tThe number of the command, from 1.\n"
     "{%}\tIts slot: a number that no other running command on its host has.\n"
     "{1}\tThe first list or column; also {2}, {-1}, {1.}, {1/} and so on.\n"
     "\n"
     "Exit status:\n"
     "1\tSome commands failed. Other statuses are the same as for `trireme run`.\n"
     "\n"
     "Files:\n"
     "DIR/part-00000\tWhat the commands printed, in the order of the values unless you give --partitions.\n"
     "DIR/stderr\tWhat they printed to standard error.\n"
     "DIR/log\tA line per command: host, time, exit status.\n"
     "DIR/failed\tThe values whose command failed.\n"
     "\n"
     "Examples:\n"
     "\ttrireme each './sim --seed {}' -o results <seeds.txt\n"
     "\ttrireme each 'convert {} {.}.png' -o log ::: *.jpg\n"
     "\ttrireme each --gpus 1 -o sweep ./train --rate {1} --depth {2} ::: 0.1 0.01 ::: 4 8\n"},
    {"submit",
     "Usage: trireme submit [OPTION]... COMMAND [::: VALUE... | :::: FILE...]...\n"
     "\n"
     "Adds COMMAND to a queue, which it creates if necessary, and prints the submission's ID. `trireme "
     "serve` runs it, in this directory and with these variables, which the queue stores.\n"
     "\n"
     "With a list, or a placeholder and values on standard input, there is a command for each value, as with "
     "`trireme each`.\n"
     "@\n"
     "\n"
     "Examples:\n"
     "\tid=$(trireme submit ./prepare genome.fa)\n"
     "\tseq 1000 | trireme submit --after $id --cores 4 ./sim --seed {}\n"},
    {"serve", "Usage: trireme serve [OPTION]...\n"
              "\n"
              "Runs a queue's commands on all cores of this host, or of the batch job. Any number of "
              "allocations may serve one queue.\n"
              "@\n"
              "\n"
              "Exit status:\n"
              "0\tThere is nothing to run here. Commands may have failed: see `trireme wait`.\n"
              "1\tThe waiting commands need more time than this allocation has.\n"
              "4\tIt was stopped, or work remains at the time limit.\n"},
    {"queue", "Usage: trireme queue [OPTION]... [ID]...\n"
              "\n"
              "Shows a queue's current submissions, or those named, why they wait, and the allocations that "
              "serve it.\n"
              "@\n"},
    {"wait", "Usage: trireme wait [OPTION]... [ID]...\n"
             "\n"
             "Waits until these submissions have ended, or without an ID until all have.\n"
             "@\n"
             "\n"
             "Exit status:\n"
             "1\tOne of them has failed or was cancelled.\n"},
    {"cancel", "Usage: trireme cancel [OPTION]... ID...\n"
               "\n"
               "Cancels these submissions, and those that come --after them. Running commands get SIGTERM, "
               "and five seconds later SIGKILL. Finished ones keep their output.\n"
               "@\n"},
    {"repair",
     "Usage: trireme repair [OPTION]... [ID]...\n"
     "\n"
     "Submits again the commands of these submissions that have not succeeded, and all submissions "
     "that were cancelled because of them. Without an ID, it repairs every failure. It prints the "
     "new IDs, and the old ones then stand for those.\n"
     "@\n"
     "\n"
     "Exit status:\n"
     "1\tA submission could not be repeated, or one with --after-any has not waited for a repeat.\n"},
    {"clean",
     "Usage: trireme clean [OPTION]... [ID]...\n"
     "       trireme clean OUT\n"
     "\n"
     "Removes these ended submissions with their output, or without an ID all that have succeeded. "
     "The queue may be in use.\n"
     "\n"
     "With the output of a job that is not running, frees the stored results that its last launch had no "
     "use for: those of other records, and of earlier versions.\n"
     "@\n"},
    {"sbatch",
     "Usage: trireme sbatch [OPTION]... JOB [INPUT]... -o DIR\n"
     "       trireme sbatch [OPTION]... each -o DIR ARGUMENT...\n"
     "       trireme sbatch [OPTION]... serve [OPTION]...\n"
     "\n"
     "Prints a batch script in which Slurm runs `trireme run`, `each` or `serve` with the same "
     "arguments. The job stops "
     "before its time limit, Slurm queues the script again, and the job resumes, until it is done. "
     "scancel ends it. If a host fails, the job goes on with the others.\n"
     "\n"
     "All other options are those of `trireme run`. Everything after the word each belongs to "
     "`trireme each`. The options of `trireme serve`, such as --queue and --idle, follow the word serve. "
     "-n also sets the number of Slurm tasks; without it, Trireme chooses the ranks per host.\n"
     "@\n"
     "\n"
     "Examples:\n"
     "\ttrireme sbatch -N 4 -t 4:00:00 wordcount data -o out --submit\n"
     "\ttrireme sbatch -N 4 wordcount data -o out | sbatch --qos=long\n"
     "\ttrireme sbatch -N 2 --gpus-per-node 4 each --gpus 1 -o out ./train {} :::: seeds\n"
     "\ttrireme sbatch -N 2 -t 1:00:00 serve --queue study --idle 5m --submit\n"},
    {"describe",
     "Usage: trireme describe [OPTION]... INPUT...\n"
     "\n"
     "Shows how a job reads these files: their format, rows, columns, types, axes and units. For text it "
     "also shows the encoding, the dialect and the options that a job needs. An INPUT is a file, a "
     "directory, a pattern or @LIST. Files that are alike are shown once.\n"
     "\n"
     "It reads only metadata, coordinates and the start of text, and needs no mpirun.\n"
     "\n"
     "Options:\n"
     "--json\tPrint the description as JSON.\n"
     "--header\tTreat the first record of text as column names [guessed].\n"
     "--encoding NAME\tConvert text from this encoding, such as windows-1252.\n"
     "--skip-lines N\tSkip the first N lines of text [guessed].\n"
     "--separator C\tThe character between fields [detected].\n"
     "--file-format SUFFIX=MODULE\tRead the files whose names end with SUFFIX through a module of your own.\n"
     "\n"
     "Exit status:\n"
     "0\tAll files are described.\n"
     "3\tAn input is missing, or some file cannot be read.\n"
     "\n"
     "Examples:\n"
     "\ttrireme describe 'tas_*.nc' sales.csv\n"},
    {"new", "Usage: trireme new [--cases] [--language c|c++] NAME\n"
            "\n"
            "Makes the directory NAME with a kernel of that name, a Makefile, and an input with its "
            "expected result for `make check`.\n"
            "\n"
            "Options:\n"
            "--cases\tMake a kernel that computes one costly case for each line.\n"
            "--language c|c++\tThe language of the kernel [c].\n"},
    {"test", "Usage: trireme test [OPTION]... JOB [INPUT]...\n"
             "\n"
             "Runs a job in this process, without MPI, and prints the result: for tests, debuggers, "
             "valgrind and sanitizers.\n"
             "\n"
             "It runs the job twice: with several map tasks and early combining, and with one map task "
             "and none. If the results differ, the exit status is 1.\n"
             "@\n"
             "\n"
             "Examples:\n"
             "\thead data | trireme test ./words.so -\n"},
    {"status",
     "Usage: trireme status [--watch | --json] [DIR]\n"
     "       trireme status -c ID[.N] [--json] [DIR]\n"
     "\n"
     "Shows a job's progress, ranks and outcome. DIR is its output or state directory, on any "
     "host. DIR may also be a queue, and defaults to TRIREME_QUEUE.\n"
     "\n"
     "Options:\n"
     "--watch\tKeep showing it, with its speed and the time left, until the job ends.\n"
     "--json\tPrint the status record as JSON.\n"
     "-c, --command ID[.N]\tShow each command of a submission, or its Nth, with its state, attempts, host, "
     "time, CPU time and peak memory. For a farm, give N or `all`. The exit status is then 0 in any state.\n"
     "\n"
     "Exit status:\n"
     "0\tThe job runs, or its result is complete.\n"
     "1\tThe job failed, or a queue's submissions have ended and not all succeeded.\n"
     "3\tThere is no job, its record is damaged, or an input changed while it ran.\n"
     "4\tThe same command resumes the job, or a queue has work that no allocation can run.\n"
     "5\tThe job ran out of disk space or hosts. The same command resumes it.\n"},
    {"explain", "Usage: trireme explain [DIR]\n"
                "\n"
                "Explains why a job failed, is stalled or is slow, and which option or command helps. DIR is "
                "its output or state directory [TRIREME_QUEUE]. For a queue, it explains why submissions "
                "wait, and suggests sizes. `trireme "
                "report` shows the same with pictures.\n"
                "\n"
                "Exit status:\n"
                "0\tThere is a job.\n"
                "3\tThere is no job in DIR.\n"},
    {"report", "Usage: trireme report [-o FILE | --trace FILE] [DIR]\n"
               "\n"
               "Writes a page that shows what a job did, where its time went and what to change. It is "
               "one file for any browser, and needs no network. DIR is the output or state directory of "
               "the job, or a queue [TRIREME_QUEUE].\n"
               "\n"
               "Options:\n"
               "-o, --output FILE\tThe output file [report.html].\n"
               "--trace FILE\tWrite a trace of the tasks instead, for ui.perfetto.dev or chrome://tracing.\n"
               "\n"
               "Exit status:\n"
               "0\tThe file is written.\n"
               "3\tThere is no job in DIR, or the file cannot be written.\n"},
    {"cases",
     "Usage: trireme cases [--failed] [--json] DIR\n"
     "\n"
     "Lists each record of the job in the output DIR, also while it runs: its state, attempts, seconds, host "
     "and line, why it has failed, and where its files are.\n"
     "\n"
     "Options:\n"
     "--failed\tList only the cases that have failed or were skipped.\n"
     "--json\tPrint one JSON object per line.\n"},
    {"logs", "Usage: trireme logs [--task N] DIR\n"
             "       trireme logs -c ID.N [--follow] [--attempt K] [DIR]\n"
             "\n"
             "Prints what the kernels of a job have printed, and why attempts failed. DIR is the output or "
             "state directory of the job. Trireme keeps the last 2.5 KB per task.\n"
             "\n"
             "Options:\n"
             "--task N\tShow only map task N and reduce task N.\n"
             "-c, --command ID.N\tPrint the output of one command of a queue, also while it runs. DIR "
             "defaults to TRIREME_QUEUE. For a farm, give N.\n"
             "-f, --follow\tKeep printing until that command has ended.\n"
             "--attempt K\tPrint the output of its attempt K [the latest].\n"},
    {"jobs", "Usage: trireme jobs [JOB]\n"
             "\n"
             "Lists the installed kernels, or shows one with its inputs and parameters.\n"},
    {"gen", "Usage: trireme gen text --bytes SIZE [OPTION]... -o FILE\n"
            "       trireme gen records (--bytes SIZE | --records N) [OPTION]... -o FILE\n"
            "\n"
            "Generates test input: text with natural word frequencies (Zipf's law), or the 100-byte records "
            "of the sort benchmark.\n"
            "\n"
            "Options:\n"
            "-b, --bytes SIZE\tHow large the file is, such as 64M.\n"
            "-n, --records N\tHow many records.\n"
            "-s, --seed N\tThe random seed; the same seed gives the same file [1].\n"
            "--words N\tHow many different words, up to 4194304 [100000].\n"
            "--skew S\tSkew of the word frequencies, from 0 to 4 [1]. Word number R is drawn in proportion "
            "to 1/R^S.\n"
            "--ascii\tMake printable records in lines, for sort(1).\n"
            "--overwrite\tReplace FILE.\n"
            "-o, --output FILE\tThe file. It appears when it is complete.\n"},
    {"log", "Usage: trireme log [--entries] DIR\n"
            "\n"
            "Checks the logs of a job and prints what is in them, without changing them. DIR is the "
            "output or state directory of the job, or the directory of one log.\n"
            "\n"
            "Options:\n"
            "--entries\tPrint a line for each entry.\n"
            "\n"
            "Exit status:\n"
            "0\tThe log is intact.\n"
            "3\tThe log is damaged, or there is none.\n"},
    {"version", "Usage: trireme version\n"
                "\n"
                "Prints the version of Trireme, and the MPI with which it was built.\n"},
    {"help", "Usage: trireme help [COMMAND]\n"
             "\n"
             "Lists the commands, or prints the same as `trireme COMMAND --help`. Use -h instead of --help "
             "for the common options, one per line. `trireme help warnings` lists the named warnings.\n"},
};

static void print_options(const char *name, bool brief)
{
    trm_option_scope command = TRM_IN_RUN;
    while (strcmp(trm_option_scope_name(command), name) != 0)
        command <<= 1;
    const trm_syntax tables[] = {
        {.options = trm_sbatch_options, .count = command == TRM_IN_SBATCH ? TRM_SBATCH_OPTIONS_COUNT : 0},
        trm_syntax_for(trm_queue_options_syntax(), command),
        trm_syntax_for(trm_farm_options_syntax(), command),
        trm_syntax_for(trm_options_syntax(), command)};
    trm_syntax_print(tables, sizeof tables / sizeof tables[0], brief ? TRM_HELP_COMMON : TRM_HELP_FULL);
}

static void print_line(const char *command, char *line, bool brief)
{
    char *tab = strchr(line, '\t');
    if (line[0] == '@') {
        print_options(command, brief);
    } else if (tab == line) {
        printf("    %s\n", line + 1);
    } else if (tab) {
        *tab = 0;
        trm_help_item(line, tab + 1, brief);
    } else if (line[0] == ' ' || !strncmp(line, "Usage:", 6)) {
        puts(line);
    } else {
        trm_help_wrap("", 0, line);
    }
}

typedef enum part { USAGE = 1, EXAMPLES = 2, OPTIONS = 4, REST = 8 } part;

static void print_parts(const char *command, const char *text, unsigned wanted)
{
    char line[1024];
    bool brief = !(wanted & REST);
    part section = REST;
    for (const char *at = text; *at; at = strchr(at, '\n') + 1) {
        snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
        bool is_heading = line[0] && line[strlen(line) - 1] == ':';
        if (is_heading)
            section = strcmp(line, "Options:") == 0    ? OPTIONS
                      : strcmp(line, "Examples:") == 0 ? EXAMPLES
                                                       : REST;
        part is = at == text || line[0] == ' ' ? USAGE : line[0] == '@' ? OPTIONS : section;
        if (brief && is_heading && is & wanted)
            putchar('\n');
        if (is & wanted)
            print_line(command, line, brief);
    }
}

bool trm_help_print(const char *command, bool brief)
{
    const char *text = NULL, *name = command ? command : "";
    for (size_t i = 0; i < sizeof helps / sizeof helps[0]; i++)
        if (strcmp(helps[i].command, name) == 0)
            text = helps[i].text;
    if (text && brief) {
        print_parts(name, text, USAGE | EXAMPLES);
        print_parts(name, text, OPTIONS);
    } else if (text) {
        print_parts(name, text, USAGE | EXAMPLES | OPTIONS | REST);
    }
    return text != NULL;
}
