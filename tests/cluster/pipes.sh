#!/bin/sh
# Jobs in pipes: standard input as an input, the result on standard output and nothing else; whatever dies, or is not
# read to its end, nothing is left behind. And a result in one file, which appears whole or not at all.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
out=$work/out gate=$work/gate
mkdir "$work/here" && cd "$work/here" || exit 1
"$trireme" gen text --bytes 3M -o "$work/text"
tr -cs 'A-Za-z' '\n' <"$work/text" | sort | uniq -c | awk '$2 { print $2 "\t" $1 }' >"$work/want"

# piped NAME CODE ARGUMENT…: with what is in $in in a pipe; its standard output is in $work/stdout.
in=$work/text
piped() {
    name=$1 code=$2
    shift 2
    cat "$in" | timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 2 --executors 1 "$@" >"$work/stdout" 2>"$work/err"
    got=$?
    [ $got -eq "$code" ] || { fail "$name" "exit status $got, not $code"; return 1; }
    none_left
}
none_left() {
    nothing_left "$name" || return 1
    left=$(find "$work" -name '*.stdin' -o -name '.trireme-*')
    [ -z "$left" ] || { fail "$name" "left: $left"; return 1; }
}
is() { # WHAT EXPECTED, of the last one
    if [ "$1" = "$2" ]; then pass "$name"; else fail "$name" "'$1', not '$2'"; fi
}
runs() { [ -e "$gate.0" ]; }
counted() { if sort "$work/stdout" | cmp -s - "$work/want"; then pass "$name"; else fail "$name" 'another result'; fi; }

# ---- In and out ----
gzip <"$work/text" >"$work/in.gz" && in=$work/in.gz piped 'from a pipe to a pipe' 0 wordcount - -o - --report-bindings --split-size 100K && counted
grep -q 'written to standard output' "$work/err" || fail "$name" 'it is not said where the result is'
piped 'the parts in their order' 0 --map cat "$work/text" --split-size 100K -o - && cmp -s "$work/text" "$work/stdout" && pass "$name" || fail "$name" 'it is not'
in=/dev/null piped 'nothing in, nothing out' 0 wordcount - -o - && is "$(cat "$work/stdout")" ''
for tool in gzip zstd xz bzip2; do
    unpacks $tool && in=/dev/null piped "an empty result for $tool" 0 wordcount - --$tool -o - &&
        is "$($tool -dc <"$work/stdout" 2>&1; echo $?)" 0
done
piped 'the same without a reduce' 0 --map true - --gzip -o - && is "$(gzip -dc <"$work/stdout" 2>&1; echo $?)" 0
echo "$work/text" >"$work/list" && in=$work/list piped 'a list of files' 0 wordcount @- -o - && counted
"$trireme" run -n 2 -q --map 'yes | head -c 1000000; :' "$work/text" -o - 2>"$work/err" | head -1 >"$work/stdout"
name='who reads has enough'
none_left && is "$(cat "$work/stdout" "$work/err")" y
( trap '' PIPE; "$trireme" run -n 2 -q --map 'yes | head -c 1000000; :' "$work/text" -o - 2>"$work/err"; echo $? >"$work/status" ) | head -1 >"$work/stdout"
name='… and its status' && is "$(cat "$work/status")" 141
if [ -w /dev/full ]; then
    name='standard output is full'
    "$trireme" run -n 2 -q wordcount "$work/text" -o - >/dev/full 2>"$work/err"
    is "$? $(grep -c 'cannot be written to standard output: No space' "$work/err")" '5 1'
    none_left
fi

name='closed ones'
"$trireme" run -n 1 wordcount - -o - <&- 2>"$work/err"
got=$?
"$trireme" run -n 1 wordcount "$work/text" -o - >&- 2>>"$work/err"
is "$got $? $(grep -c 'is closed' "$work/err")" '3 3 2'
name='closed standard error'
if timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 1 wordcount "$work/text" -o - >"$work/stdout" 2>&-; then
    counted
else
    fail "$name" "exit status $?"
fi

# ---- The same command ----
piped 'into a directory' 0 wordcount - -o "$out" && parts "$out" >"$work/stdout" && counted
piped 'the same once more' 0 wordcount - -o "$out" && is "$(grep -c 'done already' "$work/err")" 1
head -c 1000000 "$work/text" >"$work/half" && in=$work/half piped 'other data' 3 wordcount - -o "$out" && is "$(grep -c 'has changed; use --overwrite' "$work/err")" 1
rm -r "$out"
name='other data of the same size, with the same end'
{ printf '#' && tail -c +2 "$work/text"; } >"$work/other"
run_job "$name" 0 -n 1 wordcount - -o "$out" <"$work/text" && run_job "$name" 3 -n 1 wordcount - -o "$out" <"$work/other" && pass "$name"
rm -r "$out"

# ---- What is refused ----
piped 'several outputs' 2 sessions users="$work/text" events=- -o - && is "$(wc -c <"$work/stdout")" 0
piped 'a job that fails' 1 --map 'exit 7' "$work/text" --max-attempts 1 -o - && is "$(wc -c <"$work/stdout") $(grep -c 'same command' "$work/err")" '0 0'

# ---- One file ----
file=$work/here/counts
single() { piped "$@" --single -o "$file"; }
holds() { # WHAT: the file, and there is nothing beside it
    [ "$(find "$work/here" -mindepth 1)" = "$file" ] || { fail "$name" "there is: $(find "$work/here" -mindepth 1 | head -5)"; return 1; }
    if sort "$file" | cmp -s - "$1"; then pass "$name"; else fail "$name" 'another result'; fi
}
single 'one file' 0 wordcount - --partitions 3 && holds "$work/want"
"$trireme" status "$file" 2>&1 | grep -q 'keeps no state$' || fail "$name" 'trireme status does not say why it knows nothing'
single 'it is there already' 3 wordcount - && holds "$work/want"
grep -q "'$file' already exists: use --overwrite to replace it" "$work/err" || fail "$name" 'it is not said'
single 'a failure leaves the old one' 1 --overwrite --map 'exit 1' - --max-attempts 1 && [ -d "$work/here/.counts.trireme" ] &&
    rm -r "$work/here/.counts.trireme" && holds "$work/want"
sort "$work/text" >"$work/sorted"
single 'it is replaced' 0 --overwrite --map cat - --split-size 100K && holds "$work/sorted"
mkdir "$work/data" && cp "$work/text" "$work/data/a" && echo old >"$work/data/b"
piped 'of a directory in which it lies' 0 --single --overwrite --map cat "$work/data" "$work/data/b*" "$work/data/b" -o "$work/data/b" &&
    { cat "$work/text"; echo old; } | cmp - "$work/data/b" && pass "$name"
chmod 640 "$file"
single 'in place' 0 --overwrite --map "tr -cs A-Za-z '\n'" --reduce count "$file" && holds "$work/want"
[ "$(stat -c %a "$file")" = 640 ] || fail "$name" 'its permissions have changed'
rm "$file"
mkdir "$file" && single 'a directory' 3 wordcount - --overwrite && [ -d "$file" ] && rmdir "$file" && pass "$name"
begin_single() {
    "$trireme" run --unwatched="$gate" -n 3 --executors 1 --map "cat; : >'$gate'.\$TRIREME_TASK; [ \$TRIREME_TASK = 0 ] || while [ ! -e '$gate' ]; do sleep 0.1; done" \
        --split-size 500K --single "$@" -o "$file" - <"$work/text" >"$work/stdout" 2>"$work/err" &
    job=$!
}
name='interrupted'
echo old >"$file"
begin_single --overwrite
await 'a task runs' runs || fail "$name" "$why"
is_known() { "$trireme" status "$file" 2>/dev/null | grep -q '^stream.*running'; }
await 'trireme status knows it' is_known || fail "$name" "$why"
kill -TERM $job
wait $job
is "$? $(cat "$file") $("$trireme" status "$file" | head -1 | grep -c 'run the same command')" '4 old 1'
name='the same command goes on'
: >"$gate"
begin_single --overwrite
wait $job && holds "$work/sorted"
name='it has come meanwhile'
rm "$file" "$gate" "$gate".*
begin_single
await 'a task runs' runs || fail "$name" "$why"
echo new >"$file"
: >"$gate"
wait $job
is "$? $(cat "$file")" '3 new'
name='what is done is passed on later'
rm "$file" "$gate"
begin_single --overwrite
wait $job && holds "$work/sorted"
rm "$file"

# ---- CSV and JSON: another program reads the same bytes and the same numbers ----
cat >"$work/odd.py" <<'ODD'
import csv, json, random, sys
random.seed(7)
keys = sorted({bytes(random.choice(b'a,"\\;\r \'\x00\x01\x7f\x80\xa4\xc3\xe2\xed\xff') for _ in range(random.randrange(9))) for _ in range(3000)})
want = {key: random.choice((random.uniform(-9, 9), random.random() * 10.0 ** random.randrange(-320, 308), 2.0 ** 70, -0.0)) for key in keys}
if sys.argv[1] == 'make':
    sys.stdout.buffer.write(b''.join(b'%s\t%s\n' % (key, repr(value).encode()) for key, value in want.items()))
    sys.exit()
text = open(sys.argv[2], encoding='utf-8', errors='surrogateescape', newline='')
rows = csv.reader(text) if sys.argv[1] == 'csv' else map(json.loads, text.read().split('\n')[:-1])
got = {key.encode('utf-8', 'surrogateescape'): repr(float(value)) for key, value in rows}
sys.exit(got != {key: repr(value) for key, value in want.items()})
ODD
if command -v python3 >/dev/null 2>&1 && python3 "$work/odd.py" make >"$work/odd"; then
    for format in csv json; do
        in=$work/odd piped "--format $format" 0 --reduce max - -o - --format $format &&
            python3 "$work/odd.py" $format "$work/stdout" && pass "$name" || fail "$name" 'it is not read back'
    done
else
    skip '--format' 'there is no python3'
fi
piped '--format of what has no columns' 2 terasort - -o - --format csv && pass "$name"

# ---- Deaths ----
# begin NAME: a job of standard input whose tasks wait for the gate
begin() {
    name=$1
    rm -f "$gate" "$gate".*
    "$trireme" run -n 3 --executors 1 --map ": >'$gate'.\$TRIREME_TASK; while [ ! -e '$gate' ]; do sleep 0.1; done; cat" \
        --split-size 500K - -o - <"$work/text" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'a task runs' runs || fail "$name" "$why"
}
end() { # CODE
    wait $job
    got=$?
    [ $got -eq "$1" ] || { fail "$name" "exit status $got, not $1"; return 1; }
    none_left
}
begin 'mpirun dies' && {
    kill -9 "$(mpirun_of $job)"
    : >"$gate"
    end 0 && cmp "$work/text" "$work/stdout" && pass "$name"
}
begin 'it is told to stop' && { kill -TERM $job; end 4 && is "$(wc -c <"$work/stdout") $(grep -c 'same command' "$work/err")" '0 0'; }
begin 'the launcher is killed' && { # mpirun cleans up, although nobody reads what it relays
    session=pid.$(mpirun_of $job)
    before=$(find "$work/scratch" -maxdepth 2 -name "$session" -o -name 'prterun.*' | wc -l)
    kill -9 $job
    : >"$gate"
    end 137 && is "$((before > 0)) $(find "$work/scratch" -name "$session")" '1 '
}

# While it still reads
mkfifo "$work/fifo"
keeps() { [ -s "$(find . -name '*.stdin' | head -1)" ]; }
for signal in INT KILL; do
    name="SIG$signal while it reads"
    sleep 1000 >"$work/fifo" &
    writer=$!
    env --default-signal=INT "$trireme" run wordcount - "$work/text" -o - <"$work/fifo" >"$work/stdout" 2>"$work/err" &
    job=$!
    echo word >"$work/fifo"
    await 'it keeps what it reads' keeps || fail "$name" "$why"
    kill -$signal $job
    wait $job
    kill $writer
    none_left && pass "$name"
done
finish
