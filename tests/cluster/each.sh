#!/bin/sh
# A command for each value: all are run once, whatever dies in the middle; what they print is in the order of the
# values; one that fails costs itself alone, and the same command runs it again and no other.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
out=$work/out ran=$work/ran in=$work/in
: >"$in"

# each NAME CODE COMMAND OPTION…: for the lines of $in. Only the cases that give -n pay for an mpirun.
each() {
    name=$1 code=$2 command=$3
    shift 3
    timeout -k 60 "$JOB_SECONDS" "$trireme" each "$command" -q --executors 4 -o "$out" "$@" <"$in" >"$work/stdout" 2>"$work/err"
    got=$?
    [ $got -eq "$code" ] || { fail "$name" "exit status $got, not $code"; return 1; }
    nothing_left "$name"
}
is() { # WHAT EXPECTED, of the last one
    if [ "$1" = "$2" ]; then pass "$name"; else fail "$name" "'$1', not '$2'"; fi
}
clear() { rm -rf "$out" "$ran"; }

# ---- Values ----
seq 100 >"$in" && each 'by number' 0 'expr {} "*" 2' -n 2 --executors 2 && is "$(parts "$out" | md5sum)" "$(seq 2 2 200 | md5sum)"
is "$(parts "$out/log" | awk -F '\t' 'NR == 1 { print $1, $7 } NR == 43 { print $1, $6, $7, $8, $9 }' | xargs)" 'Seq Exitval 42 3 0 0 expr 42 * 2'
run_job 'its result as an input' 0 --map cat "$out" -o - && is "$(grep -c . "$work/stdout")" 100
clear
plain_file_system # quoting does not depend on it
printf '%s\n' "it's" 'a  b' '$(touch x)' '-n' '*' '' 'ä\n' >"$in" && each 'odd ones, without a shell' 0 'printf %s,' -d '\n' && is "$(parts "$out")" "it's,a  b,\$(touch x),-n,*,,ä\\n,"
clear
printf '%s\n' "it's" 'a  b' '$(touch x)' '-n' '*' '' 'ä\n' >"$in" && each 'odd ones, with a shell' 0 'printf "%s|" {}; :' -d '\n' && is "$(parts "$out")" "it's|a  b|\$(touch x)|-n|*||ä\\n|"
clear
each 'within quotes' 0 'printf "%s|" "<{}>" '"'{/}' \"\$(printf %s {} \"{}\")\" \`echo \"{}\"\`" ::: "it's" 'a  b/$x' '"' &&
    is "$(parts "$out")" "<it's>|it's|it'sit's|it's|<a  b/\$x>|\$x|a  b/\$xa  b/\$x|a|b/\$x|<\">|\"|\"\"|\"|"
clear
each 'never run' 1 "cat <<EOF
{}
EOF
    # don't
    echo \"{}\"; (echo \$(({})))" ::: "\$(touch '$ran')" "\`touch '$ran'\`"
[ ! -e "$ran" ] || fail "$name" 'a value was'
clear
printf 'a/b\0c\n' >"$in" && each 'bytes 0' 2 'echo {}/x'
grep -q 'value 1 contains a zero byte' "$work/err" && pass "$name" || fail "$name" 'it is not said'
each 'numbers' 0 "echo \$(({} * 2)); # don't
    echo {}>&1" ::: 1 2 && is "$(parts "$out" | xargs)" '2 1 4 2'
clear
each 'here-documents, comments, functions' 0 "cat <<-EOF
	it's {} \"{}\" \$(printf %s, {})
	EOF
    f() { printf '%s|' \"{}\" \\{} \$1; }; f \${#} # don't" ::: 'a  *' && is "$(parts "$out")" "it's a  * \"a  *\" a  *,
a  *|{}|0|"
clear
each 'a quoted here-document' 2 "cat <<'EOF'
{}
EOF" ::: 1 && is "$(grep -c 'write <<WORD' "$work/err") $(find "$work" -name 'out*')" '1 '
clear
each 'no number' 1 'echo $((1 + {} + 1))' ::: '2 2' 3 && is "$(parts "$out")" 5
clear
each 'two lists' 0 echo ::: a b ::: 1 2 && is "$(parts "$out" | xargs)" 'a 1 a 2 b 1 b 2'
clear
each 'parts of a value' 0 'echo {#} {} {.} {/} {//} {/.}' ::: a/b.c d .e /f && is "$(parts "$out" | xargs)" \
    '1 a/b.c a/b b.c a b 2 d d d . d 3 .e .e .e . .e 4 /f /f f / f'
clear
: >"$in" && each 'none' 0 'echo'  && is "$(parts "$out")" ''
clear
many=300 # more than one task writes the output
seq $many >"$in" && each 'many, which open their output anew' 0 'echo {} >/dev/stdout' --executors 1 && is "$(parts "$out" | md5sum)" "$(seq $many | md5sum)"
clear

# ---- Commands that fail ----
slow_file_system
touch "$work/broken"
try="echo {} >>'$ran'; echo said {} >&2; [ {} != 7 ] && [ {} != 9 ] || [ ! -e '$work/broken' ] && echo {}"
seq 12 >"$in" && each 'two fail' 1 "$try" -n 2 && is "$(parts "$out/failed" | xargs) $(parts "$out" | wc -l)" '7 9 10'
grep -q '2 of 12 commands have failed' "$work/err" || fail "$name" 'it is not said how many'
is "$(parts "$out/stderr" | sort | md5sum)" "$(seq 12 | sed 's/^/said /' | sort | md5sum)"
told=$("$trireme" status "$out")
is "$? $(echo "$told" | grep -c '^each: 2 commands have failed, exit status 1; ')" '1 1'
seq 12 | "$trireme" each "$try" -o "$out" >"$work/said" 2>&1
grep -q '10 of 12 commands are done already' "$work/said" && pass 'they fail once more' || fail 'they fail once more' 'it is not said what is done'
seq 12 >"$in" && each 'they fail again' 1 "$try" && is "$(sort -n "$ran" | uniq -c | awk '$1 > 1 { print $2 }' | xargs)" '7 9'
rm "$work/broken"
seq 12 >"$in" && each 'and then do not' 0 "$try" -n 2 && is "$(parts "$out" | xargs) $(wc -l <"$ran")" '1 2 3 4 5 6 7 8 9 10 11 12 18'
[ ! -s "$out/failed/part-00000" ] || fail "$name" 'something is left of the failures'
seq 12 >"$in" && each 'all are done' 0 "$try" && is "$(wc -l <"$ran")" 18
seq 13 >"$in" && each 'one more value' 0 "$try" && is "$(parts "$out" | xargs) $(wc -l <"$ran")" "$(seq 13 | xargs) 19"
each 'fewer, in another order, one of them twice' 0 "$try" ::: 5 14 2 5 && is "$(parts "$out" | xargs) $(tail -n +20 "$ran" | sort -n | xargs)" '5 14 2 5 5 14'
each 'a value that comes back' 0 "$try" ::: 9 && is "$(parts "$out" | xargs) $(wc -l <"$ran")" '9 21'
each 'another command' 3 echo ::: 9 && is "$(parts "$out" | xargs)" 9
rm -r "$out/.each" && each 'done, without saved results' 0 "$try" ::: 9 && each 'which other values need' 3 "$try" ::: 9 1 && is "$(wc -l <"$ran")" 21
each 'all again' 0 "$try" --overwrite ::: 9 1 && is "$(wc -l <"$ran")" 23
clear

seq 2 >"$in" && each 'both fail' 1 "echo {}; exit {}" -o "$work/new/out" && rm -r "$work/new/out" &&
    each 'its output was removed' 1 "echo again {}; exit {}" -o "$work/new/out" && is "$(parts "$work/new/out" | xargs)" 'again 1 again 2'

seq 3 >"$in" && each 'tried again' 0 "echo {}; echo {} >/dev/stderr; echo {} >>'$ran'; [ \$(grep -c {} '$ran') -gt 1 ]" --retries 3 \
    --unwatched="$ran" &&
    is "$(parts "$out" | xargs) $(sort "$ran" | xargs)" '1 2 3 1 1 2 2 3 3'
clear
each 'takes too long' 1 'eval {}' --timeout 0.5 ::: 'trap "" TERM; sleep 1000' 'trap "exit 0" TERM; sleep 1000 & wait' \
    '(trap "" TERM; sleep 1000) & trap "exit 0" TERM; wait' 'exec timeout 1000 sleep 1000' &&
    is "$(parts "$out/log" | awk -F '\t' 'NR > 1 { print $7, $8 }' | xargs)" '0 9 0 15 0 9 0 15'
clear
seq 2 >"$in" && each 'leaves its work in the background' 1 'echo {}; [ {} = 1 ] && sleep 0.1 || sleep 1000 >&- 2>&- &' &&
    is "$(parts "$out" | xargs) $(parts "$out/failed") $(parts "$out/stderr" | grep -c 'were killed')" '1 2 2 1'
clear
seq 3 >"$in" && each 'writes without end' 1 'echo {}; [ {} != 2 ] || while :; do echo y; done' --timeout 0.2 &&
    is "$(parts "$out" | grep -v y | xargs) $(parts "$out/failed")" '1 2 3 2'
clear
printf '1\n2\r\n3' >"$in" && each 'says a lot on standard error, without an end of its list' 0 'head -c 20M /dev/zero >&2; exec >&- 2>&-; : {}' &&
    is "$(parts "$out/stderr" | wc -c)" $((60 << 20))
clear

# As many at a time as fit: without -n.
alone() { name=$1 && shift && timeout -k 60 "$JOB_SECONDS" "$trireme" each "$@" --report-bindings -o "$out" ::: 1 >"$work/err" 2>&1; }
alone 'all cores for a command' 'nproc; : {}' --cores 256
is "$(grep -c ' 1 executor with' "$work/err") $(parts "$out")" "1 $(nproc)"
clear
alone 'all memory for a command' true --memory 64T
is "$(grep -c ' 1 executor with 67108864 MiB' "$work/err") $(grep -c 'warning: --memory' "$work/err")" '1 1'
clear

each 'a job of MPI' 0 "$mpirun -n 1 echo" -n 2 ::: 1 2 && is "$(parts "$out" | xargs)" '1 2'
clear

# ---- Over an earlier result ----
try="echo {} >'$out'/{}.txt; [ {} = 1 ] || [ -e '$out/log/notes' ] && echo {}"
seq 2 >"$in" && each 'files of its own' 1 "$try" && mv "$out" "$work/moved" && mkdir "$out" &&
    each 'a retry after a move' 1 "$try" -o "$work/moved" && is "$(cd "$out" && echo *)" '1.txt 2.txt'
rm -r "$out" && mv "$work/moved" "$out" && echo mine >"$out/log/notes"
each 'a retry keeps other files' 0 "$try" && is "$(cat "$out"/*.txt "$out/log/notes" | xargs)" '1 2 mine'

waits="[ {} = 3 ] || { : >'$ran'; sleep 1000; }"
"$trireme" each "$waits" -q --executors 1 -o "$out" --overwrite ::: 3 4 2>"$work/err" &
job=$!
await 'it runs' test -e "$ran" || fail 'interrupted' "$why"
kill -TERM $job
wait $job
rm -rf "$work/scratch"/trireme-*
each 'a third command' 3 echo && pass "$name"
each 'back to the first' 0 "$try" && is "$(parts "$out" | xargs) $(find "$out" -name old)" '1 2 '

name='a mistyped command'
timeout -k 60 "$JOB_SECONDS" "$trireme" each "$work/nosuch" -q -n 2 -o "$out" --overwrite ::: 5 6 2>"$work/err"
is "$? $(parts "$out" | xargs) $(grep -c -m 1 'nosuch: ' "$work/err")" '1 1 2 1'
printf '#!/bin/sh\n[ $1 = 6 ] && echo $1\n' >"$work/nosuch" && chmod +x "$work/nosuch"
each 'one success replaces the result' 1 "$work/nosuch" --overwrite ::: 5 6 && is "$(parts "$out")" 6
clear

try="echo {} >>'$ran'; [ {} = 1 ] && echo {}"
each 'a result with a failure' 1 "$try" && each 'a refused replacement' 2 "$try" --overwrite -p retrys=1 &&
    each 'an empty list' 3 "$try" --overwrite :::
timeout -k 60 "$JOB_SECONDS" "$trireme" each false -q -o "$out" --overwrite ::: 5 2>"$work/err"
rm -rf "$work/scratch"/trireme-*
each 'its retry survives these' 1 "$try" && is "$(sort "$ran" | xargs) $(parts "$out")" '1 2 2 1'
run_job 'another job' 0 wordcount "$ran" -o "$out" --overwrite && before=$(cat "$out/_SUCCESS") &&
    each "a retry leaves another job's result" 3 "$try" && is "$(cat "$out/_SUCCESS")" "$before"
clear

# ---- What is not ours, or not whole ----
name='a link appears in place of an output' && mkdir "$work/linked" && try="ln -s ../linked '$out/log'; echo"
timeout -k 60 "$JOB_SECONDS" "$trireme" each "$try" -q -o "$out" ::: 1 2>"$work/err"
is "$? $(ls "$work/linked")" '3 '
rm "$out/log" && each 'and is removed' 0 "$try" ::: 1 && chmod 710 "$out/log" &&
    each "an output's directory keeps its mode" 0 echo --overwrite ::: 2 && is "$(stat -c %a "$out/log")" 710
clear
mkdir "$out" && echo mine >"$out/notes"
seq 2 >"$in" && each "somebody else's directory" 3 echo --overwrite && is "$(ls -A "$out")" notes
clear
each 'a mistyped option' 2 './sim {}' --retreis 3 ::: 1 && is "$(grep -c 'option --retreis is not supported' "$work/err") $(ls -d "$out" 2>/dev/null)" '1 '
each 'a limit for tasks' 2 echo --task-timeout 3 ::: 1
grep -q 'use --timeout' "$work/err" && pass "$name" || fail "$name" 'it is not said'

# A file that cannot be read is not one that is missing.
try="echo {} >>'$ran'; [ {} = 1 ]"
seq 2 >"$in" && each 'one fails' 1 "$try" && mv "$out/.each/log/2" "$work" && mkdir "$out/.each/log/2" &&
    each 'its state cannot be read' 5 "$try" && pass "$name"
rmdir "$out/.each/log/2" && head -c 30 "$work/2" >"$out/.each/log/2" && each 'or is damaged' 3 "$try" && is "$(wc -l <"$ran")" 2
clear

# A full disk: what a command has printed for which there was no room does not keep the room from others.
mkdir "$work/small"
if mount -t tmpfs -o size=3m trireme-test "$work/small" 2>/dev/null; then
    print="echo {} >>'$ran'; head -c 300000 /dev/zero | tr '\\0' x; echo {}"
    name='a full disk' # with it the job fails, and keeps what is in scratch
    seq 20 | "$trireme" each "$print" -q -n 2 --executors 2 --io-timeout 3s -o "$work/small/out" --state "$work/state" 2>"$work/err"
    grep -q 'No space left' "$work/err" || fail "$name" 'it is not said'
    saved=$(du -sk "$work/small/out/.each/output" | cut -f1)
    mount -o remount,size=60m "$work/small" && : >"$ran"
    kept=$(($("$trireme" each --finished -o "$work/small/out" | wc -c) / 300000))
    is "$((kept > 0 && saved < (kept + 3) * 300))" 1
    seq 20 >"$in" && each 'and then there is room' 0 "$print" -o "$work/small/out" --state "$work/state" &&
        is "$(parts "$work/small/out" | tr -d 'x\n') $(wc -l <"$ran")" "$(seq 20 | tr -d '\n') $((20 - kept))"
    umount "$work/small"
else
    skip 'a full disk' 'no file system can be mounted here'
fi
rm -f "$ran"

# ---- Deaths: what had ended is not run again ----
work_hard="echo begin {} >>'$ran'; [ {} != 20 ] || { echo \$\$ >'$work/waiting'; while [ ! -e '$work/gate' ]; do sleep 0.1; done; }; echo end {} >>'$ran'; echo {}"
begin() { # NAME [OPTION…]: on three ranks, unless there are options
    name=$1
    shift
    [ $# -gt 0 ] || set -- -n 3 --executors 1
    clear
    rm -f "$work/gate" "$work/waiting"
    seq 40 | timeout -k 60 "$JOB_SECONDS" "$trireme" each "$work_hard" -q "$@" --timeout 1000 -o "$out" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'only one is left' all_but_one || { fail "$name" "$why"; return 1; }
}
all_but_one() { [ -s "$work/waiting" ] && [ "$(cat "$ran" 2>/dev/null | grep -c end)" -ge 39 ]; }
end() {
    : >"$work/gate"
    wait $job
    got=$?
    [ $got -eq 0 ] || { fail "$name" "exit status $got"; return 1; }
    # The one that was under way may end by itself before it is stopped, and then runs again.
    twice=$(grep end "$ran" | grep -vx 'end 20' | sort | uniq -d | xargs)
    [ -z "$twice" ] || { fail "$name" "run twice: $twice"; return 1; }
    nothing_left "$name" && is "$(parts "$out" | xargs)" "$(seq 40 | xargs)"
}
again() {
    : >"$work/gate"
    seq 40 | timeout -k 60 "$JOB_SECONDS" "$trireme" each "$work_hard" -q -n 2 --executors 1 --retries 2 -o "$out" >"$work/stdout" 2>"$work/err" &
    job=$!
    end
}
# The process of the one command that waits, and its executor, supervisor and rank above it.
parent() { awk '{ print $4 }' "/proc/$1/stat" || echo none; }
waiting() { cat "$work/waiting"; }

begin 'the command dies' -j3 && {
    kill -9 "$(waiting)"
    wait $job
    is "$? $(parts "$out/failed")" '1 20'
    again
}
grow() {
    : >"$work/gate"
    seq 45 | timeout -k 60 "$JOB_SECONDS" "$trireme" each "$work_hard" -q -o "$out" 2>"$work/err"
    is "$(parts "$out" | xargs) $(grep end "$ran" | grep -vx 'end 20' | sort | uniq -d)" "$(seq 45 | xargs) "
}
all_but_one_logged() { [ "$("$trireme" each --finished -o "$out" | wc -l)" = 39 ]; }
begin 'it is killed, and grows' -j3 && {
    await 'the finished results can be read' all_but_one_logged || fail "$name" "$why"
    kill -9 "$(pgrep -P $job)"
    wait $job
    no_process_left
    grow
}
begin 'the launcher dies' && { kill -9 "$(pgrep -P $job)"; wait $job; no_process_left; again; }
begin 'its executor dies' -j3 && { kill -9 "$(parent "$(waiting)")"; end; }
begin 'its rank dies' && { kill -9 "$(parent "$(parent "$(parent "$(waiting)")")")"; end; }
begin 'another launch comes' -j3 && {
    timeout -k 60 "$JOB_SECONDS" "$trireme" each echo -q -o "$out" --overwrite ::: 1 2>"$work/err"
    got=$?
    [ $got -eq 5 ] && grep -q 'another .* is writing to' "$work/err" || fail "$name" "it ends with $got"
    end
}
begin 'the leader dies' && { kill -9 "$(field leader_pid)"; end; }
begin 'mpirun dies' && { kill -9 "$(mpirun_of "$(pgrep -P $job)")"; end; }
begin 'the launcher is told to stop' && {
    kill -TERM "$(pgrep -P $job)"
    wait $job
    again
}

# The signals must follow each other within half a second, which a crowded machine may not manage.
if [ -n "${TRM_TEST_FULL:-}" ]; then
    clear
    (
        until [ -s "$ran" ]; do sleep 0.1; done
        read -r command executor <"$ran"
        kill -TERM "$command"
        while kill -0 "$command" 2>/dev/null; do :; done
        sleep 0.1
        kill -TERM "$executor"
    ) &
    each 'a command that is signalled just before its executor has not failed' 0 \
        "[ -s '$ran' ] || { echo \$\$ \$PPID >'$ran'; exec sleep 60; }; echo {}" ::: 1 && is "$(parts "$out")" 1
fi

finish
