# shellcheck shell=sh disable=SC2154
# What the cases of the watcher share. Sourced after cases.sh.

# kernel BODY [FIELDS] [SOURCE]: k.so, whose map has `task` and `line`, and notes its calls where no watcher looks.
kernel() {
    compile_kernel k <<END
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>
static const char *slurp(const char *name)
{
    static char text[256];
    FILE *file = fopen(name, "r");
    if (!file)
        return "none";
    if (fscanf(file, "%255s", text) != 1)
        text[0] = 0;
    fclose(file);
    return text;
}
static void spill(const char *name, const char *mode, const char *text)
{
    FILE *file = fopen(name, mode);
    fprintf(file, "%s\n", text);
    fclose(file);
}
#define say(...) trm_emitf(task, line->data, line->len, __VA_ARGS__)
${3:-}
static int map(trm_task *task, const trm_record *line)
{
    spill("$work/calls", "a", line->data);
    $1
    return 0;
}
TRM_JOB(k, ${2:-.in = {{.map = map, .task_records = 1\}\}});
END
}
# shellcheck disable=SC2034
cases_of='.in = {{.map = map, .task_records = 1}}'

three_files() {
    printf 'a\nb\nc\n' >in
    echo 1 >a
    echo 2 >b
    echo 3 >c
}

job() { : >"$work/calls" && trireme run ./k.so in -n 1 --executors 2 -o out "$@"; }
commands() { : >"$work/calls" && trireme run in --task-records 1 -n 1 --executors 2 -o out "$@"; }
computed() { [ "$(sort "$work/calls" | xargs)" = "$1" ] || wrong "computed '$(xargs <"$work/calls")', not '$1'"; }
result_is() { [ "$(cat out/part-* | sort | xargs)" = "$1" ] || wrong "the result is '$(cat out/part-* | xargs)', not '$1'"; }
is_unpublished() { [ ! -e out/_SUCCESS ] || wrong 'the result is published'; }
