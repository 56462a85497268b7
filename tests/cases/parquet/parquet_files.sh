#!/bin/sh
# What Parquet files read as: types, layouts, directories and damage.
# shellcheck source=tests/cases/parquet/with_parquet.sh
. "${srcdir:-.}/tests/cases/parquet/with_parquet.sh"

# reads_as HEADER ROWS COLUMN…: standard input does, both with and without dictionaries.
reads_as() {
    expected="$1\n$2$2"
    shift 2
    cat >cells
    write_parquet a.parquet "$@" <cells
    write_parquet b.parquet dictionary_bytes=0 version=2 "$@" <cells
    prints "$expected" rows a.parquet b.parquet
}

case_integers_keep_their_range() {
    printf '%s\n' '1|-2147483648|-9223372036854775808|4294967295|18446744073709551615|' '|||||' '0|7|8|9|10|' |
        reads_as a,b,c,d,e,f 'true,-2147483648,-9223372036854775808,4294967295,18446744073709551615,\n,,,,,\nfalse,7,8,9,10,\n' \
            a:bool b:i32 c:i64 d:u32 e:u64 f:null
}

case_floats_are_widened() {
    printf '%s\n' '0x00c1|0.1|0.1' '||' '0x0002|-inf|1e300' '0x007c|1|2' |
        reads_as a,b,c '-2.5,0.10000000149011612,0.1\n,,\n3.0517578125e-05,-inf,1e+300\ninf,1,2\n' a:f16 b:f32 c:f64
}

case_decimals_are_exact() {
    printf '%s\n' '-5|0xffff00|0x4b3b4ca85a86c47a098a223fffffffff' '||' '12345|0x0f423f|0xff00' '0|0x000000|0x00' '1|0x000001|0xc4653600' |
        reads_as a,b,c '-0.05,-0.256,9999999999999999999999999999999999.9999\n,,\n123.45,999.999,-0.0256\n0.00,0.000,0.0000\n0.01,0.001,-100000.0000\n' \
            a:cents b:narrow c:wide
}

case_dates_and_times() {
    echo '19782|3723004|-1|1000001|0xe8030000000000002cfe5100' |
        reads_as a,b,c,d,e '2024-02-29,01:02:03.004,1969-12-31 23:59:59.999999999,1970-01-01 00:00:01.000001+00:00,9999-12-31 00:00:00.000001\n' \
            a:date b:time c:local d:utc e:int96
}

case_text_uuids_and_members_of_structs() {
    printf '%s\n' 'a,"b"|0x00112233445566778899aabbccddeeff|1' '0x||' '0x780a79||2' |
        reads_as a,b,c.d.e '"a,""b""",00112233-4455-6677-8899-aabbccddeeff,1\n,,\n"x\ny",,2\n' a:text b:uuid c.d.e:i32
}

case_a_list_is_refused_only_if_it_is_needed() {
    echo '1|2|3' | write_parquet a.parquet a:i64 tags:list b:i64
    exits 3 rows a.parquet
    says 'tags.*a list.*--columns'
    prints 'b,a\n3,1\n' rows --columns b,a a.parquet
}

case_empty_files_and_row_groups() {
    write_parquet a.parquet n:i64 </dev/null
    printf '%s\n' -- 1 -- -- 2 -- | write_parquet b.parquet n:i64
    prints 'n\n1\n2\n' rows a.parquet b.parquet
    prints 'count\n2\n' trireme run group a.parquet b.parquet -o -
}

case_a_null_alone_is_a_row() {
    printf '1\n\n\n2\n' | write_parquet a.parquet n:i64
    prints 'count,sum_n\n4,3\n' trireme run group -p sum=n a.parquet -o -
    exits 0 rows a.parquet
    [ "$(wc -l <"$work/stdout")" = 5 ]
}

case_codecs() {
    echo n >expected
    for codec in gzip lz4_raw snappy uncompressed zstd; do
        seq 3000 | tee -a expected | write_parquet $codec.parquet codec=$codec version=2 dictionary_bytes=999 checksums=1 n:i64
    done
    rows ./*.parquet | cmp - expected
}

# The columns' pages end at different rows, and the dictionary of two of them overflows.
case_tasks_share_one_row_group() {
    seq 270000 | awk '{ print $1 "|" ($1 % 7 ? "t" $1 % 50 : "") "|" ($1 % 3 ? "w" int($1 / 9) : "") }' >cells
    write_parquet a.parquet page_bytes=9000 dictionary_bytes=150000 a:required b:text c:text <cells
    { echo a,b,c && tr '|' , <cells; } >expected
    rows a.parquet --split-size 200K | cmp - expected
    rows a.parquet --split-size 1G | cmp - expected
    trireme run -q --split-size 200K --columns a --map 'sed -n 2p' a.parquet -o - | grep '[0-9]' >firsts
    holds firsts '1\n90001\n180001\n'
}

case_hive_directories_are_columns() {
    for place in year=2023/town=S%C3%A3o%2FSP year=2024/town=Oslo year=2024/town=__HIVE_DEFAULT_PARTITION__; do
        mkdir -p sales/$place
        seq 2 | write_parquet sales/$place/part-0.parquet n:i64
    done
    : >sales/_SUCCESS
    prints_sorted '2023,São/SP,2,3\n2024,,2,3\n2024,Oslo,2,3\nyear,town,count,sum_n\n' trireme run group -p by=year,town -p sum=n sales -o -
    prints_sorted '2023,2\n2024,4\nyear,count\n' trireme run group -p by=year sales -o -
}

case_files_may_differ_in_order_and_type() {
    echo 'x|1' | write_parquet a.parquet k:text n:i32
    echo '2.5|x' | write_parquet b.parquet n:f64 k:text
    prints 'k,count,sum_n\nx,2,3.5\n' trireme run group -p by=k -p sum=n a.parquet b.parquet -o -
}

# is_refused CAUSE COMMAND…: a.parquet is, after it has passed through the command.
is_refused() {
    cause=$1
    shift
    LC_ALL=C "$@" <a.parquet >bad.parquet
    exits 3 rows bad.parquet
    says "bad.parquet.*$cause"
}

case_truncation_encryption_and_a_missing_codec_are_named() {
    seq 100 | write_parquet a.parquet number:i64
    is_refused truncated head -c 300
    is_refused encrypted sed s/PAR1/PARE/g
    is_refused 'compressed with lzo' sed 's/number\x15\x02/number\x15\x06/'
}

case_damage_is_named() {
    echo Oslo | write_parquet a.parquet checksums=1 town:text
    is_refused 'damaged.*checksum' sed s/Oslo/Oslu/
    printf 'Oslo\nRome\nBern\n' | write_parquet a.parquet town:text
    is_refused 'not valid Snappy' sed 's/.\(\x04\x00\x00\x00Oslo\)/\x01\1/'
    is_refused 'not in its dictionary' sed 's/\x02\x03[$]\x00/\x02\x03\x34\x00/'
    is_refused 'fewer values' sed 's/\x16\x06/\x16\x08/g'
    is_refused 'more values' sed 's/\x16\x06/\x16\x04/g'
}

run_cases
