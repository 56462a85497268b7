#!/bin/sh
# The commands of docs/kernels/own-formats.md and formats/README.md, and what their examples do with bad files.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
sed "s|^includedir=.*|includedir=$srcdir/jobs|" "$builddir/trireme.pc" >"$work/trireme.pc"
export PKG_CONFIG_PATH="$work${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}"

# sam NAME: reads that span cuts, a reference without reads, and unmapped reads with and without a position.
sam() {
    printf '@SQ\tSN:%s\tLN:3000000\n' one none two
    awk -v name="$1" -v OFS='\t' 'BEGIN {
        for (i = 0; i < 20000; i++) print name, 0, "one", 1 + 100 * i, i % 2 * 60, "2M900N2M", "*", 0, 0, "ACGT", "*"
        for (i = 0; i < 4; i++) print name, 4, "two", 5, i ? 7 : 255, "*", "*", 0, 0, "AC", "*"
        for (i = 0; i < 3; i++) print name, 4, "*", 0, 0, "*", "*", 0, 0, "A", "*"
    }'
}

on_bam() { trireme run --file-format .bam=./bam.so --split-size 100K "$@" -o -; }

case_bam() {
    pkg-config --exists htslib || skip_case 'there is no htslib'
    steps . "$srcdir/docs/kernels/own-formats.md"
    cp "$srcdir/examples/formats/bam.c" .
    cc "$srcdir/tests/cases/parquet/write_bam.c" -lhts -o write_bam
    mkdir reads
    sam r | ./write_bam reads/a.bam
    exits 0 sh -e step-01
    exits 0 sh -e step-02
    exits 0 on_bam --map 'grep -c ^one || :' reads/a.bam
    [ "$(awk '$1 { tasks++; rows += $1 } END { print (tasks > 2), rows }' "$work/stdout")" = '1 20000' ]

    sam other-name | ./write_bam b.bam
    cp reads/a.bam.bai b.bam.bai
    exits 3 on_bam group b.bam
    says 'b.bam.*index is out of date'
    rm b.bam.bai
    exits 3 on_bam group b.bam
    says 'b.bam.*no index'
    truncate -s -28 reads/a.bam
    exits 3 on_bam group reads/a.bam
    says 'a.bam.*truncated'
}

case_json_lines() {
    [ -e /usr/include/simdjson.h ] || skip_case 'there is no simdjson'
    steps . "$srcdir/formats/README.md#json-lines"
    exits 0 sh -e step-01
    printf '%s\r\n' '{"user": "\u0061", "bytes": 1}' '' '{"bytes": 2, "more": [{}], "user": "a"}' '{"user": "b", "bytes": 4}' |
        gzip >events.jsonl.gz
    prints_sorted 'a\t3\nb\t4\n' trireme run ./traffic.so events.jsonl.gz -o -
    echo '{"user": "a", "bytes": 1' >cut.jsonl
    exits 1 trireme run ./traffic.so cut.jsonl -o -
    says 'cut.jsonl'
}

case_a_text_job_loads_no_library_of_a_format() {
    compile_kernel maps <<'END'
static int show(trm_task *task, const trm_batch *batch)
{
    FILE *maps = fopen("/proc/self/maps", "r");
    for (char line[4096]; fgets(line, sizeof line, maps);)
        trm_emit(task, "", 0, line, strlen(line) - 1);
    return fclose(maps);
}
TRM_JOB(maps, .in = {{.map_batch = show, .fields = "1"}});
END
    echo a >table
    env -u HWLOC_PLUGINS_BLACKLIST trireme run -q ./maps.so table -o - >loaded
    grep -q libtrireme loaded
    exits 1 grep hwloc_xml_libxml loaded
    exits 1 grep -E '/(lib(hdf5|netcdf|parquet|arrow)[^/]*|(hdf5|netcdf|npy|parquet)\.so)$' loaded
}

run_cases
