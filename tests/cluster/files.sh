#!/bin/sh
# Files as people save them. `trireme test` runs the jobs, except where the launcher is what is tested.
command -v python3 >/dev/null 2>&1 || { echo 'skipped: there is no python3'; exit 77; }
. "${srcdir:-.}/tests/cluster/lib.sh"
plain_file_system

for part in forms cases tables; do
    mkdir "$work/$part"
    if (cd "$work/$part" && python3 -B "$srcdir/tests/cluster/file_$part.py" "$trireme" >"$work/err" 2>&1); then
        pass "$part: $(tail -n 1 "$work/err")"
    else
        cat "$work/err"
        fail "$part" 'see above'
    fi
done

printf 'b\tx\n' >"$work/right"
if printf 'b\t1\n' | { printf 'b\tx\n' | run_job 'two pipes' 0 join left=/dev/fd/7 right=/dev/stdin -o "$work/out"; } 7<&0 &&
    [ "$(parts "$work/out")" = "$(printf 'b\t1\tx')" ] && [ -z "$(find "$work" -name '.out.stdin*')" ]; then
    pass 'two pipes'
else
    fail 'two pipes' 'another result, or a copy is left'
fi

printf 'a,b\n1,2\n' >"$work/table"
if run_job 'an unknown column' 3 top -p field=c --records csv --header "$work/table" -o "$work/top" &&
    grep -q "error: .*no column 'c'" "$work/err" && ! grep -q 'failed' "$work/err"; then
    pass 'an unknown column is not retried'
else
    fail 'an unknown column' 'it is retried, or not named'
fi

printf '\357\273\277localhost slots=2\r\n' >"$work/hosts"
if run_job 'a hostfile from Windows' 0 -q -n 1 --hostfile "$work/hosts" wordcount "$work/right" -o "$work/words" &&
    [ ! -s "$work/err" ]; then
    pass 'a hostfile from Windows'
else
    fail 'a hostfile from Windows' 'mpirun complains'
fi
out=$work/$(printf 'o\033[31m')
if run_job 'a name with escape codes' 0 -q wordcount "$work/right" -o "$out" &&
    "$trireme" log "$out" | grep -qF 'o?[31m'; then
    pass 'a name with escape codes'
else
    fail 'a name with escape codes' 'log prints them'
fi
finish
