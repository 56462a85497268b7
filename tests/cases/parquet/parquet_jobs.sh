#!/bin/sh
# Jobs give the same result for Parquet as for the same table in CSV.
# shellcheck source=tests/cases/parquet/with_parquet.sh
. "${srcdir:-.}/tests/cases/parquet/with_parquet.sh"

# Each row group has its own dictionaries, in another order. Those of id and price overflow.
mkdir "$work/csv" "$work/parquet"
seq 6000 | awk '{ print $1 "|" ($1 % 11 ? "town " $1 * 7 % 23 : "") "|" ($1 % 13 ? $1 % 17 - 3 : "") "|" $1 * 37 % 6007 / 4 }
    $1 % 2500 == 0 { print "--" }' >"$work/sales"
write_parquet "$work/parquet/sales" page_bytes=3000 dictionary_bytes=2000 id:i64 town:text items:i32 price:f64 <"$work/sales"
{ echo id,town,items,price && sed '/^--/d; y/|/,/' "$work/sales"; } >"$work/csv/sales"
seq 20 | sed 's/.*/town &|land &/' | write_parquet "$work/parquet/towns" town:text land:text
{ echo town,land && seq 20 | sed 's/.*/town &,land &/'; } >"$work/csv/towns"

# same FILTER ARGUMENT…
same() {
    filter=$1
    shift
    (cd "$work/csv" && exits 0 trireme run --records csv --header "$@" -o -)
    $filter <"$work/stdout" >expected
    [ -s expected ]
    (cd "$work/parquet" && exits 0 trireme run "$@" -o -)
    $filter <"$work/stdout" | diff expected - >difference || wrong "$*: $(head -n 8 difference)"
}

case_describe() {
    exits 0 trireme describe --json "$work/parquet/sales"
    grep -q '"format":"Parquet","rows":6000,.*"name":"town","type":"text".*"name":"price","type":"double"' "$work/stdout"
}

case_group() {
    same sort group -p by=town -p sum=items -p min=price -p max=id -p mean=price sales
    same sort group -p by=items,town -p max=town sales --split-size 20K
    same sort group -p by=id -p sum=price sales
}

case_sort() {
    same cat sort -p key=4n sales --partitions 3
    same cat sort -p key=town sales
}

case_join() { same sort join left=sales right=towns -p left-field=town -p right-field=town -p left-outer; }

case_distinct() {
    same sort distinct -p field=town -p lines sales
    same sort distinct -p field=items,town -p lines sales
    same sort distinct -p lines --allow overlap towns towns
}

case_top() { same cat top -p field=price -p n=7 sales; }

case_grep_and_wordcount() {
    same cat grep -p 'pattern=town 2,-' sales
    same sort wordcount towns
}

# As with a kernel in C++. The system's libstdc++ may be too old for libparquet.
case_a_command_under_mpirun_beside_another_libstdcxx() {
    [ "$sanitized" = 1 ] || export LD_PRELOAD=libstdc++.so.6
    same sort -n 2 --map "awk -F, 'NR > 1 { print \$2 \"\\t\" \$1 }'" --reduce sum sales
}

case_one_executor_reads_parquet_and_hdf5() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer cannot follow a module that gets its own C library'
    grep -q 'HAVE_HDF5 1' "$builddir/config.h" && command -v ncgen >/dev/null || skip_case 'it needs HDF5 and ncgen'
    echo 'netcdf a { dimensions: x = 3; variables: int n(x); data: n = 5, 6, 7; }' | ncgen -k nc4 -o a.nc
    echo 2 | write_parquet a.parquet x:i64
    prints 'x,n\n2,7\n' trireme run --executors 1 join left=a.parquet right=a.nc -o -
    prints 'x,n\n2,7\n' trireme run --executors 1 join left=a.nc right=a.parquet -o -
    export LD_PRELOAD=libstdc++.so.6
    prints 'x,n\n2,7\n' trireme run --executors 1 join left=a.parquet right=a.nc -o -
    never_says 'run again'
}

case_malloc_knows_of_the_threads_of_a_module_with_its_own_c_library() {
    echo '#include <sys/single_threaded.h>' | ${CC:-cc} -E - >/dev/null 2>&1 || skip_case 'it needs glibc 2.32'
    compile_kernel locks <<'END'
#include <glob.h>
#include <sys/single_threaded.h>
static int map(trm_task *task, const trm_record *line)
{
    static glob_t threads;
    glob("/proc/self/task/*", 0, NULL, &threads);
    return threads.gl_pathc > 1 && __libc_single_threaded ? trm_fail(task, "malloc takes no locks") : 0;
}
TRM_JOB(locks, .in = {{.map = map}});
END
    echo 2 | write_parquet a.parquet x:i64
    [ "$sanitized" = 1 ] || export LD_PRELOAD=libstdc++.so.6
    exits 0 trireme run ./locks.so a.parquet -o out
}

case_no_executor_has_a_thread_of_arrows_allocator() {
    compile_kernel alone <<'END'
static int map(trm_task *task, const trm_record *line)
{
    return system("! grep -q jemalloc /proc/$PPID/task/*/comm") ? trm_fail(task, "the allocator has a thread") : 0;
}
TRM_JOB(alone, .in = {{.map = map}});
END
    for name in a b c d; do echo 2 | write_parquet $name.parquet x:i64; done
    exits 0 trireme run --executors 2 --max-attempts 1 ./alone.so ./?.parquet -o out
}

case_a_kernel_with_fields() {
    compile_kernel sums <<'END'
static int map(trm_task *task, const trm_record *line)
{
    const trm_field *field = trm_fields(task, line)->field;
    trm_emit_u64(task, field[0].data, field[0].len, trm_field_u64(task, &field[1]));
    return 0;
}
TRM_JOB(sums, .in = {{.map = map, .fields = "town,id", .value = "u", .fold = trm_sum}});
END
    same sort "$PWD/sums.so" sales
}

case_a_row_group_may_be_larger_than_memory_but_not_a_page() {
    long=$(printf '%020000d' 1 | tr 0 x)
    yes "$long" | head -n 5000 | write_parquet a.parquet codec=uncompressed dictionary_bytes=0 t:text
    prints "t,count\n$long,5000\n" trireme run --memory 64M --executors 1 group -p by=t a.parquet -o -
    [ "$sanitized" = 0 ] && [ -n "${TRM_TEST_FULL:-}" ] || return 0
    yes "$long" | head -n 20000 | write_parquet a.parquet page_bytes=999000000 dictionary_bytes=0 t:text
    exits 3 trireme run --memory 64M --executors 1 group -p by=t a.parquet -o -
    says 'a.parquet.*raise --memory'
}

case_durations_must_have_the_same_unit() {
    echo 1000 | write_parquet a.parquet d:i64 duration=1
    echo 1 | write_parquet b.parquet d:i64 duration=0
    prints 'count,sum_d\n2,2000\n' trireme run group -p sum=d --allow overlap a.parquet a.parquet -o -
    exits 3 trireme run group -p sum=d a.parquet b.parquet -o -
    says 'b.parquet.* seconds, not milliseconds'
}

case_types_decide_the_order() {
    printf '9|9|0x015f90\ninf|007|0x0186a0\n|10|0xff\n-1|8|0x00\n1e30|7|0x01\n' | write_parquet a.parquet x:f64 t:text w:wide
    sorted_by() { trireme run sort -p key="$1" a.parquet -o - | cut -d, -f2 | xargs; }
    prints 't 10 8 9 7 007\n' sorted_by x
    prints 't 007 9 7 8 10\n' sorted_by w:r
    prints 't 007 10 7 8 9\n' sorted_by t
    prints 'count,max_w\n5,10\n' trireme run group -p max=w a.parquet -o -
    never_says warning
    exits 3 trireme run group -p min=t a.parquet -o -
    says 'holds text.*as-text'
}

case_booleans_add_up_and_a_null_column_has_no_type() {
    echo '1|' | write_parquet a.parquet b:bool t:null
    printf '0|x\n|y\n' | write_parquet b.parquet b:bool t:text
    prints 'count,sum_b,min_t,max_b,mean_b\n3,1,x,true,0.5\n' \
        trireme run group -p sum=b -p mean=b -p max=b -p min=t a.parquet b.parquet -o -
}

case_a_matrix_numbers_the_rows_of_all_files_and_is_kept_in_a_loop() {
    compile_kernel rows <"$srcdir/tests/cases/arrays/matrix_printer.c"
    compile_kernel digest <"$srcdir/tests/cases/arrays/batch_digest.c"
    cp "$work/parquet/sales" a
    cp a b
    awk -F'|' 'NF > 1 { print n++ "\t" $4 "\t" ($3 == "" ? "nan" : $3) }' "$work/sales" "$work/sales" >expected
    exits 0 trireme run ./rows.so -p fields=price,items --tasks 5 a b -o -
    cmp expected "$work/stdout"
    echo 1 >one
    exits 0 trireme run ./rows.so -p side=b:price,items one b=a b=b -o -
    cmp expected "$work/stdout"
    exits 0 trireme run -n 1 --executors 1 --tasks 1 ./digest.so -p fields=price,items -p asks=lmmlm a b -o -
    awk '!seen[$1, $2]++ { kinds++ } END { print kinds, $3 }' "$work/stdout" >got
    holds got '2 0\n'
}

case_an_old_job_resumes_unless_it_has_trusted_statistics() {
    command -v python3 >/dev/null || skip_case 'python3 is not installed'
    echo '[ $TRIREME_TASK = 0 ] || [ -e go ] && cat' >m.sh
    cp "$work/parquet/sales" sales.parquet
    set -- trireme run -n 1 --executors 1 --tasks 2 --map 'sh m.sh' sales.parquet
    exits 1 "$@" -o all
    exits 1 "$@" -o some --where 'id>5'
    touch go
    for output in all some; do python3 -B "$srcdir/tests/support/date_back.py" $output 0.3.0; done
    exits 0 "$@" -o all
    exits 3 "$@" -o some --where 'id>5'
    says 'Parquet has been corrected.*--overwrite'
}

run_cases
