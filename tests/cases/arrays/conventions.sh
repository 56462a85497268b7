#!/bin/sh
# NetCDF files as jobs see them: the same in the classic formats and in NetCDF-4.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

rows() { trireme run --max-attempts 1 grep -p pattern=. "$@" -o -; }

# reads_as ROWS CDL. ncgen narrows 64-bit integers in CDF-5, so nccopy makes that file.
reads_as() {
    netcdf 4.nc nc4 "$2"
    nccopy -k nc5 4.nc 5.nc
    prints "$1" rows 4.nc
    never_says warning
    prints "$1" rows 5.nc
    never_says warning
}

case_fill_values_and_ranges_are_missing() {
    reads_as 'n,a,b,c,d,e\n0,,,,-127,\n1,,1,0,0,9007199254740992\n2,3,2,,1,3\n' 'dimensions: n = 3;
        variables: float a(n); a:missing_value = 1e20, -1.; int b(n); short c(n); c:valid_range = 0s, 9s; byte d(n);
        int64 e(n); e:_FillValue = 9007199254740993LL;
        data: a = 1e20, -1, 3; b = _, 1, 2; c = -1, 0, 10; d = -127, 0, 1; e = _, 9007199254740992LL, 3;'
}

case_packed_values_are_unpacked() {
    reads_as 'n,a,b,c\n0,,,200\n1,101.5,254,\n' 'dimensions: n = 2;
        variables: short a(n); a:scale_factor = .5; a:add_offset = 100.; a:_FillValue = 2s;
        byte b(n); b:_Unsigned = "true"; b:_FillValue = -1b;
        short c(n); c:add_offset = 500.f; c:valid_range = 150.f, 350.f;
        data: a = 2, 3; b = -1, -2; c = -300, 200;'
}

case_characters_are_text_and_bounds_are_left_out() {
    reads_as 'x,name,len\n5,ab,1\n3,"c,d",2\n' 'dimensions: x = 2; len = 3;
        variables: double x(x); x:bounds = "edges"; double edges(x, len); char name(x, len); int len(x);
        data: x = 5, 3; name = "ab", "c,d"; len = 1, 2;'
}

case_labels_follow_their_cells_through_many_batches() {
    netcdf a.nc nc3 "dimensions: id = 5000; n = 6; variables: char id(id, n); int v(id);
        data: id = $(seq -s, -f '"s%g"' 5000); v = $(seq -s, 5000);"
    prints "id,v\n$(seq 5000 | sed 's/.*/s&,&/')\n" rows a.nc
}

case_a_group_uses_the_axes_above_it() {
    netcdf a.nc nc4 'dimensions: t = unlimited; variables: int t(t); data: t = 7, 8;
        group: g { dimensions: x = 1; variables: string s(t, x); data: s = "one"; }'
    prints 't,g/x,g/s\n7,0,one\n8,0,\n' rows a.nc
}

case_times_get_the_units_of_the_first_file() {
    start='dimensions: t = 1; variables: int v(t), t(t); t:calendar = "noleap"; t:units ='
    netcdf a.nc nc3 "$start"' "days since 2000-01-01"; data: t = 1; v = 7;'
    netcdf b.nc nc4 "$start"' "hours since 2001-01-01 06:00"; data: t = 6; v = 8;'
    prints 't,v\n1,7\n365.5,8\n' rows a.nc b.nc
}

case_an_infinite_time_equals_no_other() {
    start='dimensions: t = 1; variables: int v(t); double t(t); t:units ='
    netcdf a.nc nc3 "$start"' "days since 2000-01-01"; data: t = Infinity; v = 7;'
    netcdf b.nc nc3 "$start"' "hours since 2000-01-01"; data: t = 12; v = 8;'
    prints 't,v\ninf,7\n0.5,8\n' rows a.nc b.nc
}

case_arrays_with_different_axes_need_a_choice() {
    netcdf a.nc nc3 'dimensions: x = 1; y = 2; variables: int small(x), large(y); data: small = 5; large = 6, 7;'
    exits 3 rows a.nc
    says "without 'small'.*--columns 'large'$"
    prints 'y,large\n0,6\n1,7\n' rows --columns large a.nc
    prints 'x,small\n0,5\n' rows --columns small a.nc
    never_says warning
    exits 3 rows --columns small,large a.nc
    says 'different axes'
}

case_a_named_variable_with_fewer_axes_is_repeated() {
    netcdf a.nc nc4 'dimensions: x = 2; y = 2; variables: int v(x, y), mask(y), one; string s(x);
        data: v = 1, 2, 3, 4; mask = _, 7; one = 9; s = "a", "b";'
    prints 'x,y,s,mask,one,v\n0,0,a,,9,1\n0,1,a,7,9,2\n1,0,b,,9,3\n1,1,b,7,9,4\n' rows --columns s,mask,one,v a.nc
    exits 3 trireme run sort -p key=v --columns s a.nc -o -
    says "'v'.*add it to --columns"
}

case_a_name_means_its_variable() {
    netcdf a.nc nc4 'dimensions: z = 1; x = 1; variables: int z(z, x), \1(z, x); data: z = 5; \1 = 6;
        group: g { variables: int v(z, x); data: v = 7; }'
    prints 'dim_0,x,g/v,z,1\n0,0,7,5,6\n' rows a.nc
    prints 'max_z,max_1,max_g/v\n5,6,7\n' trireme run collapse -p max=z,1,/g/v a.nc -o -
}

case_unusual_marks_of_missing_values() {
    netcdf a.nc nc4 'dimensions: n = 2; variables: int64 lag(n); lag:units = "days"; string s(n); s:_FillValue = "NA";
        short q(n); q:scale_factor = .125; q:valid_range = 7500.f, 32000.f;
        data: lag = -9223372036854775808LL, 2; s = _, "N"; q = 7000, 8000;'
    prints 'n,lag,s,q\n0,,,\n1,2,N,1000\n' rows a.nc
}

case_numbers_must_mean_the_same_in_all_files() {
    cdl='types: byte enum kind {sea = 0, ice = 1}; dimensions: n = 1;
        variables: kind k(n); int t(n); t:units = "days since 2000-1-1"; t:calendar = "noleap"; data: k = sea;'
    netcdf a.nc nc4 "$cdl"
    while IFS='|' read -r change status; do
        netcdf b.nc nc4 "$(echo "$cdl" | sed "$change")"
        exits "$status" rows a.nc b.nc
    done <<'END'
s/noleap/360_day/|3
s/0, ice = 1/1, ice = 0/|3
s/noleap/365_day/; s/ice = 1/&, land = 10/|0
END
}

# The module reads a file's words as the names and units of a table without rows.
case_columns_of_tables_must_match_too() {
    cat >words.c <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <trireme_format.h>
typedef struct { char name[2][8], units[2][8]; trm_variable variable[2]; trm_column column[2]; } table;
static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    table *self = *file = calloc(1, sizeof *self);
    FILE *in = fopen(path, "r");
    for (int i = 0; i < 2 && fscanf(in, "%7s %7s", self->name[i], self->units[i]) == 2; i++)
        self->variable[contents->count++].name = self->name[i];
    contents->variable = self->variable;
    fclose(in);
    return NULL;
}
static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    table *self = file;
    for (size_t i = 0; i < choice->count; i++)
        self->column[i] = (trm_column){.name = self->name[choice->variable[i]], .units = self->units[choice->variable[i]]};
    *schema = (trm_batch){.column = self->column, .count = choice->count};
    *pieces = 1;
    return NULL;
}
static const char *read_batch(void *file, uint64_t piece, bool begin, trm_batch *batch) { return NULL; }
TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = free);
END
    cc -fPIC -shared -I"$srcdir/jobs" words.c -o words.so
    echo 't s T s' >a.w
    echo 't s' >b.w
    echo 'T ms' >c.w
    exits 3 rows --file-format .w=./words.so a.w b.w
    says "different columns.*'T'"
    exits 3 rows --file-format .w=./words.so b.w c.w
    says "unit of 't' is ms, not s"
}

case_dates_follow_the_calendar() {
    cat >dates.c <<'END'
#include <trireme.h>
static int show(trm_task *task, const trm_batch *batch)
{
    for (const trm_column *column = batch->column + 1; column < batch->column + batch->count; column++) {
        for (size_t i = 0; i < batch->rows; i++) {
            trm_date date = trm_date_of(task, column->attributes, column->f64[i]);
            trm_emit_f64(task, &date, 3 * sizeof(int64_t), date.second);
        }
    }
    return 0;
}
TRM_JOB(dates, .key = "iii", .in = {{.map_batch = show, .value = "f"}}, .out = {{.format = TRM_TEXT_CSV}});
END
    cc -fPIC -shared -I"$srcdir/jobs" dates.c -o dates.so
    netcdf a.nc nc3 'dimensions: n = 2; variables: double a(n), b(n), c(n); a:units = "days since 1582-10-04";
        b:units = "hours since 2000-03-01"; b:calendar = "360_day"; c:units = "days since 2000-01-01"; c:calendar = "noleap";
        data: a = 0, 1; b = -1, 7200; c = 59, 364.9999999999;'
    prints '1582,10,4,0\n1582,10,15,0\n2000,2,30,82800\n2001,1,1,0\n2000,3,1,0\n2001,1,1,0\n' trireme run ./dates.so a.nc -o -
}

case_only_times_that_stay_apart_are_rounded() {
    start='dimensions: t = 2; variables: int64 t(t); t:units = "nanoseconds since 2000-01-01"; int v(t); data: t ='
    netcdf a.nc nc4 "$start 0, 9007199254740993LL;"
    exits 0 rows a.nc
    netcdf a.nc nc4 "$start 9007199254740992LL, 9007199254740993LL;"
    exits 3 rows a.nc
    netcdf a.nc nc4 'dimensions: id = 1; variables: int64 id(id); int v(id); data: id = 9007199254740993LL;'
    exits 3 rows a.nc
    says "a\.nc.*9007199254740993"
}

case_a_truncated_file_is_named() {
    for kind in nc3 nc4; do
        netcdf a.nc $kind 'dimensions: t = unlimited; variables: float v(t); data: v = 1, 2;'
        cp a.nc b.nc
        truncate -s -4 b.nc
        exits 3 rows a.nc b.nc
        says "b\.nc' cannot be read.*truncated"
    done
}

run_cases
