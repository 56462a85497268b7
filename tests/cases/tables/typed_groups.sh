#!/bin/sh
# group and top give the same from typed columns as from their text.
# shellcheck source=tests/cases/parquet/with_parquet.sh
. "${srcdir:-.}/tests/cases/parquet/with_parquet.sh"

same_as_from_text() {
    trireme run -q "$@" --split-size 10M --records csv --header all.csv -o - >expected
    trireme run -q "$@" --split-size 10M coded.parquet plain.parquet -o - | cmp - expected
}

case_keys_by_code_by_bits_and_by_text() {
    awk 'function some(cell) { return i % 1500 > 700 && rand() < 0.1 ? "" : cell }
    BEGIN {
        srand(1)
        for (i = 1; i < 3000; i++)
            print (i % 1000 ? some("a," int(5 * rand())) "|" some(int(3 * rand())) "|" some(i % 4) "|" some(int(999 * rand()) - 500) \
                "|" some(sprintf("%.17g", rand())) "|" some("184467440737095515" 10 + i % 90) : "--")
    }' >cells
    set -- name:text kind:i64 day:date price:cents x:f64 huge:u64
    write_parquet coded.parquet "$@" <cells
    write_parquet plain.parquet dictionary_bytes=0 "$@" <cells
    rows coded.parquet plain.parquet >all.csv
    for by in name kind name:day; do
        same_as_from_text group -p by=$by -p sum=price:huge -p sd=price:huge -p min='*' -p max='*'
    done
    same_as_from_text top -p field=huge -p n=100
}

run_cases
