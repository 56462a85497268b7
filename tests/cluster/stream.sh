#!/bin/sh
# Any program as map and reduce: the result is that of the same programs in a pipe, whatever habits they have.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
tab=$(printf '\t')
sizes='--executors 2 --split-size 200K'

"$trireme" gen text --bytes 2M -o "$work/text" || exit 1
tr -s ' ' '\n' <"$work/text" | grep . | sort | uniq -c | awk '{ print $2 "\t" $1 }' >"$work/counts"

# A map and a reduce as people have them from Hadoop's streaming. awk is on every machine.
cat >"$work/tokens" <<'EOF'
#!/bin/sh
exec awk '{ for (i = 1; i <= NF; i++) print $i "\t" 1 }'
EOF
cat >"$work/add" <<'EOF'
#!/bin/sh
exec awk -F '\t' 'NR > 1 && $1 "" != last { print last "\t" n; n = 0 } { last = $1 ""; n += $2 } END { if (NR) print last "\t" n }'
EOF
chmod +x "$work/tokens" "$work/add"

# stream NAME EXPECTED ARGUMENT…: what it writes, sorted, is EXPECTED.
stream() {
    name=$1 expected=$2
    shift 2
    rm -rf "$work/out"
    # shellcheck disable=SC2086
    run_job "$name" 0 -n 2 $sizes "$@" -o "$work/out" && nothing_left "$name" || return 1
    parts "$work/out" | sort | cmp -s - "$expected" && pass "$name" || fail "$name" 'the output is not what it must be'
}

# ---- What it is for ----
stream 'map and reduce' "$work/counts" --map "$work/tokens" --reduce "$work/add" "$work/text"
stream 'a ready-made reduce' "$work/counts" "$work/text" --map "$work/tokens" --reduce sum
stream 'lines are counted' "$work/counts" --map "tr -s ' ' '\n' | grep ." --reduce count "$work/text"

stream 'a combiner' "$work/counts" --map "$work/tokens" --combine "$work/add" --reduce "$work/add" "$work/text"
made=$(sed -n 's/.*"map_records_out": *\([0-9]*\).*/\1/p' "$work/out/_SUCCESS")
[ "$made" -lt "$(awk '{ n += NF } END { print int(n / 2) }' "$work/text")" ] || fail "$name" "$made lines were sent"

awk '{ print $1 "\t" (NR * 7919) % 10007 / 4 - 1000 }' "$work/text" >"$work/numbers"
for how in min max; do
    awk -F '\t' -v how=$how '!($1 in best) || (how == "min" ? $2 < best[$1] : $2 > best[$1]) { best[$1] = $2 + 0 }
        END { for (key in best) print key "\t" best[key] }' "$work/numbers" | sort >"$work/expected"
    stream "reduce only: $how" "$work/expected" --reduce $how "$work/numbers"
done

# Lines reach reduce as they were, with tabs or without, by key and otherwise in the order of the input.
printf 'b\nc\t1\t2\na\t\nb\tx\nb\n\na\n' >"$work/odd"
sort -s -t "$tab" -k 1,1 "$work/odd" >"$work/sorted"
rm -rf "$work/out"
name='lines are left as they are'
run_job "$name" 0 -n 1 --executors 1 --reduce cat "$work/odd" -o "$work/out" &&
    { parts "$work/out" | cmp -s - "$work/sorted" && pass "$name" || fail "$name" 'they are not'; }

# Without a reduce the output is what the programs write, in the order of the input.
rm -rf "$work/out"
name='map alone'
tr a-z A-Z <"$work/text" >"$work/expected"
# shellcheck disable=SC2086
run_job "$name" 0 -n 2 $sizes --map 'tr a-z A-Z' "$work/text" -o "$work/out" &&
    { parts "$work/out" | cmp -s - "$work/expected" && pass "$name" || fail "$name" 'the output is not that of the program'; }

# ---- Records of several lines ----
printf abcdefgh >"$work/eight"
# Each part of the output is of one process: a record that was cut would begin there.
awk 'BEGIN { for (i = 0; i < 2000; i++) printf "@%d\nACGT\n+\n@@%d\n", i, i }' >"$work/reads"
awk 'BEGIN { print "head"; for (i = 0; i < 2000; i++) printf ">%d\nAC\n\n", i; printf ">end" }' >"$work/sequences"
awk 1 "$work/sequences" >"$work/expected"
rm -rf "$work/out"
name='records of four lines'
run_job "$name" 0 -n 2 --executors 1 --records lines:4 --split-size 1K --map 'paste - - - -' "$work/reads" -o "$work/out" &&
    { parts "$work/out" | tr '\t' '\n' | cmp -s - "$work/reads" && [ -s "$work/out/part-00001" ] && pass "$name" || fail "$name" 'they are others, or of one task'; }
rm -rf "$work/out"
name='rows of CSV'
awk 'BEGIN { for (i = 0; i < 2000; i++) printf "%d,\"a\n\"\"b,\"\"\n\",5\" pipe\n", i }' >"$work/rows"
run_job "$name" 0 -n 2 --executors 1 --records csv --split-size 1K --map 'echo row; cat' "$work/rows" -o "$work/out" &&
    { parts "$work/out" | grep -v row | cmp -s - "$work/rows" && parts "$work/out" | grep -A 1 row | grep -v '^row\|^--' >"$work/first" &&
        [ "$(wc -l <"$work/first")" -gt 20 ] && ! grep -v '^[0-9]*,"a$' "$work/first" && pass "$name" || fail "$name" 'they are others'; }
# Names of columns: each process gets those of its file first; what is written as it was read begins with them.
name='names of columns'
rm -rf "$work/out"
awk 'BEGIN { print "id,\"a\nname\""; for (i = 0; i < 2000; i++) printf "%d,\"a\nb\"\n", i }' >"$work/names.csv"
awk 'BEGIN { print "other,id"; for (i = 2000; i < 3000; i++) printf "x,%d\n", i }' >"$work/others.csv"
awk 'BEGIN { for (i = 0; i < 3000; i++) print i }' | sort >"$work/ids"
ids='awk -F , "{ gsub(/\"[^\"]*\"/, \"q\") } NR == 1 { other = \$1 == \"other\"; print \"names\"; next } other { print \$2 } !other && /^[0-9]/ { print \$1 }"'
run_job "$name" 0 -n 2 --executors 1 --records csv --header --split-size 1K --map "$ids" "$work/names.csv" "$work/others.csv" -o "$work/out" && {
    parts "$work/out" | grep -v names | sort | cmp -s - "$work/ids" && [ "$(parts "$work/out" | grep -c names)" -gt 10 ] && pass "$name" ||
        fail "$name" 'a process has none, or those of another file'
}
rm -rf "$work/out"
name='a line of names'
{ echo names; cat "$work/text"; } >"$work/named"
run_job "$name" 0 -n 2 --executors 2 --split-size 200K --header --map 'sed "1s/^names\$/NAMES/"' "$work/named" -o "$work/out" &&
    { parts "$work/out" | grep -vx NAMES | cmp -s - "$work/text" && [ "$(parts "$work/out" | grep -cx NAMES)" = "$(find "$work/out" -name 'part-*' | wc -l)" ] && pass "$name" || fail "$name" 'not each process has it once'; }
rm -rf "$work/out"
name='a sorted table keeps them'
: >"$work/empty.csv"
run_job "$name" 0 -n 2 --partitions 3 --split-size 1K --records csv --header sort -p key=1n "$work/empty.csv" "$work/names.csv" -o "$work/out" &&
    run_job "$name" 0 -n 2 --partitions 3 --split-size 1K --records csv --header sort -p key=1n "$work/out" -o "$work/whole.csv" --single &&
    { cmp -s "$work/whole.csv" "$work/names.csv" && [ "$(grep -c '^id' "$work/out"/part-* | grep -c ':1$')" = 3 ] && pass "$name" || fail "$name" 'in some part they are missing, or there twice'; }
rm -rf "$work/out"
name='a joined one has those of both'
printf 'note,id\nn,7\n' >"$work/notes.csv"
run_job "$name" 0 -n 1 --records csv --header join left="$work/others.csv" right="$work/notes.csv" -p left-field=2 -p right-field=2 -p left-outer -o "$work/whole.csv" --single --overwrite &&
    { [ "$(head -n 1 "$work/whole.csv")" = id,other,note ] && [ "$(wc -l <"$work/whole.csv")" = 1001 ] && pass "$name" || fail "$name" "it has $(head -n 1 "$work/whole.csv")"; }
joined() { "$trireme" test -q --records csv --header join left="$work/others.csv" right="$work/notes.csv" -p left-field=2 -p right-field=2 "$@" 2>"$work/err" | grep '^id\|^7\|^2000' | sort -u | xargs; }
name='fields without a partner stay under their names'
[ "$(joined -p left-outer -p right-outer) $(joined -p unpaired)" = '2000,x, 7,,n id,other,note 2000,x id,other' ] && pass "$name" || fail "$name" 'they do not'
rm -rf "$work/out"
name='records that begin with a mark'
run_job "$name" 0 -n 2 --executors 1 --records 'begin:>' --split-size 1K --map cat "$work/sequences" -o "$work/out" &&
    { parts "$work/out" | cmp -s - "$work/expected" && pass "$name" || fail "$name" 'they are others'; }
for part in "$work/out"/part-*; do
    case $(head -c 2 "$part") in '>'? | he) ;; *) fail "$name" "$part begins within one" ;; esac
done
run_job 'whole files' 0 -n 1 --records file --map 'wc -c' "$work/reads" "$work/sequences" -o "$work/sizes" &&
    { [ "$(parts "$work/sizes" | xargs)" = "$(wc -c <"$work/reads") $(wc -c <"$work/sequences")" ] && pass "$name" || fail "$name" 'they are cut'; }
run_job 'records of so many bytes' 0 -n 1 --executors 1 --records bytes:4 --map 'wc -c' "$work/eight" -o "$work/counted" &&
    { [ "$(parts "$work/counted" | xargs)" = 8 ] && pass "$name" || fail "$name" 'the program gets more'; }
printf 'a\nb\0c\0d' >"$work/names" && printf 'a b\nc\nd\n' >"$work/expected"
stream 'a zero byte as delimiter' "$work/expected" --records 'end:\0' --split-size 2 --map "tr '\n\0' ' \n'" "$work/names"
printf 'a\nb\n\nc\n\nd\n' >"$work/paragraphs"
stream 'blank lines' "$work/expected" --records 'begin:\n' --split-size 1 --map 'xargs -r' "$work/paragraphs"
head -n 7 "$work/reads" >"$work/seven"
begun=1 refused 'the last record is cut' 3 'ends within a record of 4 lines' -n 1 --records lines:4 --map cat "$work/seven"
begun=0
refused 'a job with records of its own' 2 'leave out --records' -n 1 --records lines:4 terasort "$work/reads"

# ---- Compressed output, also of what does not shrink ----
{ head -c 300K "$work/text"; gzip -1 <"$work/text" | head -c 600K; echo; } >"$work/mixed"
for tool in xz bzip2; do
    unpacks $tool && run_job "--$tool" 0 -n 1 --$tool --map cat "$work/mixed" -o "$work/$tool" &&
        { $tool -dc "$work/$tool"/part-*.?z* | cmp -s - "$work/mixed" && pass "$name" || fail "$name" 'it holds something else'; }
done

# ---- Pairs of any bytes ----
rm -rf "$work/out"
name='pairs'
first='\1\0\0\0\3\0\0\0b\n\0\t' second='\2\0\0\0\0\0\0\0a\n'
printf "$second$first$first" >"$work/expected"
run_job "$name" 0 -n 1 --partitions 1 -p pairs --map "cat >/dev/null; printf '$first$second$first'" --reduce cat "$work/eight" -o "$work/out" &&
    { parts "$work/out" | cmp -s - "$work/expected" && pass "$name" || fail "$name" 'they are others'; }
run_job 'pairs are counted' 0 -n 1 --partitions 1 -p pairs --map "cat >/dev/null; printf '$first$second$first'" --reduce count "$work/eight" -o "$work/pairs" &&
    { [ "$(parts "$work/pairs" | tr '\t\n' '  ')" = 'a\n 1 b 2 ' ] && pass "$name" || fail "$name" 'in another way'; }
rm -rf "$work/out"
run_job 'pairs as text' 0 -n 1 -p pairs --format json --map "cat >/dev/null; printf '$first'" "$work/eight" -o "$work/out" &&
    { [ "$(parts "$work/out")" = '["b","\n\u0000\t"]' ] && pass "$name" || fail "$name" 'it is other text'; }
refused 'text is no pairs' 1 "the output of 'cat' is not in pair format" -n 1 --max-attempts 1 -p pairs --map cat "$work/reads"
refused 'half a pair' 1 'ends in the middle of a pair' -n 1 --max-attempts 1 -p pairs --map "printf '$first' | head -c 9" "$work/eight"

# ---- Habits of programs ----
: >"$work/nothing"
sort "$work/text" >"$work/all"
stream 'reads nothing' "$work/nothing" --map=: "$work/text"
stream 'closes its output first' "$work/nothing" --map 'exec >&-; cat >&2' "$work/text"
printf 'b x\r\na\nno end' >"$work/cut"
awk 1 "$work/cut" | tr -d '\r' | sort >"$work/lines"
stream 'mixed line ends, and none' "$work/lines" --map cat "$work/cut"
stream 'closes its input first' "$work/nothing" --map 'exec <&-; sleep 0.2' "$work/text"
stream 'stops reading' "$work/nothing" --map 'sed 1q >/dev/null' "$work/text"
refused 'leaves its work in the background' 1 'left processes running' -n 1 --map 'cat; sleep 1000 &' "$work/odd"
sort "$work/odd" >"$work/few"
stream 'says a lot on standard error' "$work/all" --map 'tee /dev/stderr' "$work/text"
stream 'a gigabyte on standard error, in one line' "$work/few" --memory 200M --map 'head -c 1G /dev/zero >&2; cat' "$work/odd"
stream 'keeps a log' "$work/all" --map "echo begun >>$work/log; cat" "$work/text"
stream 'writes before it reads' "$work/all" --map 'yes x | head -c 3000000; cat' --reduce 'grep -vx x' "$work/text"

refused 'ends with a status' 1 "failed 2 times.*: 'exit 3' ended with status 3" -n 2 --executors 1 --max-attempts 2 --map 'exit 3' "$work/odd"
refused 'is not found' 1 "'none.py' ended with status 127: a program was not found" -n 1 --max-attempts 1 --map none.py "$work/odd"
refused 'a map ends before its combiner' 1 "'cat; exit 3' ended with status 3" -n 1 --max-attempts 1 --map 'cat; exit 3' --combine cat --reduce cat "$work/odd"
grep -q -e '--map ended with status 3' "$work/err" || fail "$name" 'it is not said which'
refused 'a combiner fails' 1 "ended with status 4" -n 1 --max-attempts 1 --map cat --combine 'cat; exit 4' --reduce cat "$work/odd"
refused 'a combiner alone' 2 'requires commands for both' -n 1 --combine cat --reduce cat "$work/odd"
refused 'is killed' 1 'killed by signal 9' -n 1 --executors 1 --max-attempts 1 --map 'echo these are my last words >&2; kill -9 $$' "$work/odd"
grep -q 'these are my last words' "$work/err" || fail "$name" 'they are not said'
refused 'writes without end, whatever it is told' 1 'was killed after --task-timeout of 0.5 s' -n 1 --executors 1 --max-attempts 1 --task-timeout 0.5s \
    --map 'trap "" TERM; while :; do echo x; done' "$work/odd"
[ "$sanitized" = 1 ] || refused 'writes one line without end' 1 'failed' -n 1 --executors 1 --memory 100M --max-attempts 1 --map 'cat /dev/zero' "$work/odd"
mkdir "$work/small"
if mount -t tmpfs -o size=3m trireme-test "$work/small" 2>/dev/null; then
    run_job 'fills the disk' '[15]' -n 1 --executors 1 --map yes "$work/odd" -o "$work/small/out" --state "$work/state" &&
        { grep -q 'No space left' "$work/err" && [ -z "$(find "$work/small" -size +0 -name 'part-*')" ] && pass "$name" || fail "$name" 'it is not said, or the disk stays full'; }
    umount "$work/small"
else
    skip 'fills the disk' 'no file system can be mounted here'
fi
refused 'no number to add' 1 'no number after a tab, for --reduce sum: "b"' -n 1 --reduce sum "$work/odd"
refused "an argument that is mpirun's" 2 'write .*OPTION=:' -n 1 --map : "$work/odd"
refused 'a command and a job' 3 "wordcount" -n 1 --map cat wordcount

# ---- What it knows of a task ----
mkdir "$work/files"
printf '1\n2\n' >"$work/files/a b"
printf '3\n' >"$work/files/c"
printf '%s\n' "$work/files/a b" "$work/files/c" >"$work/expected"
stream 'a process for each file' "$work/expected" --map 'cat >/dev/null; echo "$TRIREME_FILE"' -p per-file "$work/files"
refused 'the file of the process that fails' 1 'files/a b: ' -n 1 --max-attempts 1 --map 'cat; [ "${map_input_file##*/}" = c ]' -p per-file "$work/files"
stream 'totals' "$work/nothing" -p totals=odd,lines --map "awk '{ print \"reporter:counter:mine,lines,2\" >\"/dev/stderr\" }'" "$work/text"
grep -q "\"lines\": *$(($(wc -l <"$work/text") * 2))" "$work/out/_SUCCESS" || fail "$name" 'they are not in _SUCCESS'

# ---- While it runs ----
# A script whose task $1 waits until $work/gate is there, and then goes on as COMMAND.
waits_then() {
    rm -rf "$work/out" "$work/gate" "$work/waits"
    cat >"$work/mine" <<EOF
#!/bin/sh
[ "\$TRIREME_TASK" != $1 ] || { : >"$work/waits"; while [ ! -e "$work/gate" ]; do sleep 0.1; done; }
exec $2
EOF
    chmod +x "$work/mine"
}
begin() {
    timeout -k 60 "$JOB_SECONDS" "$trireme" run "$@" "$work/text" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'a task waits' test -e "$work/waits" || fail "$name" "$why"
}

name='a program that changes'
waits_then 1 cat
begin -n 1 --executors 1 --split-size 200K --map "$work/mine"
await 'the first task is committed' test -e "$work/out/part-00000" || fail "$name" "$why"
echo '# better' >>"$work/mine"
: >"$work/gate"
wait $job
got=$?
[ $got = 1 ] && grep -q "a file named in '$work/mine' has changed since the job began" "$work/err" &&
    grep -q 'are done and kept.*; fix the error, then run the same command' "$work/err" && pass "$name" ||
    fail "$name" "exit status $got"
name='another version goes on'
run_job "$name" 3 -n 1 --executors 1 --split-size 200K --map "$work/mine" "$work/text" -o "$work/out" &&
    { grep -q 'which --map names, has changed' "$work/err" && pass "$name" || fail "$name" 'it is not said that it has changed'; }
name='a changed program whose name has a space'
mkdir "$work/my files"
cp "$work/tokens" "$work/my files/tokens"
stream "$name" "$work/counts" --map "'$work/my files/tokens'" --reduce sum "$work/text"
echo '# better' >>"$work/my files/tokens"
# shellcheck disable=SC2086
run_job "$name" 3 -n 2 $sizes --map "'$work/my files/tokens'" --reduce sum "$work/text" -o "$work/out"

name='a rank dies'
no_process_left || fail "$name" "$why" # the victim must be this job's
waits_then 3 "$work/tokens"
# shellcheck disable=SC2086
begin -n 3 $sizes --map "$work/mine" --reduce "$work/add"
victim=$(own_processes | while read -r pid command; do
    [ "$command" != trireme ] || ! tr '\0' '\n' <"/proc/$pid/environ" | grep -qx OMPI_COMM_WORLD_RANK=1 || echo "$pid"
done)
kill -9 "$victim"
touch "$work/mine" # the same program
: >"$work/gate"
wait $job
got=$?
[ $got = 0 ] && nothing_left "$name" && parts "$work/out" | sort | cmp -s - "$work/counts" && pass "$name" ||
    fail "$name" "exit status $got, or another result"

finish
