#!/bin/sh
# Kernels that follow the manual are right, and the usual mistakes get a warning.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_warning_of_many_tasks_is_shown_once_and_explained() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_warning(task, "odd line %s", line->data);
    if (!strcmp(line->data, "99"))
        trm_warning(task, "the last one");
    return 0;
}
TRM_JOB(k, .in = {{.map = map}});
END
    seq 99 >in
    for command in 'run -n 2 -o out' test; do
        exits 0 trireme $command --split-size 20 ./k.so in
        says 'warning: the last one$'
        [ "$(grep -c 'warning: odd line [0-9]' "$work/err")" = 1 ]
    done
    trireme explain out | grep -q 'Warning: the last one'
}

run_cases
