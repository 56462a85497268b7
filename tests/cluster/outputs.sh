#!/bin/sh
# A job with two outputs, each in a directory of its own: `sessions`, held against awk; its leader killed in the middle,
# interrupted and resumed; over an older result; read by the next job; and an output without any pair.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
tab=$(printf '\t')

# Every seventh id has no name; some have events in several places, hours apart.
mkdir "$work/events"
awk 'BEGIN { for (i = 0; i < 700; i++) if (i % 7) print "id" i "\tname " i }' >"$work/users"
awk 'BEGIN { srand(3); for (i = 0; i < 6000; i++) print "id" int(rand() * 800) "\t" int(rand() * 40000) }' |
    split -l 1000 - "$work/events/day"
grep -h "^id[0-9]*[1-6]$tab" "$work/events"/* | awk -F '\t' 'FNR == NR { known[$1]; next } $1 in known' "$work/users" - >"$work/known"

# wanted EVENTS…: what the job must write, in $work/sessions and $work/unknown.
wanted() {
    : >"$work/sessions" && : >"$work/unknown"
    cat "$@" | sort -t "$tab" -k 1,1 -k 2,2n | awk -F '\t' -v users="$work/users" -v to="$work" '
        function end() { if (n) print id "\t" name[id] "\t" first "\t" last - first "\t" n >(to "/sessions"); n = 0 }
        BEGIN { while ((getline <users) > 0) name[$1] = $2 }
        $1 != id || $2 - last > 1800 { end(); first = $2 }
        $1 != id && !($1 in name) { print $1 >(to "/unknown") }
        { id = $1; last = $2; n += $1 in name }
        END { end() }'
    sort -o "$work/sessions" "$work/sessions"
}

# same NAME: both outputs are as they must be, and nothing else is there. `more` may be in the output, too.
same() {
    for output in sessions unknown; do
        parts "$work/out/$output" | sort | cmp -s - "$work/$output" || { fail "$1" "another result in $output"; return 1; }
        files=$(find "$work/out/$output" -name 'part-*' | wc -l)
        grep -q "\"totals\":{\"files\":$files,\"records\":$(wc -l <"$work/$output")," "$work/out/$output/_SUCCESS" ||
            { fail "$1" "$output/_SUCCESS does not tell of $files parts"; return 1; }
    done
    found=$(cd "$work/out" && find . -name .trireme -prune -o -type f -print | sort | tr '\n' ' ')
    listed=$({
        grep -o '"name":"[^"]*"' "$work/out/_SUCCESS" | sed 's|"name":"\(.*\)"|./\1|'
        printf './%s\n' _SUCCESS sessions/_SUCCESS unknown/_SUCCESS
    } | sort | tr '\n' ' ')
    [ "$found" = "$listed" ] || { fail "$1" "there is $found, and not $listed"; return 1; }
    nothing_left "$1" && pass "$1"
}

wanted "$work/events"/*
[ -s "$work/sessions" ] && [ -s "$work/unknown" ] || fail 'input' 'one of the outputs is empty'
for ranks in 1 2 4; do
    rm -rf "$work/out"
    run_job "$ranks ranks" 0 -n $ranks --split-size 4K --partitions 7 sessions "users=$work/users" "events=$work/events" -o "$work/out" &&
        same "$ranks ranks"
done

# ---- Done already, and restored

join() { # NAME CODE ARGUMENT…
    name=$1 code=$2
    shift 2
    run_job "$name" "$code" -n 2 --split-size 4K --partitions 7 "$@" -o "$work/out"
}
inodes() { (cd "$work/out" && find . -name 'part-*' ! -path './.trireme/*' -printf '%p %i\n' | sort); }
before=$(inodes)
rm "$work/out/_SUCCESS" "$work/out/unknown/_SUCCESS"
join 'manifests are gone' 0 sessions "users=$work/users" "events=$work/events" && [ "$(inodes)" = "$before" ] && same "$name"
part=$(find "$work/out/unknown" -name 'part-*' | head -n 1)
mv "$part" "$work/part" && rm "$work/out/_SUCCESS"
join 'a part of the second output is gone' 3 sessions "users=$work/users" "events=$work/events" &&
    { grep 'error: ' "$work/err" | grep -q "$part" && [ ! -e "$work/out/_SUCCESS" ] && pass "$name" || fail "$name" 'not said'; }
mv "$work/part" "$part"

# ---- Over an older result

join 'over an older result of more parts' 0 --partitions 3 --overwrite sessions "users=$work/users" "events=$work/events" && same "$name"
join 'over it, without directories' 0 --overwrite wordcount "$work/users" && {
    [ -z "$(find "$work/out" -mindepth 1 -maxdepth 1 -type d ! -name .trireme)" ] && [ -n "$(parts "$work/out")" ] && pass "$name" ||
        fail "$name" "$(ls "$work/out")"
}
join 'over parts that lie in no directory' 0 --overwrite sessions "users=$work/users" "events=$work/events" && same "$name"

# ---- In the middle: two of seven reduces are done, and five wait.

gate=$work/gate
begin() { # RANKS ARGUMENT…: a job whose first parts are in place
    rm -rf "$work/out" "$gate" "$gate.waiting"
    ranks=$1
    shift
    "$trireme" run -n "$ranks" --executors 1 --split-size 4K --partitions 7 --speculate off "$@" -p gate="$gate" \
        -p after=2 "$kernels/kernel_outputs.so" "users=$work/users" "events=$work/events" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
    old=
    await 'the job gets to the gate' test -e "$gate.waiting" && await 'two parts are in place' test -e "$work/out/sessions/part-00001" &&
        await 'somebody leads' has_other_leader
}
reduced() { sed -n 's/.*"event":"task".*"stage":"reduce","task":\([0-9]*\),.*/\1/p' "$event_record" | sort | tr '\n' ' '; }

name='the leader is killed in the middle'
if begin 3; then
    before=$(inodes)
    old=$pid
    kill -9 "$pid"
    await 'another rank leads' has_other_leader || fail "$name" "$why"
    : >"$gate"
    wait $job
    got=$?
    if [ $got = 0 ] && [ "$(inodes | grep -Fx "$before")" = "$before" ]; then same "$name"; else fail "$name" "exit status $got, or a part was made again"; fi
else
    fail "$name" "$why"
fi

name='interrupted in the middle, and resumed'
if begin 2; then
    before=$(inodes)
    kill -TERM $job
    wait $job
    got=$?
    : >"$gate"
    [ $got = 4 ] && [ ! -e "$work/out/sessions/_SUCCESS" ] || fail "$name" "exit status $got, or there is a _SUCCESS"
    if join "$name" 0 --executors 1 -p gate="$gate" -p after=2 "$kernels/kernel_outputs.so" "users=$work/users" "events=$work/events"; then
        if [ "$(inodes | grep -Fx "$before")" = "$before" ] && [ "$(reduced)" = '0 1 2 3 4 5 6 ' ]; then same "$name"; else fail "$name" "reduces that were run: $(reduced)"; fi
    fi
else
    fail "$name" "$why"
fi

# ---- Read by the next job

mv "$work/out" "$work/first"
rm -rf "$work/out"
run_job 'the next job must name an output' 3 grep -p pattern=^id "$work/first" -o "$work/out" &&
    { grep -q 'only named outputs' "$work/err" && pass "$name" || fail "$name" 'it is not said'; }
for what in sessions unknown; do
    parts "$work/first/$what" >"$work/want"
    rm -rf "$work/out"
    run_job "the next job reads $what" 0 -n 2 --split-size 4K grep -p pattern=^id "$work/first/$what" -o "$work/out" && {
        parts "$work/out" | cmp -s - "$work/want" && nothing_left "$name" && pass "$name" || fail "$name" 'another result'
    }
done

# ---- An output without any pair

wanted "$work/known"
[ -s "$work/sessions" ] && [ ! -s "$work/unknown" ] || fail 'input' 'there are unknown events'
rm -rf "$work/out"
join 'an output without any pair' 0 sessions "users=$work/users" "events=$work/known" && same "$name"
mv "$work/out" "$work/second"
run_job '… is an input' 0 -n 2 wordcount "$work/second/unknown" -o "$work/out" && [ -z "$(parts "$work/out")" ] && nothing_left "$name" && pass "$name"
: >"$work/none"
wanted "$work/none"
rm -rf "$work/out"
join 'no output has any' 0 sessions "users=$work/users" "events=$work/none" && same "$name"

finish
