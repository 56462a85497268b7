#!/bin/sh
# One result has one version of its libraries and of its inputs.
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

job() { trireme run ./job.so in --task-records 1 -n 1 --executors 1 --speculate off --unwatched=hook -o out "$@"; }
hook() { printf '%s\n' "$@" >hook; }
carries() { prints "$1" jq -r '[.warnings[]?.name] | unique[]' out/_SUCCESS; }

# ---- Libraries ----

# In the third task, new/libvalue.so takes the library's place. COMMAND follows.
replace_library() { hook "if [ \$1 = 2 ] && [ -e new/libvalue.so ]; then mv new/libvalue.so .; $1; fi"; }

case_a_new_executor_that_loads_a_rebuilt_library_stops_the_job() {
    mkdir new
    for id in sha1 none; do
        library 1 $id
        library 2 $id new
        build
        replace_library 'exit 2'
        exits 3 job --same-process
        says "libvalue.so' has changed.*--allow changed-library"
        [ ! -e out/_SUCCESS ] || wrong 'the mixture is published'
        library 1 $id new
        rm -r out
        exits 0 job --same-process --allow changed-library
        prints '2\n2\n1\n1\n' parts out
        carries 'changed-library\n'
        rm -r out
    done
}

# Trireme has loaded it before the kernel.
case_jansson_is_in_the_version_of_a_kernel_that_links_it() {
    pkg-config --exists jansson || skip_case 'pkg-config does not know Jansson'
    cat >job.c <<'END'
#include <trireme.h>
static int map(trm_task *task, const trm_record *line) { return trm_emitf(task, "", 0, "1"), 0; }
TRM_JOB(job, .key = "", .by_content = true, .in = {{.map = map}});
END
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" job.c -o without.so
    # shellcheck disable=SC2046
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" job.c -o with.so -Wl,--no-as-needed $(pkg-config --libs jansson)
    echo 1 >in
    for kernel in with without; do exits 0 trireme run ./$kernel.so in --task-records 1 --reuse $kernel.store -o $kernel; done
    mkdir other
    cp "$(pkg-config --variable=libdir jansson)/libjansson.so.4" other
    export LD_LIBRARY_PATH="$PWD/other${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    objcopy --remove-section=.note.gnu.build-id other/libjansson.so.4
    echo 2 >>in
    exits 0 trireme run ./without.so in --task-records 1 --reuse without.store -o without
    exits 3 trireme run ./with.so in --task-records 1 --reuse with.store -o with
    says "libjansson.so.4' has changed"
}

case_a_kernel_gets_its_own_jansson() {
    echo 'const char *jansson_version_str(void) { return "own"; }' >own.c
    ${CC:-cc} -fPIC -shared -Wl,-soname,libjansson.so.4 own.c -o libjansson.so.4
    cat >job.c <<'END'
#include <trireme.h>
const char *jansson_version_str(void);
static int map(trm_task *task, const trm_record *line) { return trm_emitf(task, "", 0, "%s", jansson_version_str()), 0; }
TRM_JOB(job, .key = "", .in = {{.map = map}});
END
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" job.c -o job.so ./libjansson.so.4 -Wl,-rpath,"$PWD"
    echo 1 >in
    prints 'own\n' trireme run ./job.so in -o -
}

# The three attempts load the versions 1, 2 and 1, and only the second saves.
case_a_state_that_was_saved_with_another_library_is_marked() {
    mkdir 2 1
    library 1
    library 1 sha1 1
    library 2 sha1 2
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -x c - -o job.so -L. -lvalue <<'END'
#include <stdio.h>
#include <trireme.h>
#include <unistd.h>
extern int value;
static int map(trm_task *task, const trm_record *none)
{
    const int *saved = trm_saved(task, NULL);
    if (!saved && value == 2)
        trm_save(task, &value, sizeof value);
    if (!saved)
        _exit(rename(value == 1 ? "2/libvalue.so" : "1/libvalue.so", "libvalue.so"));
    trm_emitf(task, "", 0, "%d %d", *saved, value);
    return 0;
}
TRM_JOB(job, .key = "", .in = {{.input = TRM_NONE, .map = map}});
END
    export LD_LIBRARY_PATH=".${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    exits 0 trireme run ./job.so --tasks 1 -n 1 --executors 1 --same-process --allow changed-library -o out
    prints '2 1\n' parts out
    carries 'changed-library\n'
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
case_a_rank_with_another_library_stops_the_job() {
    mkdir 0 1
    build
    # shellcheck disable=SC2016
    hook 'touch "began-$(basename "${LD_LIBRARY_PATH%%:*}")"' \
        'until [ -e began-0 ] && [ -e began-1 ]; do sleep 0.05; done'
    # shellcheck disable=SC2016
    set -- "$mpirun" --oversubscribe -n 2 sh -c 'LD_LIBRARY_PATH=$OMPI_COMM_WORLD_RANK:$LD_LIBRARY_PATH \
        exec trireme run ./job.so in --task-records 1 --executors 1 --speculate off -o out "$@"' sh
    for id in sha1 none; do
        for value in 1 2; do
            rm -rf out began-*
            library 1 $id 0
            library $value $id 1
            if [ $value = 1 ]; then
                exits 0 "$@"
                carries ''
                continue
            fi
            exits 3 "$@"
            says "libvalue.so' has changed.*--allow changed-library"
            rm -rf out began-*
            exits 0 "$@" --allow changed-library
            carries 'changed-library\n'
        done
    done
}

# ---- Inputs ----

# It has no store, so it can resume only the same input.
unstored_job() { job --same-process "$@"; }

# stop_at TASK [OPTION]…: the job fails from that task on, and keeps the earlier ones. `ran` lists the tasks that succeed.
stop_at() {
    hook "[ \$1 -lt $1 ] && echo \$1 >>ran"
    shift
    exits 1 unstored_job --max-attempts 1 "$@"
    # shellcheck disable=SC2016
    hook 'echo $1 >>ran'
}

# long_records BYTES: four of that size, so that a sample misses most of them.
long_records() { for _ in 1 2 3 4; do head -c "$1" /dev/zero | tr '\0' x && echo; done >in; }
edit() { printf %s "$2" | dd of="$1" bs=1 seek=5000 conv=notrunc status=none; }
rewrite() { cat "$1" >copy && mv copy "$1"; }

case_the_same_bytes_with_a_new_time_resume() {
    build
    for bytes in 1 100000 2000000; do
        rm -rf out ran
        long_records $bytes
        stop_at 1
        touch -d 2001-01-01 in
        stop_at 2 --strict
        rewrite in
        exits 0 unstored_job --strict
        holds ran '0\n1\n2\n3\n'
        rewrite in
        exits 0 unstored_job --strict
        says 'done already'
    done
}

case_an_edit_is_refused_until_it_is_undone() {
    build
    long_records 100000
    stop_at 2
    edit in y
    exits 3 unstored_job
    says "in' has changed"
    edit in x
    exits 0 unstored_job --strict
    holds ran '0\n1\n2\n3\n'
}

case_an_input_that_was_edited_and_extended_has_not_merely_grown() {
    build
    long_records 100000
    stop_at 2
    edit in y
    echo more >>in
    exits 3 unstored_job
    says "in' has changed"
    edit in x
    exits 3 unstored_job
    says 'have grown, but.*grown-input'
    exits 0 unstored_job --allow grown-input
}

case_only_a_small_input_is_read_for_its_checksum() {
    long_records 100000
    exits 0 trireme run grep -p pattern=y in -n 1 -o small
    rewrite in
    exits 0 trireme run grep -p pattern=y in -n 1 -o small
    edit in y
    exits 3 trireme run grep -p pattern=y in -n 1 -o small
    long_records 2000000
    exits 0 trireme run grep -p pattern=y in -n 1 -o large
    rewrite in
    exits 3 trireme run grep -p pattern=y in -n 1 -o large
}

case_growth_without_a_checksum_is_reported_as_a_possible_edit() {
    build
    long_records 100000
    stop_at 2
    truncate -s 20 out/.trireme/trireme.versions/inputs
    echo more >>in
    exits 3 unstored_job
    says 'may also have been edited.*grown-input'
}

run_cases
