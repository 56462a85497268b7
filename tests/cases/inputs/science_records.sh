#!/bin/sh
# Molecules, models, frames and reads are whole records, wherever tasks begin.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Prints each record as a line, with | for its newlines.
cd "$work" || exit
compile_kernel show <<'END'
static int map(trm_task *task, const trm_record *record)
{
    for (char *at = record->data; (at = strchr(at, '\n'));)
        *at = '|';
    return trm_emit(task, "", 0, record->data, record->len), 0;
}
TRM_JOB(show, .key = "", .in = {{.map = map}});
END
cd "$OLDPWD" || exit
show="trireme run $work/show.so -n 1 -o -"

# has FORMAT BEFORE BETWEEN RECORD…: a file of these gives just the records, however it is cut or saved.
has() {
    format=$1 before=$2 between=$3 wanted=
    shift 3
    printf '%b' "$before" >in
    for record; do
        printf '%s\n' "$record" | tr '|' '\n' >>in
        printf '%b' "$between" >>in
        wanted="$wanted$record\n"
    done
    { printf '\357\273\277' && sed 's/$/\r/' in; } >windows
    gzip <in >in.gz
    for how in 'in' 'in --split-size 1' 'in --split-size 23' 'windows --split-size 7' 'in --task-records 1' \
        'in.gz --task-records 1'; do
        prints "$wanted" $show --records "$format" $how
    done
    prints "$wanted$wanted" $show --records "$format" in windows --task-records 1
}

case_SDF_may_have_blank_titles_and_blanks_after_its_delimiter() {
    has sdf '' '' 'a|x|M  END|$$$$ ' '||M  END|> <id>|7||$$$$' 'c|M  END|$$$$' 'without a delimiter|M  END'
    printf 'a\n$$$$\n\n \n' >in
    prints 'a|$$$$\n' $show --records sdf in
}

case_MOL2_has_the_comments_before_it() {
    has mol2 'Written by hand\n' '\n' '## Score: -10.5||@<TRIPOS>MOLECULE|a|@<TRIPOS>ATOM|1 C' \
        '## Name: b|## Score: -20.5|@<TRIPOS>MOLECULE|#b|@<TRIPOS>ATOM|1 N' '@<TRIPOS>MOLECULE|c|# the end'
}

case_PDB_gives_its_head_to_the_first_model_and_its_tail_to_the_last() {
    has pdb '' '' 'HEADER x|MODEL  1|ATOM  1|TER|ENDMDL   ' 'TITLE t=1|CRYST1 9|MODEL  2|HETATM1|ENDMDL' \
        'MODEL  3|ATOM  1' 'MODEL  4|ATOM  1|ENDMDL|CONECT 1|MASTER 0|END' 'COMPND y|ATOM  1|END|REMARK the end'
}

case_XYZ_frames_differ_in_size() {
    for between in '' '\n'; do
        has xyz '' "$between" '2|1|H 0 0 0|H 0 0 1' '  1||O 1 1 1|VEC1 9 0 0' '0|a b c d' '3|2|C 0 0 0|O 0 0 1|O 0 0 2'
    done
}

case_FASTA_leaves_out_an_opening_comment() { has fasta '; from a database\n' '\n' '>a|ACGT|AC' '>empty' '>c > d|MKV'; }

case_FASTQ_may_be_wrapped_and_have_any_qualities() {
    has fastq '' '' '@a|ACGT|+|@III' '@b|ACGT|+b|+III' '@c|ACGT|ACGT|A|+|@III|IIII|+' '@d|AC|+|@@' '@e|A|+|+' '@f|T|+|I'
}

case_a_damaged_file_is_refused() {
    while read -r format text fault; do
        printf '%b' "$text" >in
        exits 3 $show --records "$format" in
        says "is not valid .* because .*$fault"
    done <<'END'
xyz 2\nc\nH\t0\t0\t0\n ends within
xyz 2\nc\nH\t0\t0\t0\n1\nc\nH\t0\t0\t0\n fewer atoms
xyz 1\nc\nH\t0\t0\t0\nH\t0\t0\t1\n count of atoms
fastq @a\nACGT\n+\nII\n ends within
fastq @a\nACGT\n+\nII\n@next\nAC\n+\nII\n number of qualities
fastq >a\nACGT\n must begin with @
sdf a\n$$$$\nhalf\n neither M  END
fasta ACGT\n no line begins
mol2 text\n no line begins
pdb text\n no line begins
END
    : >in
    prints '' $show --records fastq in
    exits 2 $show --records fastq --header in
}

case_a_command_gets_whole_reads_without_any_option() {
    awk 'BEGIN { for (i = 0; i < 500; i++) print "@r" i "\nACGTA\n+\n@IIII" }' >reads.FQ
    exits 0 trireme run --map 'awk "END { print NR % 4, NR / 4 }"' reads.FQ --tasks 7 -o -
    mv "$work/stdout" tasks
    prints '7 0 500\n' awk '{ torn += $1; reads += $2 } END { print NR, torn, reads }' tasks
}

case_a_cloud_of_points_is_still_divided() {
    seq 999 | sed 's/$/ 0 0/' >cloud.xyz
    exits 0 trireme run --map 'wc -l' cloud.xyz --tasks 3 -o -
    [ "$(wc -l <"$work/stdout")" = 3 ] || wrong 'not three tasks'
}

run_cases
