#!/bin/sh
# `trireme report` over real jobs, small and large: the trace, and the page in a browser. The pages and their pictures stay in
# tests/cluster/report-pages of the build directory, for people to look at.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"

pages=$builddir/tests/cluster/report-pages
rm -rf "$pages"
mkdir -p "$pages"
for i in $(seq 2000); do echo "line $i"; done >"$work/lines"

# ---- The page ----

run_job 'a page' 0 -q -n 2 --partitions 3 wordcount "$work/lines" -o "$work/out" || { finish; exit; }
[ -s "$work/out/.trireme/report.html" ] && pass 'a page is there when the job is done' ||
    fail 'a page is there when the job is done' 'none is'
"$trireme" report "$work/out" -o "$work/page.html" 2>"$work/err" && grep -q '"state":"done"' "$work/page.html" &&
    pass 'a page' || fail 'a page' "$(cat "$work/err")"
name='it needs nothing from elsewhere'
grep -Eo '(src|href|url)[=(][^ >]*|https?:[^" )]*' "$work/page.html" | grep -v 'www.w3.org/2000/svg' >"$work/links"
[ ! -s "$work/links" ] && pass "$name" || fail "$name" "$(cat "$work/links")"

name='it does not replace a link such as /dev/stdout'
ln -s /dev/null "$work/link"
"$trireme" report "$work/out" -o "$work/link" 2>"$work/err"
[ $? = 3 ] && [ -L "$work/link" ] && pass "$name" || fail "$name" 'it does'

# ---- The trace ----

# traced NAME DIR SLICES INSTANT…: in 100 MB, however much the job has done
traced() {
    name=$1 of=$2
    shift 2
    # shellcheck disable=SC3045
    if ([ "$sanitized" = 1 ] || ulimit -v 100000; "$trireme" report --trace "$work/trace.json" "$of" 2>"$work/err") &&
        python3 "$srcdir/tests/support/trace.py" "$work/trace.json" "$@" 2>>"$work/err"; then
        pass "$name"
    else
        fail "$name" 'the trace is wrong'
    fi
}
if command -v python3 >/dev/null 2>&1; then
    traced 'a trace' "$work/out" 4 'launch 1'
    # Attempt 1 of task 0 is told to two leaders, the clock of rank 1 is set back between two tasks, task 4 is reported late, and a line is cut short.
    cp -r "$work/out/.trireme" "$work/state"
    task='"v":1,"event":"task","stage":"map"'
    cat >"$work/state/events.jsonl" <<END
{"v":1,"t":1000,"event":"launch","job":"words","epoch":1,"term":1}
{"v":1,"t":1000,"event":"rank_ready","rank":0,"host":"a","pid":1,"executors":1}
{"t":1300,"v":1,"event":"failed","stage":"map","task":0,"attempt":0,"rank":0,"executor":0,"from":1100,"to":1300,"why":"a \\"reason\\""}
{"t":1500,$task,"task":0,"attempt":1,"rank":0,"executor":0,"from":1300,"to":1500}
{"v":1,"t":1600,"event":"rank_lost","rank":2,"host":"c","pid":3,"executors":1,"why":"silence"}
{"v":1,"t":1700,"event":"launch","job":"words","epoch":1,"term":2}
{"t":1750,$task,"task":0,"attempt":1,"rank":0,"executor":0,"from":1300,"to":1500}
{"t":1800,$task,"task":1,"attempt":0,"rank":1,"executor":0,"from":1400,"to":1800}
{"t":1900,$task,"task":2,"attempt":0,"rank":1,"executor":0,"from":1600,"to":1900}
{"t":1900,$task,"task":4,"attempt":0,"rank":1,"executor":0,"from":1200,"to":1400}
{"v":1,"t":1900,"event":"tasks","stage":"map","tasks":70,"ms":10}
{"t":1950,$task,"task":3,"attempt":0,"ra
END
    traced 'what went wrong is in the trace' "$work/state" 5 failed rank_lost 'another rank leads, in term 2'
    spans=$(sed -n 's/.*"ts":\([0-9]*\),"dur":\([0-9]*\).*/\1+\2/p' "$work/trace.json" | xargs)
    [ "$spans" = '1100000+200000 1300000+200000 1400000+400000 1800000+100000 1200000+200000' ] || fail 'slices in microseconds' "$spans"
    printf "{$task,"'"t":9,"task":%s,"rank":0,"executor":0,"from":%s,"to":%s}\n' 0 5 5 1 5 5 0 5 5 >"$work/state/events.jsonl"
    traced 'an attempt of 0 ms that is told twice is one slice' "$work/state" 2
    printf "{$task,"'"t":9,"task":%s,"rank":0,"executor":0,"from":%s,"to":%s}\n' 2 9 9 0 5 9 1 8 9 >"$work/state/events.jsonl"
    traced 'three attempts that end together are three' "$work/state" 3
    grep -q '"ts":5000,"dur":4000' "$work/trace.json" || fail 'an overtaken attempt' 'it has lost its length'
    awk -v task="$task" 'BEGIN { for (i = 1; i <= 300000; i++) print "{\"t\":" i + 1 "," task ",\"task\":" i ",\"rank\":0,\"executor\":0,\"from\":" i ",\"to\":" i + 1 "}" }' \
        >"$work/state/events.jsonl"
    traced 'a long trace' "$work/state" 300000
else
    skip 'a trace' 'there is no python3'
fi

# ---- Attempts that never report ----

# Reduces wait at a gate. A rank is killed, and then the job is stopped.
name='attempts that end with their rank have a bar'
rm -rf "$work/out"
seq 100 >"$work/keys"
"$trireme" run -q -n 3 --executors 1 --partitions 3 -p gate="$work/never" "$kernels/kernel_slow.so" "$work/keys" -o "$work/out" 2>"$work/err" &
job=$!
follower_reduces() {
    leader=$(field leader_rank) && [ -n "$leader" ] &&
        [ "$(grep -o '"state":"ready","voter":true' "$work/out/.trireme/status.json" | wc -l)" = 3 ] &&
        victim=$(grep -o '"stage":"reduce","task":[0-9]*,"rank":[0-9]*' "$work/out/.trireme/status.json" | sed 's/.*://' | grep -vxm 1 "$leader")
}
if await 'a follower reduces' follower_reduces &&
    kill -9 "$(sed -n "s/.*\"rank\":$victim,\"host\":\"[^\"]*\",\"pid\":\([0-9]*\).*/\1/p" "$work/out/.trireme/status.json")" &&
    await 'its attempt is recorded' grep -q "\"abandoned\",\"stage\":\"reduce\".*\"rank\":$victim," "$event_record"; then
    why=
fi
kill $job
wait $job
"$trireme" report "$work/out" -o "$pages/lost-rank.html" 2>"$work/err"
echo 'cancelled, lost or given back' >"$pages/lost-rank.html.expected"
"$trireme" report --trace "$work/trace.json" "$work/out" 2>"$work/err"
[ -z "$why" ] && grep -q "reduce (abandoned)\",\"pid\":$((victim + 1))," "$work/trace.json" && pass "$name" || fail "$name" "${why:-no slice}"

name='an attempt that is overtaken is recorded, on its executor'
rm -rf "$work/out"
"$trireme" run -q -n 1 --executors 2 --partitions 2 -p gate="$work/open" "$kernels/kernel_slow.so" "$work/keys" -o "$work/out" 2>"$work/err" &
job=$!
both_reduce() { grep -Eqs '("stage":"reduce","task":.*){2}' "$work/out/.trireme/status.json"; }
await 'both executors reduce' both_reduce && kill -STOP "$(own_processes | awk '$2 == "trireme-x1" { print $1 }')"
: >"$work/open"
wait $job && grep -q '"abandoned".*"executor":1,.*another attempt' "$event_record" && pass "$name" || fail "$name" 'it is not'

# ---- In a browser ----

browser=$(command -v chromium || command -v chromium-browser || command -v google-chrome) && command -v python3 >/dev/null || {
    skip 'in a browser' 'it needs chromium and python3'
    finish
}

job() { # NAME CODE ARGUMENT…
    rm -rf "$work/out"
    run_job "$@" -q -o "$work/out"
}
shows() { # PATTERN…: the page of the job $name
    "$trireme" report "$work/out" -o "$pages/$name.html" 2>"$work/err" || fail "$name" "exit status $?"
    printf '%s\n' "$@" >"$pages/$name.html.expected"
}

job one-task 0 -n 1 --executors 1 --map cat "$work/lines" && shows ': 1 map task'

job many-tasks 0 -n 1 --executors 2 --tasks 100000 --partitions 4 "$builddir/tests/bench/.libs/kernel_empty.so" &&
    shows '100000 map tasks and 4 reduce tasks' 'map\s+100.000' 'Skew of partitions'

printf 'one\nbad\n' >"$work/<b>&amp;"
job failed 1 -n 1 "$kernels/kernel_slow.so" "$work/<b>&amp;" && shows 'failed after' '/<b>&amp;' '</script><img src=x'

name=farm
rm -rf "$work/out"
"$trireme" each -q -n 2 --executors 1 -o "$work/out" 'sleep 0.0{}; [ {} != 2 ]' ::: 1 2 3 2>"$work/err"
shows "Failed commands\s+1 of 3 commands\s+'sleep 0.02" 'The slowest commands' 'commands\s+(collecting\s+)?failed\s' \
    'commands\s+3, 1 failed' '2 ranks\s+2\s+3\s'
traced 'a trace of a farm' "$work/out" 5

seq 0 99 >"$work/nodes"
job forty-rounds 0 -n 1 --executors 2 --partitions 2 -p rounds=40 "$kernels/kernel_driver.so" "$work/nodes" && shows '40 calls: reduce\s+80\s'

name=three-leaders
rm -rf "$work/out"
awk 'BEGIN { for (i = 0; i < 5000; i++) print (i % 4 ? "<i>the" : "k" i), i }' >"$work/skewed"
"$trireme" run -q -n 5 --executors 1 --split-size 4k -p gate="$work/gate" -p map_ms=50 "$kernels/kernel_slow.so" \
    "$work/skewed" -o "$work/out" 2>"$work/err" &
job=$!
old=
has_voters() { [ "$(grep -o '"state":"ready","voter":true' "$work/out/.trireme/status.json" | wc -l)" -ge 3 ]; }
has_led() { has_other_leader && [ "$(events launch)" -ge "$1" ] && has_voters; }
for leader in 1 2; do
    await "leader $leader" has_led $leader && kill -9 "$pid" || fail "$name" "$why"
    old=$pid
done
: >"$work/gate"
wait $job || fail "$name" "exit status $?"
shows '(?s)is the new leader.*is the new leader' 'was lost' "'<i>the'\s+3.750"

timeout -k 10 300 python3 "$srcdir/tests/support/browser.py" "$browser" "$work/browser" "$pages"/*.html 2>"$work/err" &&
    pass 'in a browser' || fail 'in a browser' "exit status $?"

finish
