#!/bin/sh
# What commands get and how they are watched: lists as people save them, shells, early failures, and slow
# programs under --map.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
plain_file_system
cd "$work" || exit 1
unset OMP_NUM_THREADS SLURM_JOB_ID

is() { if [ "$2" = "$3" ]; then pass "$1"; else fail "$1" "'$2', not '$3'"; fi; }
# each ARGUMENT…: prints its output in one line, then its status.
each() { { timeout -k 60 "$JOB_SECONDS" "$trireme" each "$@" 2>err; echo "status $?"; } | xargs; }
said() { grep -c -- "$1" err; }

# --- Lists and command lines -----------------------------------------------------------------------------
is 'a BOM and CRLF' "$(printf '\357\273\2771\r\n2\r\n' | each echo '[{}]')" '[1] [2] status 0'
is 'CR' "$(printf '1\r2\r' | each echo) $(said 'CR alone')" 'status 3 1'
is 'UTF-16' "$(printf '\377\3761\0' | each echo)" '1 status 0'
is 'a missing list' "$(each echo :::: nosuch) $(said nosuch)" 'status 3 1'
is 'an endless list' "$(yes 123456789012345678901234567890 | each true) $(said 'up to 10000000 commands')" 'status 2 1'
is 'an endless product' "$(seq 1000 >list && each true :::: list list list list list list list) $(said 'up to')" 'status 2 1'
is 'Perl' "$(each echo '{= s/a/b/ =}' ::: a) $(said '{= =} is not')" 'status 2 1'
is 'a missing column' "$(each 'touch out_{1}_{2}' ::: a,1) $(said 'no column for {2}')" 'status 2 1'
is 'a column that no line has' "$(each --colsep , echo '{1}' '"{2}"' ::: 'a;1') $(said 'no column for {2}')" 'status 2 1'
is 'a column that one line has' "$(each --colsep , 'echo {2} | grep -E "^x{3}|^$"' ::: a b,xxx c,x)" 'xxx status 1'
is 'a mistyped name' "$(each --header : echo '{sed}' ::: seed 1) $(said "no column for {sed}.*'seed'")" 'status 2 1'
is "a program's own {1}" "$(each --dry-run "f '{1}' {}" ::: a) $(each --dry-run "f '[0-9]{1}'" ::: a) $(each --dry-run "f '{1}'" ::: a)" \
    'status 3 status 3 f a status 0'
is 'a value too long for --results' "$(each --results long 'touch x' ::: "$(printf %0256d 1)") $(ls x 2>/dev/null)" 'status 2 '
is 'an unknown option' "$(each --pipe cat ::: a) $(said '--pipe is not')" 'status 2 1'
is "run's letters" "$(each echo -qn 1 -o letters ::: a) $(parts letters)" 'status 0 a'
is 'columns are never code' "$(each --colsep , 'echo {1}; echo "{2}"' ::: '$(touch x),`touch x`') $(ls x 2>/dev/null)" '$(touch x) `touch x` status 0 '
is 'results stay in their directory' "$(each --results kept/in true ::: .. ../..) $(find kept -name seq | grep -c '^kept/in/1/.')" 'status 0 2'
is 'a reader that leaves' "$(mkdir below && cd below && seq 100000 | "$trireme" each echo 2>../err | head -n 1) $(find . -name '.trireme-*')" '1 '

# --- Shells and MPI programs --------------------------------------------------------------------------------
is 'a pipeline' "$(each 'cat {} | wc -l' ::: nosuch)" '0 status 1'
is 'with pipefail' "$(each --shell bash '[[ {} ]] && cat {} | wc -l' ::: nosuch)" '0 status 1'
is "bash's numbers are never code" "$(each --shell bash '[[ {} -eq 1 ]]' ::: 'a[$(touch x)]') $(ls x 2>/dev/null)" 'status 2 '
is "bash's quotes and shifts" "$(each --shell bash "((x = 1 << 2))
    printf %s, \$'\\x41\\'{}\\x42' {} | tr \"' \" _" ::: 'a b')" 'A_a_bB,a_b,status 0'
is '&> in /bin/sh' "$(each '(sleep 100) & >{}.log' ::: a) $(said 'were killed')" 'status 1 2'
refused 'pipefail for --map' 1 'ended with status' --max-attempts 1 --shell bash --map 'false | cat' list
rm -r out
is 'threads' "$(each --cores 1 'echo $OMP_NUM_THREADS; : {}' ::: a) $(OMP_NUM_THREADS=7 each printenv ::: OMP_NUM_THREADS)" '1 status 0 7 status 0'
allowed='grep Cpus_allowed_list /proc/self/status'
apart='TMPDIR=$(mktemp -d -p "$TRIREME_SCRATCH")' # docs/commands/each.md
is 'an mpirun stays on its cores' "$(each --cores 1 ": {}; test \"\$($allowed)\" = \"\$($apart $mpirun -n 1 $allowed)\"" ::: a b)" 'status 0'

# --- Failures show while the farm runs -------------------------------------------------------------------------
"$trireme" each -j2 'case {} in 1) echo no licence >&2; exit 7;; 2) until [ -e gate ]; do sleep 0.05; done;; esac; echo {}' \
    -o out --metrics metrics ::: 1 2 3 2>err &
job=$!
shows() {
    grep -q 'a command has failed: .*status 7: no licence' err && grep -qs '^trireme_job_commands_failed.* 1$' metrics &&
        "$trireme" status out | grep -q 'commands  *2 of 3 done, 1 failed' && "$trireme" explain out | tr -s ' \n' ' ' | grep -q 'no licence' &&
        [ "$("$trireme" each --finished -o out 2>/dev/null)" = 3 ]
}
if await 'the failure shows' shows; then pass 'a failure shows at once'; else fail 'a failure shows at once' "$why"; fi
sleep 1.5 # makes the waiting command a slow one
: >gate
wait $job
is 'the metrics say so in the end' "$(sed -n 's/^trireme_job_exit_status.* //p' metrics)" 1
is 'explain names the slow command, and no host' "$("$trireme" explain out | tr -s ' \n' ' ' | grep "'case 2 in.* took " | grep -vc 'is slow')" 1
is 'status speaks only of commands' "$("$trireme" status out | grep -c '^  \(input\|maps\|reduces\) ')" 0

try='echo {} >>ran; [ -e mended ]'
each -j1 --halt soon,fail=2 "$try" -o halted ::: 1 2 3 4 >/dev/null && : >mended
is 'a halted farm goes on' "$(each -j1 "$try" -o halted ::: 1 2 3 4) $(xargs <ran)" 'status 0 1 2 1 2 3 4'
rm mended
is 'it does not replace a result' "$(each -j1 --halt 1 '[ {} = 1 ]' --overwrite -o halted ::: 1 2 3) $(parts halted/log | wc -l)" 'status 1 5'

stops='echo {} >>once; [ {} != 300 ] || [ -e stopped ] || { : >stopped; sleep 100; }; echo {}'
seq 600 >list
"$trireme" each -j1 "$stops" -o moved :::: list 2>err &
job=$!
await 'the farm is half done' test -e stopped && kill $job
wait $job
is 'begun on one host, resumed on ranks' "$(each -n 2 "$stops" -o moved :::: list) $(parts moved | cksum) $(wc -l <once)" "status 0 $(cksum <list) 601"

# interrupted ARGUMENT…: stops the farm in its second command
versioned='[ {} != 2 ] || [ -e go ] || { : >waits; sleep 1000; }; cat version'
interrupted() {
    rm -f go waits
    "$trireme" each -j1 -o versions "$versioned" "$@" 2>err &
    job=$!
    await 'it waits' test -e waits || fail 'interrupted' "$why"
    kill -TERM $job
    wait $job
    : >go
}
echo old >version && interrupted ::: 1 2 && echo new >version
is '--overwrite starts an interrupted farm again' "$(each -o versions --overwrite "$versioned" ::: 1 2) $(parts versions | xargs) $(said 'keeps the results')" 'status 0 new new 0'
interrupted ::: 1 2 2
is 'also with other values' "$(each -o versions --overwrite "$versioned" ::: 1 3) $(parts versions | xargs) $(said 'keeps the results')" 'status 0 new new 0'

for aside in old.new old; do
    mkdir versions/.trireme/$aside && mv versions/.trireme/identity versions/.trireme/plan versions/.trireme/$aside
    is "killed while its state moves to $aside" "$(each -o versions "$versioned" ::: 1 3 $aside) $(parts versions | xargs)" 'status 0 new new new'
done

is '--tag on a finished farm tags every line' "$(each --tag -o versions "$versioned" ::: 1) $(parts versions | xargs)" 'status 0 1 new'

# --- --map -----------------------------------------------------------------------------------------------------
seq 2000 >list
is '--tasks divides a short list evenly' "$("$trireme" run -q --tasks 4 --map 'wc -l' list -o - | awk '$1 > 400 { n++; all += $1 } END { print n, all }')" '4 2000'
counted() { "$trireme" run --tasks 2 --max-attempts 1 --map "echo >>\"\$PWD\"/maps; $1" --reduce 'sh reduce.sh' list -o counted 2>err; echo $?; }
echo 'prnt' >reduce.sh
is 'a reducer with a typo' "$(counted cat) $(wc -l <maps)" '1 2'
is 'another map is another job' "$(counted 'cat -')" 3
echo 'cat' >reduce.sh
is 'correcting it keeps the maps' "$(counted cat) $(wc -l <maps) $(parts counted | sort -n | cksum)" "0 2 $(cksum <list)"
is 'and is then done' "$(counted cat) $(said 'done already')" '0 1'
echo 'head -n 1' >reduce.sh
is 'a finished job keeps its reducer' "$(counted cat)" 3
no_process_left || fail 'in the end' "$why"
finish
