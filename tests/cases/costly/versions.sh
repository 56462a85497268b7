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
    # shellcheck disable=SC2016
    echo 'until touch now && [ -n "$(find now -newer "$1")" ]; do sleep 0.01; done' >outlast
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
case_a_state_that_was_saved_with_another_library_warns() {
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
    exits 0 trireme run ./job.so --tasks 1 -n 1 --executors 1 -o out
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

# ---- Inputs ----

# stop_at TASK [OPTION]…: the job fails from that task on, and keeps the earlier ones. `ran` lists the tasks that succeed.
stop_at() {
    hook "[ \$1 -lt $1 ] && echo \$1 >>ran"
    shift
    exits 1 job --max-attempts 1 "$@"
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
        exits 0 job --strict
        holds ran '0\n1\n2\n3\n'
        rewrite in
        exits 0 job --strict
        says 'done already'
    done
}

case_an_edit_is_refused_until_it_is_undone() {
    build
    long_records 100000
    stop_at 2
    edit in y
    exits 3 job
    says "in' has changed"
    edit in x
    exits 0 job --strict
    holds ran '0\n1\n2\n3\n'
}

case_an_input_that_was_edited_and_extended_has_not_merely_grown() {
    build
    long_records 100000
    stop_at 2
    edit in y
    echo more >>in
    exits 3 job
    says "in' has changed"
    edit in x
    exits 0 job
    says 'have grown, but.*grown-input'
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
    exits 0 job
    says 'may also have been edited.*grown-input'
}

# ---- Files that parameters name ----

# Files are dated by ticks of a clock, within which a change may seem to be the job's own.
after_the_job() { sh outlast out/.trireme/status.json; }

case_kept_work_with_other_bytes_of_a_parameters_file_warns() {
    build
    head -c 100000 /dev/zero >m
    stop_at 2 -p model=m
    after_the_job
    edit m y
    exits 3 job -p model=m --strict
    says "/m', which -p model names, has changed.*changed-file"
    exits 3 job -p model=m --strict
    exits 0 job -p model=m
    holds ran '0\n1\n2\n3\n'
    carries 'changed-file\n'
    exits 0 job -p model=m --strict --overwrite
    carries ''
}

case_a_finished_job_warns_of_the_file_of_a_default() {
    build
    echo 1 >old
    echo 2 >new
    ln -s old default-model
    exits 0 job
    after_the_job
    ln -sf new default-model
    exits 3 job --strict
    exits 0 job
    says 'default-model.*changed-file'
    says 'done already'
    ln -sf old default-model
    exits 0 job --strict
    echo more >>old
    exits 3 job --strict
}

case_a_file_that_cannot_have_changed_the_result_gets_no_warning() {
    build
    echo 1 | tee m >./7
    stop_at 0 -p model=m -p steps=7
    after_the_job
    echo 2 >m # no work is kept
    stop_at 2 -p model=m -p steps=7 --strict
    after_the_job
    rewrite m
    echo 2 >./7 # a number names no file
    hook 'touch m'
    exits 0 job -p model=m -p steps=7 --strict
    carries ''
    after_the_job
    echo 3 >m
    exits 3 job -p model=m -p steps=7 --strict
    rm m
    exits 0 job -p model=m -p steps=7 --strict
}

case_a_file_that_the_job_writes_gets_no_warning() {
    build
    # shellcheck disable=SC2016
    for write in 'echo $1 >>log' 'echo $1 >log' 'echo $1 >new && mv new log'; do
        for before in 'rm -f log' 'echo old >log'; do
            rm -rf out
            eval "$before"
            hook "[ \$1 -lt 2 ] && $write"
            exits 1 job -p journal=log --max-attempts 1
            after_the_job
            echo 'of the batch script' >>log
            hook "$write"
            exits 0 job -p journal=log --strict
            carries ''
            after_the_job
            echo 'of another job' >>log
            exits 0 job -p journal=log --strict
        done
    done
}

case_a_write_that_no_executor_sees_is_known_by_its_time() {
    build
    echo old >log
    # shellcheck disable=SC2016
    hook '[ $1 != 3 ] || { echo crashed >log; sh outlast log; exit 2; }'
    exits 1 job -p journal=log --max-attempts 1
    hook false
    exits 1 job -p journal=log --max-attempts 1 --strict
    after_the_job
    echo 'of the batch script' >>log
    hook :
    exits 0 job -p journal=log --strict
}

case_the_last_lines_of_a_killed_launch_get_no_warning() {
    build
    echo old | tee m >log
    stop_at 2 -p journal=log -p model=m
    sed -i 's/"failed"/"running"/' out/.trireme/status.json
    after_the_job
    echo last >>log
    echo new >m
    exits 3 job -p journal=log -p model=m --strict
    echo old >m
    exits 0 job -p journal=log -p model=m --strict
}

# Advice takes a task that lasts longer than a tick of the file's clock.
case_a_file_that_is_rewritten_during_the_launch_gets_advice() {
    build
    echo 1 >m
    # shellcheck disable=SC2016
    hook '[ $1 != 1 ] || echo 22 >m' 'sleep 0.05'
    exits 0 job -p model=m --strict
    says "/m', which -p model names, was rewritten.*rewritten-file"
    carries 'rewritten-file\n'
}

case_a_rewrite_that_no_second_task_has_seen_gets_advice_at_the_next_launch() {
    build
    for edit in 'echo 2 >m' 'echo 2 >new && mv new m'; do
        rm -rf out
        echo 1 >m
        hook "[ \$1 = 0 ] || { [ \$1 != 3 ] || { touch began; sh outlast began; $edit; sh outlast m; exit 1; }; }"
        exits 1 job -p model=m --max-attempts 1
        hook :
        exits 0 job -p model=m --strict
        carries 'rewritten-file\n'
    done
}

case_a_log_of_a_task_that_only_saves_and_of_configure_gets_no_warning() {
    compile_kernel saver <<'END'
#include <unistd.h>
TRM_PARAM(const char *, journal, "", "");
TRM_PARAM(const char *, banner, "", "");
static int map(trm_task *task, const trm_record *none)
{
    if (trm_saved(task, NULL))
        return 0;
    system("echo step >>log");
    trm_save(task, "", 1);
    _exit(1);
}
static const char *configure(trm_job *job) { return system("echo loaded >>banner") ? "no banner" : NULL; }
TRM_JOB(saver, .in = {{.input = TRM_NONE, .map = map}}, .configure = configure);
END
    build
    echo old | tee log >banner
    set -- trireme run ./saver.so --tasks 1 -p journal=log -p banner=banner --max-attempts 1 --strict -o out
    exits 1 "$@"
    after_the_job
    echo 'after the last status' >>log
    exits 0 "$@"
    never_says warning
}

case_a_swap_file_does_not_end_the_comparison_of_a_directory() {
    build
    mkdir tables
    echo 1 >tables/a
    hook 'sh outlast tables; touch tables/.a.swp'
    exits 0 job -p model=tables
    after_the_job
    echo 2 >tables/a
    exits 3 job -p model=tables --strict
}

case_a_directory_stands_for_its_files() {
    build
    mkdir -p models/a results many
    echo 1 | tee models/a/weights models/.hidden results/old >many/1
    (cd many && seq 2 300 | xargs touch)
    ln -s models link
    # shellcheck disable=SC2016
    hook 'echo $1 >results/$1'
    exits 0 job -p model=link -p journal=results
    after_the_job
    echo 2 | tee models/.hidden models/notes >results/old
    exits 0 job -p model=link -p journal=results --strict
    echo 2 >models/a/weights
    exits 3 job -p model=link -p journal=results --strict
    says 'link/a/weights.*changed-file'
    hook :
    exits 0 job -p model=many -p journal=. --overwrite
    after_the_job
    echo 2 | tee many/1 >hook
    exits 0 job -p model=many -p journal=. --strict
}

case_a_huge_file_is_only_sampled() {
    build
    truncate -s 500G m
    stop_at 2 -p model=m
    after_the_job
    touch m
    stop_at 3 -p model=m --strict
    says 'too large to compare'
    after_the_job
    printf y | dd of=m conv=notrunc status=none
    exits 3 job -p model=m --strict
}

case_damaged_versions_of_parameters_are_named() {
    build
    echo 1 >m
    exits 0 job -p model=m
    truncate -s 20 out/.trireme/trireme.versions/parameters
    exits 0 job -p model=m
    says 'parameters. is damaged.*changed-file'
}

run_cases
