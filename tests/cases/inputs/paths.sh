#!/bin/sh
# Files that the job opens itself, and records of a fixed size after a header.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Makes k.so, which emits each task's number and the file's name.
naming_kernel() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *path)
{
    trm_emitf(task, &task->index, 8, "%s", strrchr(path->data, '/') + 1);
    return strcmp(path->data, path->path) || strlen(path->data) != path->len;
}
TRM_JOB(k, .key = "u", .in = {{.map = map, .input = TRM_PATH}});
END
}

case_even_empty_files_are_spread_over_the_executors() {
    naming_kernel
    mkdir d
    seq -f d/%03g 320 | tee list | xargs touch
    for input in d 'd/*' @list; do
        prints "$(seq 320 | awk '{ printf "%d\t%03d\n", ($1 - 1) / 20, $1 }')\n" trireme run ./k.so --tasks 16 "$input" -o -
    done
    exits 0 trireme run ./k.so --executors 2 d -o -
    [ "$(cut -f 1 "$work/stdout" | uniq | wc -l)" -ge 16 ]
}

case_a_large_file_has_a_task_to_itself() {
    naming_kernel
    touch a b c e f g
    truncate -s 1G d
    prints '0\ta\n0\tb\n0\tc\n1\td\n2\te\n2\tf\n2\tg\n' trireme run ./k.so --tasks 3 '?' -o -
    prints '0\ta\n1\td\n2\ta\n' trireme run ./k.so --tasks 99 a d a -o -
}

case_a_command_gets_each_path_and_the_bytes_as_they_are() {
    printf 'PK\3\4' >'a b.zip'
    : >c.nc
    set -- --records path --tasks 1 'a b.zip' c.nc c.nc -o -
    prints '4\n0\n0\n' trireme run --map 'wc -c <"$TRIREME_FILE"' "$@"
    prints '4\n0\n0\n' trireme run --map 'read -r path; wc -c <"$path"' "$@"
    prints '3\n' trireme run --map 'wc -l' -p per-task "$@"
    prints '1\n1\n' trireme run --map 'grep -c nc$' --skip-bad-records "$@"
    exits 2 trireme run --map cat --header "$@"
}

case_a_changed_file_is_noticed() {
    seq 3 | tee a >b
    for change in 'echo >>"$p"' 'rm "$p"; exit 1'; do
        exits 3 trireme run --records path -p per-task --map "read -r p; $change" --max-attempts 1 a -o -
        says "/a' "
    done
    exits 0 trireme run --records path --same-process --map cat b -o out
    echo 4 >>b
    exits 3 trireme run --records path --same-process --map cat b -o out
    says "/b' has changed"
}

case_a_file_that_grew_before_a_resume_is_noticed() {
    seq 3 | tee a >b
    set -- trireme run --records path --same-process --map 'grep /a$ || [ -d ready ]' --max-attempts 1 a b -o out
    exits 1 "$@"
    mkdir ready
    echo 4 >>a
    exits 3 "$@"
    says "/a' has changed"
}

# The idle time must be a twentieth of the job's, which may so take 27 s. test_findings has the rules.
case_explain_advises_what_changes_the_tasks() {
    touch a b c
    exits 0 trireme run --executors 4 --records path --map 'sleep 0.6' --tasks 1 a b c -o three
    trireme explain three | tr -s '\n ' ' ' | grep -q -e '--tasks 3`'
}

case_records_may_follow_a_header() {
    { printf HEADER-OF-13 && echo && seq 999 -1 100; } >a
    head -n 1 a >b
    gzip -k a
    set -- --records bytes:4 --skip-bytes 13 -o -
    for size in 150 401 1M; do
        prints "$(seq 999 -1 100 && seq 999 -1 100)\n" trireme run grep -p pattern=. --split-size $size b a a.gz "$@"
    done
    prints "$(seq 100 999)\n" trireme run sort --partitions 3 --tasks 3 a "$@"
    exits 3 trireme run sort --records bytes:4 a -o -
    says 'not a multiple.*--skip-bytes'
    printf 'a\0bcdefg' | exits 3 trireme run --map cat --records bytes:4 --header - -o -
    says 'binary: use --skip-bytes 4'
    printf HEAD | tee c | gzip >c.gz
    for file in c c.gz; do
        exits 3 trireme run sort --max-attempts 1 a $file "$@"
        says "$file' ends within its header"
    done
    exits 2 trireme run sort --skip-bytes 13 a -o -
    exits 0 trireme run sort a "$@" -o out
    exits 3 trireme run sort a "$@" -o out --skip-bytes 17
}

case_a_pipe_must_be_a_list_and_paths_have_fields() {
    echo x >a
    echo a | exits 2 trireme run --records path --map cat - -o -
    says '@-'
    echo a | prints "$PWD/a\t1\n" trireme run group -p by=1 --records path @- -o -
}

run_cases
