#!/bin/sh
# Whole rows and side inputs as matrices.
# shellcheck source=tests/cases/arrays/matrix_files.sh
. "${srcdir:-.}/tests/cases/arrays/matrix_files.sh"

rows() { trireme run "$(kernel_of matrix_printer)" "$@" -o -; }
numbered() { awk '{ print NR - 1 "\t" $0 }' "$@"; }

# all_layouts ROWS COLUMNS CHUNKS: `expected` has the rows of all four files.
all_layouts() {
    numbers "$1" "$2" >table
    as_npy table c.npy
    as_npy table f.npy True
    as_netcdf table classic.nc
    as_netcdf table chunks.nc "$3"
    numbered table table >expected
}

case_rows_are_whole_and_numbered_in_every_layout() {
    for shape in '9000 11 7000,3' '19 5001 17,4500'; do
        # shellcheck disable=SC2086
        all_layouts $shape
        gives expected rows --split-size 300K c.npy f.npy
        gives expected rows --split-size 100K chunks.nc classic.nc
    done
}

case_a_bad_record_is_a_whole_row() {
    all_layouts 5 4100 2,1000
    grep -v '^7	' expected >good
    gives good rows -p bad=7 --skip-bad-records c.npy f.npy
    exits 0 trireme run "$work/matrix_printer.so" -p bad=7 --skip-bad-records classic.nc chunks.nc -o out
    cat out/part-* | cmp - good
    sed 1d out/.trireme/skipped/* | paste -s >skipped
    sed -n 3p table | cmp - skipped
    exits 1 rows -p bad=7 c.npy f.npy
    says "f.npy' at row 1 or one of the next 4: .*a bad row"
}

case_any_axes_can_be_whole() {
    netcdf a.nc nc4 "dimensions: time = 300; y = 20; x = 30; variables: int v(time, y, x); v:_ChunkSizes = 7, 20, 16;
        v:_FillValue = 607; data: v = $(seq -s, 0 179999);"
    seq 0 599 | awk '{ for (t = 0; t < 300; t++) $(t + 2) = $1 + 600 * t } 1' OFS='\t' | sed 's/	607	/	nan	/' >series
    gives series rows -p whole=time -p sorted a.nc
    gives series rows -p whole=time -p sorted --skip-bad-records a.nc
    numbers 300 600 | numbered | sed 's/	607	/	nan	/' >maps
    gives maps rows -p whole=x,y a.nc
}

case_a_variable_over_fewer_axes_adds_only_its_own_numbers() {
    netcdf a.nc nc4 'dimensions: dim_0 = 2; dim_1 = 3; variables: float x(dim_0, dim_1); int y(dim_0);
        data: x = 1, 2, 3, 4, 5, 6; y = 8, _;'
    prints '0\t8\t1\t2\t3\n1\tnan\t4\t5\t6\n' rows -p fields=y,x a.nc
    prints '0\t1\t2\t3\t8\n1\t4\t5\t6\tnan\n' rows --columns x,y --skip-bad-records a.nc
    exits 3 rows -p fields=y,x -p whole=dim_0 a.nc
    says 'have different axes'
    netcdf b.nc nc3 'dimensions: t = 2; f = 2; variables: int t(t), w(f), v(t, f); data: t = 7, 9; w = 5, 6; v = 1, 2, 3, 4;'
    prints '0\t7\t5\t6\t1\t2\n1\t9\t5\t6\t3\t4\n' rows -p fields=t,w,v b.nc
}

case_a_table_gives_its_fields_and_places() {
    printf 'x,name,y\n1,a,2.5\n3,b,NA\n' >a.csv
    printf 'y;x;name\n6,5;5;c\n' | gzip >b.csv.gz
    exits 0 rows -p fields=y,x -p sorted --records csv --header a.csv b.csv.gz
    holds "$work/stdout" '0\t2.5\t1\n1\tnan\t3\n2\t6.5\t5\n'
}

case_places_in_text_count_only_rows() {
    numbers 9000 2 >table
    numbered table table >expected
    awk 'BEGIN { print "x,y,note" } { print $1 "," $2 (NR % 700 ? ",a" : ",\"b\nc\"\n") }' table >a.csv
    gzip <a.csv >b.csv.gz
    set -- -p fields=x,y --records csv --header --split-size 20K a.csv b.csv.gz
    gives expected rows "$@"
    gives expected rows -p sorted "$@"
    sed 5001d expected >good
    gives good rows -p bad=5000 --skip-bad-records "$@"
}

case_numbers_may_have_any_usual_separator() {
    numbers 50 3 >table
    numbered table >expected
    for separator in ' ' ',' ';'; do
        tr '\t' "$separator" <table >saved
        gives expected rows saved
    done
}

case_a_comment_mark_shifts_no_name() {
    printf '# a b c\n1 2 3\n4 5 6\n' >saved
    prints '0\t1\n1\t4\n' rows --header -p fields=a saved
}

case_a_separator_that_ends_each_line_adds_no_column() {
    numbers 500 2 | sed 's/$/\t/' >table
    numbers 500 2 | sed 1d >expected
    for option in --header --skip-lines=1; do
        exits 0 rows $option table
        cut -f 2- "$work/stdout" | cmp - expected
        sed '400s/$/7/' table >wider
        exits 1 rows $option wider
        says 'line 400: the row has 3 fields'
    done
}

case_long_rows_that_the_file_interleaves_are_gathered() {
    numbers 600 200 >table
    as_npy table f.npy True
    numbered table >expected
    gives expected rows f.npy
}

case_a_module_that_cuts_rows_is_refused() {
    compile_kernel cuts <<'END'
#include <trireme_format.h>
static trm_axis all[] = {{"y", 1}, {"x", 2}}, box[] = {{.count = 1}, {.count = 1}};
static trm_variable v = {"v", .axis = all, .axes = 2};
static trm_column column = {"v", TRM_COLUMN_F64, .f64 = (double[]){7}};
static const char *list(void **file, const char *path, trm_contents *out) { *out = (trm_contents){&v, 1, true}; return NULL; }
static const char *choose(void *file, const trm_choice *choice, trm_batch *out, uint64_t *pieces)
{
    *out = (trm_batch){0, &column, 1, all, *pieces = 2};
    return NULL;
}
static const char *next(void *file, uint64_t piece, bool begin, trm_batch *out)
{
    *out = (trm_batch){begin, &column, 1, box, 2, .first = box[1].first = piece};
    return NULL;
}
TRM_FILE_FORMAT(.open = list, .choose = choose, .read = next, .close = free);
END
    echo x >a.cut
    prints '0\t7\n1\t7\n' rows --file-format .cut=./cuts.so -p whole=y a.cut
    exits 3 rows --file-format .cut=./cuts.so a.cut
    says 'follow choice->whole'
}

case_what_would_not_be_whole_rows_is_refused() {
    for day in 1 2; do
        netcdf $day.nc nc3 "dimensions: time = 1; x = 2; variables: int time(time), v(time, x); data: time = $day; v = 1, 2;"
    done
    printf 'time,x,v\n1,2,3\n' >a.csv
    while IFS='|' read -r options message; do
        # shellcheck disable=SC2086
        exits 3 rows $options 1.nc 2.nc
        says "$message"
    done <<'END'
-p whole=time|'time' differs between the inputs
-p whole=lat|v\(time=1, x=2\) .* has no axis 'lat'
-p whole=|give the source .whole
-p fields=1-2|name its variables, such as 'v'
--records csv --header a.csv|among text files
END
}

memory_named() { sed -n 's/.* need[ a-z-]* \([0-9]*M\).*/\1/p' "$work/err" | head -n 1; }

case_a_refusal_names_the_memory_that_does() {
    { npy_header '|u1' '3, 2000000' && head -c 6000000 /dev/zero; } >wide.npy
    echo 1 >one
    for input in wide.npy '-p side=b b=wide.npy one'; do
        # shellcheck disable=SC2086
        set -- -n 1 --executors 1 -p bad=0 $input
        exits 3 rows "$@" --memory 64M
        exits 1 rows "$@" --memory "$(memory_named)"
        says 'a bad row'
    done
}

case_trireme_test_finds_a_kernel_that_counts_on_whole_rows() {
    numbers 4 3 >table
    as_npy table a.npy
    compile_kernel sums <<'END'
TRM_PARAM(bool, asks, false, "");
TRM_PARAM(bool, by_cells, false, "");
static int map(trm_task *task, const trm_batch *batch)
{
    const trm_axis *x = &batch->axis[1];
    for (size_t i = 0; i < batch->rows; i += by_cells ? 1 : x->count)
        trm_emit_u64(task, "", 0, batch->column->f64[i] * (1 + x->at[i % x->count]) + batch->first + i);
    return 0;
}
static const char *configure(trm_job *job) { job->in[0].whole = asks ? "*" : NULL; return NULL; }
TRM_JOB(sums, .configure = configure, .key = "", .in = {{.map_batch = map, .fields = "value", .value = "u", .fold = trm_sum}});
END
    exits 1 trireme test ./sums.so a.npy
    says 'set .whole'
    prints '36\n' trireme test ./sums.so -p asks a.npy
    prints '206\n' trireme test ./sums.so -p by-cells a.npy
}

case_a_side_input_is_one_matrix_of_all_its_files() {
    all_layouts 7000 11 6500,3
    tr '\t' , <table | gzip >table.gz
    echo 1 >one
    gives expected rows one -p side=b b=c.npy b=f.npy
    gives expected rows one -p side=b:v b=chunks.nc b=classic.nc
    gives expected rows one -p side=b b=table b=table.gz
    gives expected trireme test "$work/matrix_printer.so" one -p side=b b=c.npy b=f.npy
    : >empty
    prints '' rows one -p side=b b=empty
}

case_all_ranks_of_a_host_map_one_file_of_a_side_input() {
    compile_kernel mapping <<'END'
static int map(trm_task *task, const trm_record *none)
{
    unsigned long at = (unsigned long)trm_side_matrix(task, "b")->at, begin, inode;
    char mode[5];
    FILE *maps = fopen("/proc/self/maps", "r");
    while (fscanf(maps, "%lx-%*x %4s %*s %*s %lu%*[^\n]", &begin, mode, &inode) == 3)
        if (begin == at && inode && mode[1] == '-')
            trm_emit_u64(task, &inode, sizeof inode, 1);
    return fclose(maps);
}
TRM_JOB(mapping, .key = "u", .in = {{.map = map, .input = TRM_NONE, .value = "u", .fold = trm_sum}}, .side = {"b"});
END
    numbers 100 3 >table
    exits 0 trireme run -n 2 --executors 2 --tasks 40 ./mapping.so b=table -o -
    cut -f 2 "$work/stdout" >tasks
    holds tasks '40\n'
}

case_a_side_table_follows_the_rules_of_tables() {
    printf 'n\n1\n' >one
    printf 'x,name,y\n1,a,2\nx,name,y\n3,b,\n' >b.csv
    prints '0\t2\t1\n1\tnan\t3\n' rows one --header -p side=b:y,x b=b.csv
    says 'repeats its header'
    exits 3 rows one --header --skip-bad-records -p side=b b=b.csv
    says "b.csv' at byte 9, line 2: no number in field 2"
    numbers 2 2 >bare
    exits 3 rows one --header -p side=b b=bare
    says 'first line has only numbers'
    exits 1 rows one -p side=c b=bare
    says "no side input 'c'"
    exits 1 rows one -p side=b -p writes b=bare
}

case_kmeans_clusters_the_rows_of_a_matrix() {
    all_layouts 200 3 64,2
    exits 0 trireme run kmeans -p k=3 -p columns=3 table -o -
    cp "$work/stdout" centres
    gives centres trireme run kmeans -p k=3 chunks.nc -o -
    printf '1\tnan\t2\n' >>table
    as_npy table f.npy True
    gives centres trireme run kmeans -p k=3 f.npy -o -
    says 'left out: row 201'
    exits 3 trireme run kmeans -p columns=3 c.npy -o -
    says 'leave out -p columns'
}

# Prints the byte before the tag of jobs/model/identity/kernel_identity.c in a new job's state.
revision_of_kmeans() {
    rm -rf out
    trireme run kmeans -p rounds=1 "$@" -o out
    od -An -v -tx1 out/.trireme/identity | tr -d '\n' | sed 's/.* \(..\) ed d1 b0.*/\1/'
}

case_kmeans_continues_no_job_that_took_a_matrix_for_cells() {
    numbers 9 2 >table
    as_npy table c.npy
    prints 02 revision_of_kmeans table
    prints 02 revision_of_kmeans c.npy -p fields=1,3
    prints 03 revision_of_kmeans c.npy
}

case_matmul_takes_its_sizes_from_the_files() {
    numbers 30 20 >a && numbers 20 7 >b
    for name in a b; do
        as_npy $name c.npy
        tail -c +129 c.npy >$name.bin
    done
    exits 0 trireme run matmul a=a.bin b=b.bin -p rows=30 -p inner=20 -p columns=7 --single -o product
    as_npy a a.npy True
    as_netcdf b b.nc 8,3
    gives product trireme run matmul a=a.npy b=b.nc -p band=4 -o -
    exits 3 trireme run matmul a=b.nc b=a.npy -o -
    says 'b has 30 rows, but a has 7 columns'
    cp a.npy again.npy
    exits 3 trireme run matmul a=a.npy a=again.npy b=b.nc -o -
    says 'a second file'
    exits 2 trireme test matmul a=a.npy b=b.bin
    exits 2 trireme run matmul a=a.bin b=b.bin -o -
    says '-p rows=N'
}

run_cases
