#!/bin/sh
# Text in typed columns: docs/data/tables.md.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

csv() { trireme run "$@" --records csv --header -o -; }
sales() { printf 'town,price\nOslo,12\nBonn,7\nJena,NA\nUlm,100\n'; }
needs_parquet() { [ -e "$builddir/formats/.libs/parquet.so" ] || skip_case 'built without Parquet'; }

case_types_decide_the_order_and_the_conditions() {
    sales >a.csv
    prints 'town,price\nJena,\nBonn,7\nOslo,12\nUlm,100\n' csv sort --strict -p key=price --column-types price:double a.csv
    printf 'n,ok\n1,True\n2,FALSE\n3,\n' >b.csv
    prints 'n\n2\n' csv sort --columns n --column-types ok:bool --where 'ok!=true' b.csv
    prints 'n,ok\n1,true\n' csv grep -p pattern=true --column-types ok:bool b.csv
    exits 2 trireme run sort --columns price a.csv -o -
    says 'add --header'
}

case_columns_without_a_type_keep_the_rules_of_text() {
    sales >a.csv
    prints 'count,max_price\n4,100\n' csv group -p max=price --columns price a.csv
    prints 'town\nBonn\n' csv sort --columns town --where price=7.0 a.csv
    prints 'price\nNA\n7\n12\n100\n' csv sort -p key=price --columns price a.csv
}

case_directories_become_columns_and_files_may_differ() {
    mkdir -p in/dt=2024-01-30 in/dt=2024-01-31
    echo >in/dt=2024-01-30/0.csv
    sales >in/dt=2024-01-30/a.csv
    printf '\357\273\277price;town\r\n5;"A ""b"";\nc"\r\nprice;town\r\n6\r\n' | gzip >in/dt=2024-01-31/b.csv.gz
    echo >in/dt=2024-01-31/c.csv
    prints 'town,price,dt\n"A ""b"";\nc",5,2024-01-31\n,6,2024-01-31\n' \
        csv sort -p key=price --column-types price:int32 --where 'dt>=2024-01-31' in
}

case_a_cell_that_does_not_fit_is_named_or_skipped() {
    { sales && printf 'Rome,cheap\nGraz,300\nKiel,9\n'; } >a.csv
    exits 3 csv sort -p key=price --column-types price:int64 a.csv
    says "a\.csv' at byte 42, line 6: 'price'.*\"cheap\".*--skip-bad-records"
    echo Bern,1,2 >>a.csv
    prints 'town,price\nJena,\nBonn,7\nKiel,9\nOslo,12\nUlm,100\n' \
        csv sort -p key=price --column-types price:int8 --skip-bad-records --partitions 2 a.csv
}

case_decimal_marks_are_never_misread() {
    printf 'k;v\na;1,125\na;2,5\nb;1.250\n' >a.csv
    prints_sorted 'a,2,3.625\nb,1,1250\nk,count,sum_v\n' csv group -p by=k -p sum=v --column-types v:double --decimal , a.csv
    prints 'k,v\na,1.125\na,2.5\nb,1250\n' csv sort -p key=v --column-types v:double --decimal , a.csv
    exits 3 csv group -p sum=v --column-types v:double a.csv
    says 'line 4.*--decimal'
    exits 3 csv group -p sum=v --columns v --decimal , a.csv
    says v:double
}

case_no_split_loses_a_row() {
    awk 'BEGIN { print "s,n"; for (i = 1; i <= 30000; i++) print (i % 97 ? i % 5 ? "w" i : "\"\"\"" i "\"" : i % 2 ? "" : "\"a\nb\"") "," i }' >a.csv
    for size in 7001 1M; do
        exits 0 csv sort -p key=n --column-types n:int64 --split-size $size a.csv
        cmp a.csv "$work/stdout"
    done
    needs_parquet
    exits 0 trireme run convert --records csv --header --column-types n:int32 --split-size 100K a.csv -o a.parquet
    trireme run convert a.parquet -o - | cmp - a.csv
}

case_describe_gives_the_types_for_parquet() {
    needs_parquet
    need_python pyarrow
    cat >r.csv <<'END'
"","n: 1","ok","day","at","zip","name"
"1",1e+05,TRUE,2024-01-31,2024-01-31 21:25:58 UTC,"01234","a"
"2",NA,NA,NA,2024-07-01 02:00:00+02:00,"99999",""
END
    types='column1:int64,"n: 1":double,ok:bool,day:date,at:utc(6),zip:text'
    trireme describe r.csv | grep -qF -e "--column-types '$types'"
    exits 0 trireme run convert --strict --records csv --header --column-types "$types" r.csv -o r.parquet
    prints '1 100000.0 True 2024-01-31 2024-01-31 21:25:58+00:00 01234 a\n2 None None None 2024-07-01 00:00:00+00:00 99999 None\n' \
        "$python" -c 'import pyarrow.parquet as p; [print(*row.values()) for row in p.read_table("r.parquet").to_pylist()]'
}

case_fastparquet_reads_our_integers() {
    needs_parquet
    need_python fastparquet
    awk 'BEGIN { srand(1); print "n,id"; for (i = 0; i < 1000; i++) printf "%d,%d\n", i, rand() * 1e9 }' >a.csv
    exits 0 trireme run sort -p key=n --records csv --header --column-types n:int32,id:int64 a.csv -o a.parquet
    exits 0 "$python" -c 'import pandas; print(pandas.read_parquet("a.parquet", engine="fastparquet").to_csv(index=False), end="")'
    cmp a.csv "$work/stdout"
}

# Thrift's field 7 of the footer lists the orders. The copy has it under an unknown number.
case_statistics_count_only_with_a_declared_order() {
    needs_parquet
    need_python pyarrow
    "$python" - <<'END'
import pyarrow as pa, pyarrow.parquet as pq
pq.write_table(pa.table({"v": [0x4141, 0x4343]}), "a.parquet")
data = open("a.parquet", "rb").read()
at = len(data) - 8 - int.from_bytes(data[-8:-4], "little")
footer = data[at:].replace(b"AA\0\0", b"BB\0\0")
open("declared.parquet", "wb").write(data[:at] + footer)
open("old.parquet", "wb").write(data[:at] + footer.replace(b"\x19\x1c\x1c\0\0", b"\xf9\x1c\x1c\0\0"))
END
    prints 'v\n' trireme run sort --where v=16705 declared.parquet -o -
    prints 'v\n16705\n' trireme run sort --where v=16705 old.parquet -o -
}

case_polars_statistics_of_floats_and_unsigned_numbers_drop_no_rows() {
    needs_parquet
    need_python pyarrow
    "$python" - <<'END'
import struct, pyarrow as pa, pyarrow.parquet as pq
pq.write_table(pa.table({"f": [1.5, 9.5], "u": pa.array([0x4141, 0x4343], "u8"), "i": [0x4545, 0x4747]}), "a.parquet",
               compression="none", use_dictionary=False)
data = open("a.parquet", "rb").read()
for form, least, wrong in ("<Bd", 1.5, 8.5), ("<Bq", 0x4141, 0x4242), ("<Bq", 0x4545, 0x4646):
    bound = struct.pack(form, 8, least)  # with its length, in the page's header and in the footer
    assert data.count(bound) >= 2
    data = data.replace(bound, struct.pack(form, 8, wrong))
open("polars.parquet", "wb").write(data.replace(b"parquet-cpp", b"Polars-----"))
END
    for condition in 'f<2' u=16705; do
        prints 'f,u,i\n1.5,16705,17733\n' trireme run sort --where $condition polars.parquet -o -
    done
    prints 'f,u,i\n' trireme run sort --where i=17733 polars.parquet -o -
}

case_missing_values_under_g_are_no_warning() {
    { sales && echo Rome,nan; } >a.csv
    exits 0 csv sort --strict -p key=price:g a.csv
    exits 3 csv sort --strict -p key=price:n a.csv
}

case_nothing_is_dropped_or_left_as_text_without_a_word() {
    printf 'day,n\n2024-01-01 06:30,1\n2024-01-02,none\n' >a.csv
    exits 3 csv convert --column-types day:date a.csv
    says 'line 2.*like 2000-01-31'
    trireme describe a.csv | grep -q 'stays text  *n:'
    needs_parquet
    exits 3 trireme run convert --records csv a.csv -o a.parquet
    says 'give --header'
}

case_the_page_of_convert() {
    needs_parquet
    follow_page tools/rows.md#convert
}

case_a_type_loses_no_digit_in_silence() {
    printf 'id,zip\n39089837499752854,10001\n39089837499752855,02134\n3.91E+16,0\n' >a.csv
    exits 0 csv convert --column-types id:double a.csv
    says 'note: .*39089837499752854 .*rounded'
    prints 'zip\n10001\n2134\n0\n' csv convert --strict --columns zip --column-types zip:int64 a.csv
    says 'note: .*02134 '
    exits 0 trireme describe --json a.csv
    grep -q '"id:text,zip:text"' "$work/stdout"
    printf 'x,y\n39089837499752856,0.5\n100000000000000000000000,a\n0.12345678901234567,0\n' >b.csv
    exits 0 csv convert --strict --column-types x:double b.csv
    never_says warning
    exits 0 trireme describe --json b.csv
    grep -q "column 'y' stays text" "$work/stdout"
}

case_fortran_exponents_are_numbers_where_numbers_are_needed() {
    printf 'x\n1.5D+02\n2.5d0\n-1.D-1\n' >a.csv
    prints 'count,sum_x\n3,152.4\n' csv group --strict -p sum=x a.csv
    prints 'x\n150\n2.5\n-0.1\n' csv convert --strict --column-types x:double a.csv
    prints 'x\n-1.D-1\n2.5d0\n1.5D+02\n' csv sort -p key=1n a.csv
    exits 0 trireme describe --json a.csv
    if grep -q x:double "$work/stdout"; then wrong 'its type is guessed'; fi
    printf 'a\t1.5D+02\na\t1\n' >pairs
    prints 'a\t151\n' trireme run --strict --reduce sum pairs -o -
    printf 'x\n3D-1\n' >b.csv
    exits 1 csv group -p sum=x b.csv
}

run_cases
