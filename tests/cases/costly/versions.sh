#!/bin/sh
# One result has one version of its libraries, of the files that its parameters name, and of its inputs.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# library VALUE [BUILD_ID [DIRECTORY]]
library() {
    echo "int value = $1;" |
        ${CC:-cc} -shared -fPIC -x c - -o "${3:-.}/libvalue.so" "-Wl,--build-id=${2:-sha1}"
}

# Each record of `in` is a task, which runs the script `hook` with its number. The hook's status 1 fails the task,
# and 2 ends its executor. Then the task emits the library's value.
build() {
    [ -e libvalue.so ] || library 1
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -x c - -o job.so -L. -lvalue <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <trireme.h>
#include <unistd.h>
extern int value;
TRM_PARAM(const char *, model, "default-model", "a file");
TRM_PARAM(const char *, journal, "", "a file");
TRM_PARAM(uint64_t, steps, 1, "a number");
static int map(trm_task *task, const trm_record *line)
{
    char command[64];
    snprintf(command, sizeof command, "sh hook %d", (int)task->index);
    int status = WEXITSTATUS(system(command));
    if (status == 2)
        _exit(9);
    trm_emitf(task, "", 0, "%d", value);
    return status;
}
TRM_JOB(job, .key = "", .in = {{.map = map}});
END
    export LD_LIBRARY_PATH=".${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    seq 4 >in
    : >hook
}

job() { trireme run ./job.so in --task-records 1 -n 1 --executors 1 --speculate off -o out "$@"; }
hook() { printf '%s\n' "$@" >hook; }
carries() { prints "$1" jq -r '.warnings[]?.name' out/_SUCCESS; }

# ---- Libraries ----

# In the third task, new/libvalue.so takes the library's place. COMMAND follows.
replace_library() { hook "if [ \$1 = 2 ] && [ -e new/libvalue.so ]; then mv new/libvalue.so .; $1; fi"; }

case_a_new_executor_that_loads_a_rebuilt_library_warns() {
    mkdir new
    for id in sha1 none; do
        library 1 $id
        library 2 $id new
        build
        replace_library 'exit 2'
        exits 0 job --overwrite
        says "libvalue.so' has changed.*changed-library"
        prints '1\n1\n2\n2\n' parts out
        carries 'changed-library\n'
        library 1 $id new
        exits 3 job --overwrite --strict
        rm -r out
    done
}

case_a_library_that_is_the_same_or_is_not_loaded_gets_no_warning() {
    mkdir new
    for id in sha1 none; do
        library 1 $id
        library 1 $id new
        build
        replace_library 'exit 2'
        exits 0 job --overwrite --strict
        library 2 $id new
        replace_library :
        exits 0 job --overwrite --strict
        prints '1\n1\n1\n1\n' parts out
    done
}

# The first task to begin waits until the other rank has begun one.
case_a_rank_with_another_library_warns() {
    mkdir 0 1
    build
    hook 'touch "began-$(basename "${LD_LIBRARY_PATH%%:*}")"' \
        'until [ -e began-0 ] && [ -e began-1 ]; do sleep 0.05; done'
    for id in sha1 none; do
        for value in 1 2; do
            rm -rf out began-*
            library 1 $id 0
            library $value $id 1
            # shellcheck disable=SC2016
            exits 0 "$mpirun" --oversubscribe -n 2 sh -c 'LD_LIBRARY_PATH=$OMPI_COMM_WORLD_RANK:$LD_LIBRARY_PATH \
                exec trireme run ./job.so in --task-records 1 --executors 1 --speculate off -o out'
            if [ $value = 1 ]; then carries ''; else carries 'changed-library\n'; fi
        done
    done
}

run_cases
