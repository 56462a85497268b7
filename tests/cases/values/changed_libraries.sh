#!/bin/sh
# A library of a kernel or a program changes between launches.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# model VALUE FLAG…
model() {
    value=$1
    shift
    echo "int value = $value;" | ${CC:-cc} -shared -fPIC -x c - -o libmodel.so "$@"
}

# The job needs libmodel.so through another library. Its tasks fail from the number `value` on.
build() {
    echo 'extern int value; int get(void) { return value; }' |
        ${CC:-cc} -shared -fPIC -x c - -o libget.so -L. -lmodel
    ${CC:-cc} -fPIC -I"$srcdir/jobs" -include trireme.h -c -x c - -o job.o <<'END'
int get(void);
static int map(trm_task *task, const trm_record *nothing)
{
    trm_emitf(task, "k", 1, "%d", get());
    return task->index >= get();
}
TRM_JOB(job, .in = {{.map = map, .input = TRM_NONE}});
END
    ${CC:-cc} -shared job.o -o job.so -L. -lget
    export LD_LIBRARY_PATH=".${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
}

# It has no store. reuse_versions.sh has the cases with one.
kernel() { trireme run ./job.so --same-process -n 1 --executors 1 --max-attempts 1 --tasks 2 -o out "$@"; }

case_a_finished_job_names_the_changed_library() {
    for id in sha1 none; do
        model 2 -Wl,--build-id=$id
        build
        exits 0 kernel --overwrite
        never_says changed-library
        touch -d 2001-01-01 libmodel.so
        exits 0 kernel --strict
        model 3 -Wl,--build-id=$id
        exits 3 kernel
        says "libmodel.so' has changed.*--allow changed-library"
        exits 0 kernel --allow changed-library
        prints 'k\t2\nk\t2\n' parts out
    done
    for bytes in 13 0; do
        truncate -s $bytes out/.trireme/kernel-libraries
        exits 3 kernel
        says 'is damaged.*changed-library'
    done
}

case_a_resumed_job_stops_only_if_work_was_saved() {
    model 0
    build
    exits 1 kernel
    model 1
    exits 1 kernel
    never_says changed-library
    model 2
    exits 3 kernel
    exits 3 kernel
    exits 0 kernel --allow changed-library
    prints 'changed-library\n' jq -r '.warnings[].name' out/_SUCCESS
}

# The second of three cases runs the file `act`. Without relocations, the libraries do not crash when they are overwritten.
build_overwritten() {
    for factor in 3 2; do
        echo "int set = 7; __attribute__((constructor)) static void start(void) { set = 1; } int factor(void) { return $factor; }" |
            ${CC:-cc} -shared -fPIC -O2 -nostartfiles -Wl,-Bsymbolic -x c - -o libmodel.so
        cp -p libmodel.so "model$factor"
    done
    export LD_LIBRARY_PATH="$PWD${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    ${CC:-cc} -shared -fPIC -Wl,-z,now -I"$srcdir/jobs" -include trireme.h -include stdlib.h -x c - -o job.so -L. -lmodel <<'END'
extern int set;
int factor(void);
static int map(trm_task *task, const trm_record *line)
{
    if (line->data[0] == 'b' && system("[ ! -e act ] || { mv act acts && sh acts; }"))
        return 1;
    trm_emitf(task, line->data, 1, "%d", set * factor());
    return 0;
}
TRM_JOB(job, .in = {{.map = map, .task_records = 1}});
END
    printf 'a\nb\nc\n' >in
}

# Unwatched, because the watcher would object to the case's own writes.
cases() { trireme run ./job.so in --unwatched -n 1 --executors 1 -o out "$@"; }

case_a_library_that_is_overwritten_with_itself_changes_no_result() {
    for process in '' --same-process; do
        build_overwritten
        echo 'cp -p model2 libmodel.so' >act
        exits 0 cases --overwrite $process
        says "libmodel.so' was written to while it was loaded"
        prints 'a\t2\nb\t2\nc\t2\n' parts out
    done
}

case_a_library_that_is_overwritten_with_another_is_never_mixed_in() {
    for act in 'cp model3 libmodel.so' 'dd if=model3 of=libmodel.so conv=notrunc status=none'; do
        rm -rf out
        build_overwritten
        echo "$act" >act
        exits 3 cases
        says "libmodel.so' has changed"
        cp model2 libmodel.so
        exits 0 cases
        prints 'a\t2\nb\t2\nc\t2\n' parts out
    done
}

# compile_in_place BODY: a kernel for the files of build_overwritten. `act()` runs that file in the second case.
compile_in_place() {
    ${CC:-cc} -shared -fPIC -I"$srcdir/jobs" -include trireme.h -include stdlib.h -include dlfcn.h -x c - -o job.so <<END
#define act() (line->data[0] == 'b' && system("[ ! -e act ] || { mv act acts && sh acts; }"))
static int map(trm_task *task, const trm_record *line)
{
    $1
    return 0;
}
TRM_JOB(job, .in = {{.map = map, .task_records = 1}});
END
}

case_a_library_that_a_task_has_opened_is_guarded_too() {
    for process in '' --same-process; do
        build_overwritten
        compile_in_place 'int *set = dlsym(dlopen("libmodel.so", RTLD_NOW), "set"); act(); trm_emitf(task, line->data, 1, "%d", *set);'
        echo 'cp -p model2 libmodel.so' >act
        exits 0 cases --overwrite $process
        says "libmodel.so' was written to while it was loaded"
        prints 'a\t1\nb\t1\nc\t1\n' parts out
    done
}

case_overwritten_code_saves_no_state() {
    build_overwritten
    compile_in_place 'const int *saved = trm_saved(task, NULL), *set = dlsym(dlopen("libmodel.so", RTLD_NOW), "set");
    act();
    int state = saved ? *saved : *set;
    trm_save(task, &state, sizeof state);
    trm_emitf(task, line->data, 1, "%d", state);'
    echo 'cp -p model2 libmodel.so' >act
    exits 0 cases
    says "libmodel.so' was written to while it was loaded"
    prints 'a\t1\nb\t1\nc\t1\n' parts out
}

case_a_kernel_that_is_overwritten_is_taken_from_its_copy() {
    build_overwritten
    sed 's/%d/%c/' job.so >second.so
    echo 'dd if=second.so of=job.so conv=notrunc status=none' >act
    exits 0 cases
    says "job.so' was written to while it was loaded"
    prints 'a\t2\nb\t2\nc\t2\n' parts out
}

# other_build LIBRARY: copies it here, with another build ID.
other_build() {
    objcopy -O binary -j .note.gnu.build-id "$1" note
    [ -s note ] || skip_case "$1 has no build ID"
    printf other | dd of=note bs=1 seek=16 conv=notrunc status=none
    objcopy --update-section .note.gnu.build-id=note "$1" "${1##*/}"
}

case_a_program_counts_its_libraries_but_not_those_of_trireme() {
    [ "$sanitized" = 0 ] || skip_case 'programs would need the sanitizer too'
    model 2
    build
    LD_LIBRARY_PATH=$LD_LIBRARY_PATH:$builddir/.libs
    ${CC:-cc} job.o -o job -L"$builddir/.libs" -ltrireme -L. -lget
    exits 0 ./job -n 2 --tasks 2 -o out
    for library in $(ldd job | awk '/libtrireme|libz[.]/ { print $3 }'); do other_build "$library"; done
    exits 0 ./job --tasks 2 -o out --strict
    model 3
    exits 3 ./job --tasks 2 -o out
    says "libmodel.so' has changed.*--adopt"
}

run_cases
