#!/bin/sh
# OpenBLAS and OpenMP, linked to a kernel and to a standalone program.
# shellcheck disable=SC3045 # dash and bash have these options of ulimit
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
unset OMP_NUM_THREADS OPENBLAS_NUM_THREADS OMP_PROC_BIND OMP_PLACES

# build FLAG…: makes job.so and the program `job`. Standard input defines map, which runs once per task.
build() {
    [ "$sanitized" = 0 ] || skip_case 'programs would need the sanitizer too'
    { cat && echo 'TRM_JOB(job, .in = {{.map = map, .input = TRM_NONE}});'; } >job.c
    ${CC:-cc} -w -D_GNU_SOURCE -fPIC -I"$srcdir/jobs" -include stdlib.h -include trireme.h -c job.c "$@"
    ${CC:-cc} -shared job.o -o job.so "$@"
    ${CC:-cc} job.o -o job -L"$builddir/.libs" -Wl,-rpath,"$builddir/.libs" -ltrireme "$@"
}

needs() { echo 'int main(void) {}' | ${CC:-cc} -x c - -o probe "$1" 2>/dev/null || skip_case "no $1"; }

needs_two_cores() {
    exits 0 trireme run -n 1 --report-bindings wordcount "$srcdir/LICENSE" -o -
    grep -q 'executor 1: core' "$work/err" || skip_case 'needs two cores of its own'
}

# The job prints a cell of a product, and its threads.
build_with_blas() {
    needs -lopenblas
    build -lopenblas "$@" <<'END'
int openblas_get_num_threads(void);
void cblas_dgemm(int, int, int, int, int, int, double, double *, int, double *, int, double, double *, int);
static int map(trm_task *task, const trm_record *nothing)
{
    enum { N = 300, ROWS = 101, PLAIN = 111 };
    static double a[N * N] = {3}, c[N * N];
#ifdef FILLS
    while (malloc(16 << 20))
        continue;
#endif
    cblas_dgemm(ROWS, PLAIN, PLAIN, N, N, N, 1, a, N, a, N, 0, c, N);
    trm_emitf(task, "k", 1, "%g %d", c[0], openblas_get_num_threads());
    return 0;
}
END
}

# The job prints its threads, and whether they are bound.
build_with_openmp() {
    needs -fopenmp
    needs_two_cores
    build -fopenmp <<'END'
#include <omp.h>
static int map(trm_task *task, const trm_record *nothing)
{
    int threads = 0;
#pragma omp parallel reduction(+ : threads)
    threads++;
    trm_emitf(task, "k", 1, "%d %d", threads, omp_get_proc_bind() != omp_proc_bind_false);
    return 0;
}
END
}

# both_print VALUE OPTION…
both_print() {
    value=$1
    shift
    prints "k\t$value\n" trireme run ./job.so --task-timeout "$JOB_SECONDS" --max-attempts 1 --tasks 1 -o - "$@"
    prints "k\t$value\n" timeout -s KILL "$JOB_SECONDS" ./job --tasks 1 -o - "$@"
}

case_blas_works_in_less_memory_than_it_reserves() {
    build_with_blas
    OMP_NUM_THREADS=1 both_print '9 1' --memory 32M --executors 1
}

case_blas_works_although_the_kernel_has_filled_its_cap() {
    build_with_blas -DFILLS
    OMP_NUM_THREADS=1 both_print '9 1' --memory 32M --executors 1 --memory-overcommit off
}

case_blas_has_the_cores_of_its_executor() {
    build_with_blas
    needs_two_cores
    both_print '9 1'
    exits 0 ./job -n 1 --executors 1 --tasks 1 -o -
    [ "$(cut -d ' ' -f 2 "$work/stdout")" -gt 1 ] || wrong 'one executor with all cores has one thread'
}

case_blas_does_not_hang_silently_under_a_low_ulimit() {
    build_with_blas
    ulimit -d 120000
    OMP_NUM_THREADS=2 timeout -s KILL "$JOB_SECONDS" ./job --tasks 1 -o out 2>"$work/err" &
    while kill -0 $! 2>/dev/null && ! grep -q ulimit "$work/err"; do sleep 0.1; done
    kill $! 2>/dev/null || :
    wait $! || :
    [ ! -e out/_SUCCESS ] || skip_case 'this OpenBLAS reserves less'
    says 'that .ulimit -d. allows|memory limit'
}

case_openmp_has_the_cores_of_its_executor_unless_the_user_chooses() {
    build_with_openmp
    both_print '1 0'
    export OMP_NUM_THREADS=3
    both_print '3 0'
}

case_bound_openmp_leaves_the_job_its_cores() {
    build_with_openmp
    export OMP_PROC_BIND=true
    both_print '1 1' -n 1 --report-bindings
    says 'executor 1: core'
    both_print '1 0' -n 1 --bind none
    exits 0 "$mpirun" -n 1 --bind-to none ./job --tasks 1 --report-bindings -o out
    says 'executor 1: core'
    prints 'k\t1 1\n' cat out/part-*
}

case_a_new_executor_keeps_the_code_that_the_job_began_with() {
    for way in job:sha1 libmodel.so:none libmodel.so:sha1; do
        replaced=${way%:*}
        rm -f job
        echo 'int model(void) { return 2; }' | ${CC:-cc} -shared -fPIC -x c - -o libmodel.so "-Wl,--build-id=${way#*:}"
        echo 'int model(void) { return 3; }' | ${CC:-cc} -shared -fPIC -x c - -o new
        build -L. -lmodel <<'END'
#include <stdio.h>
TRM_PARAM(const char *, replaced, "", "");
int model(void);
static int map(trm_task *task, const trm_record *nothing)
{
    if (rename("new", replaced) == 0 || getenv("TRIREME_EXECUTOR"))
        abort();
    trm_emitf(task, "k", 1, "%d %s", model(), getenv("LD_LIBRARY_PATH"));
    return 0;
}
END
        path=$PWD${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}
        prints "k\t2 $path\n" env LD_LIBRARY_PATH="$path" ./job -n 1 --executors 1 --tasks 1 -p replaced=$replaced -o -
    done
    says 'a library has been replaced'
}

# replaced_while_it_loads EXPRESSION: its constructor evaluates that before it puts the next version in its place.
replaced_while_it_loads() {
    for number in 3 2; do
        [ ! -e libmodel.so ] || mv libmodel.so new
        ${CC:-cc} -shared -fPIC -Wl,--build-id=none -x c - -o libmodel.so <<END
#include <stdio.h>
#include <unistd.h>
int model(void) { return $number; }
__attribute__((constructor)) static void replace(void) { access("scratch", F_OK) || access("new", F_OK) || $1 || rename("new", "libmodel.so"); }
END
    done
    build -L. -lmodel <<'END'
int model(void);
static int map(trm_task *task, const trm_record *nothing)
{
    trm_emitf(task, "k", 1, "%d", model());
    return 0;
}
END
    export LD_LIBRARY_PATH="$PWD${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    exits 0 trireme run ./job.so -n 1 --executors 1 --scratch scratch --unwatched --tasks 1 -o out
    exits 1 test -e new
    prints 'k\t2\n' cat out/part-*
    exits 3 trireme run ./job.so -n 1 --executors 1 --scratch scratch --unwatched --tasks 1 -o out
    says 'libmodel.so.* has changed'
}

case_a_library_that_is_replaced_while_it_loads_is_not_taken_for_its_successor() { replaced_while_it_loads 0; }

case_a_library_that_is_moved_away_while_it_loads_is_known_by_its_content() {
    replaced_while_it_loads 'rename("libmodel.so", "old")'
    cp old libmodel.so
    exits 0 trireme run ./job.so -n 1 --executors 1 --unwatched --tasks 1 -o out
}

case_executors_get_every_pointer_of_the_options() {
    sed -n 's|/\*.*||; /^typedef struct trm_param_arg/,/^} trm_spec;/p' "$srcdir/jobs/model/spec.h" |
        grep -o '\*[a-z_][a-z_0-9]*' | tr -d '*' >pointers
    [ -s pointers ]
    while read -r name; do
        grep -q "[>.]$name\>" "$srcdir/jobs/model/spec_memory.c" || grep -qE "SPEC\((\w+\.)?$name\)" "$srcdir"/cli/args/job_options/*.c ||
            wrong "neither spec_memory.c nor an option's row has $name"
    done <pointers
}

run_cases
