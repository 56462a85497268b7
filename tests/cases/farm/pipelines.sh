#!/bin/sh
# A failed stage fails its pipeline, and the guard that sees to it changes nothing else.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

# A script a line; ⏎ is a newline.
sound_scripts() {
    cat <<'END'
false; echo $? | cat
set -e; false && :; echo $? | cat
: abc; echo $_ | cat
case a in a|b) echo x | cat;; (c|d) echo y;; esac | cat
echo "$(case a in a|b) echo x | cat;; esac)" | cat
echo $(case b in a) echo y;; b|c) echo x;; esac) | cat
x=$(case b in (a) echo y;; (b|c) echo x;; esac); echo $x
case a in a) echo 1 ;& b|c) echo 2 ;;& *|z) echo 3; esac | cat
[[ a =~ ^(a|b)$ ]] && echo y | cat
[[ a =~ a|b ]] && echo y; [[ a == @(a|b) || b ]] && echo z
((x = 1|2)); echo $x $((4|1)) $[8|1] | cat
a[1|2]=3; echo ${a[3]} ${a[1|2]}
a=(x 'y|z' $(echo p | cat)); echo ${a[@]} | cat
declare -A h=([a|b]=1); echo ${!h[@]}
x='a|b'; echo ${x//|/,} ${x%|*} "${x#*|}" ${y:-a|b} | cat
for ((i=0;i<(1|2);i++)); do echo $i | cat; done | cat
for ((i=0;i<2;i++)) do echo $i; done | cat
for ((i=0;i<2;i++)) { echo $i; } | cat
set a b; for i do echo $i; done | cat
for i in a b; { echo $i; } | cat
for i in do done; do echo $i; done | cat
cat <<EOF | cat⏎a | b⏎$(echo x | cat)⏎EOF⏎echo z | cat
cat <<EOF |⏎a | b⏎EOF⏎cat | cat
cat <<A; cat <<B⏎a | b⏎A⏎c | d⏎B⏎echo z | cat
cat <<A | cat - /dev/fd/3 3<<-'B'⏎a | b⏎A⏎	c | d⏎	B
x=$(cat <<EOF | cat⏎a | b's⏎EOF⏎); echo $x | cat
x=$(cat <<EOF⏎a⏎EOF⏎echo b | cat); echo $x
TIMEFORMAT=; echo $(time echo a | cat)
cat <<"E F" | cat⏎a | b⏎E F
echo $((1<<2)) | cat⏎echo a | cat
((x=1<<2))⏎echo a | cat⏎echo "a⏎2⏎b | c"
f() { echo a | cat; }; f | cat
function f { echo a | cat; }; f | cat
function f() { echo a | cat; }; f | cat
f() ( echo a | cat ); f | cat
f()⏎{⏎echo a | cat⏎}⏎f | cat
f() { echo $1 | cat; }; export -f f; bash -c 'f a'
echo `echo a | cat` "`echo "b" | cat`" | cat
echo `echo \`echo a | cat\` | cat`
echo a # b | c⏎echo d | # e | f⏎cat
echo a#b | cat; echo $# | cat; echo ${#x} | cat
! echo a | grep b; echo $?
echo a >| f; cat f |& cat
(echo a; echo b >&2) |& sort
echo a | (cat) | { cat; } | cat
((echo a); (echo b)) | cat
cat <(echo a | cat) | head -1
diff <(echo a) <(echo b) | wc -l
while read x; do echo $x; done < <(echo a | cat) | cat
seq 100000 | head -1 && echo y
yes | cat | head -1
echo a | grep b | wc -l
echo a | LC_ALL=C timeout 5 grep b | wc -l
ls nope* 2>/dev/null | wc -l
seq 3 | while read x; do [ $x = 1 ] && echo $x; done | cat
false | cat || true; echo y
false | cat; echo ${PIPESTATUS[0]}
set -o pipefail; false | cat || echo n
set -eu; echo a | cat; echo b
set -- a 'b c'; echo "$@" $# | cat
trap 'echo bye' EXIT; echo a | cat
echo $'a|\'b' $"c|d" \| | cat
shopt -s extglob⏎echo @(a|b) !(*|b) | cat
echo { a } | cat; echo } | cat; echo if | cat
x=1 y=2 | cat; >f | cat; x+=1 echo | cat
echo a \⏎ | cat \⏎ | cat
if [[ a ]] then echo a; fi | cat
{ echo a; } 2>&1 | cat; (echo b) >&2 | cat
IFS=1; echo a | cat; false; echo "$?" | cat
echo "${x:-$(echo a | cat)}" "$(echo ")" | cat)" $(( $(echo 1 | cat) | 2 ))
shopt -s lastpipe; echo a | read x; echo $x
echo a | tee >(cat) | wc -l
eval 'echo a | cat'; echo "a | b" 'c | d'
cat <<< "a|b" | cat
exec 3>&1; { echo a >&3; } | cat
[ a ] && echo a | cat || echo b | cat
x=$(echo a # ) | b⏎); echo $x
until false | cat; do :; done; echo a
END
}

failing_scripts() {
    cat <<'END'
false | cat
false | true; echo no
false |& cat
false | head -1
false | grep -q x || echo no
nope | wc -l
cat nope | sort | head -1
grep x nope | wc -l
x=$(false | cat); echo no
echo $(false | cat)
echo `false | cat`
echo ${x:-$(false | cat)}
echo $(( $(false | wc -l) + 1 ))
a=($(false | cat))
f() { false | cat; echo no; }; f
f() { false | cat; }; export -f f; bash -c f
set -e; false | cat
set -e; { false; echo no; } | cat
time false | cat
case a in a) false | cat;; esac
for i in 1; do false | cat; done
while read x; do false; done <<<a | cat
(false | cat); echo no
false | cat & wait
sh -c 'kill -SEGV $$' | cat
sh -c 'kill -KILL $$' | cat
IFS=0123456789; false | cat
trap : EXIT; false | cat
false | cat > $(echo f)
cd /; PATH=; /bin/false | /bin/cat
if false | cat; then echo no; fi
END
}

as_values() { tr '\n' '\0' | sed 's/⏎/\n/g'; }
cut_file() { seq 20000 | gzip | head -c 10000 >cut.gz; }

case_a_sound_script_does_what_it_does_in_plain_bash() {
    sound_scripts | as_values >list
    exits 0 trireme each -0 -j1 --shell /bin/bash -o plain :::: list
    exits 0 trireme each -0 -j1 -o guarded :::: list
    diff plain/part-00000 guarded/part-00000
    diff plain/stderr/part-00000 guarded/stderr/part-00000
}

case_a_failed_stage_fails_its_command_wherever_it_stands() {
    failing_scripts >list
    exits 1 trireme each -o out :::: list
    diff list out/failed/part-00000
    exits 1 grep no out/part-00000
    prints "$(wc -l <list)\n" grep -c 'ended with status .* in a pipeline' out/stderr/part-00000
}

case_a_truncated_file_is_never_done() {
    cut_file
    for _ in run again; do
        exits 1 trireme each -o out 'zcat {} | wc -l' ::: cut.gz
        holds out/failed/part-00000 'cut.gz\n'
    done
    seq 20000 | gzip >cut.gz
    exits 0 trireme each -o out 'zcat {} | wc -l' ::: cut.gz
    holds out/part-00000 '20000\n'
}

case_a_failed_stage_holds_back_the_next_step_of_a_queue() {
    cut_file
    submit 'echo $(($(zcat cut.gz | wc -l) / 4))'
    submit --after 1 touch ran
    serve
    exits 1 trireme wait --print 1
    says "'zcat' ended with status 1 in a pipeline"
    [ ! -e ran ]
}

case_the_remedy_of_the_message_works() {
    exits 1 trireme each 'false {} | wc -l' ::: a
    says 'write \{ false \.\.\. \|\| true; \} \|'
    prints '0\n' trireme each '{ false {} || true; } | wc -l' ::: a
    prints '0\n' trireme each --shell sh 'false {} | wc -l' ::: a
}

case_a_program_that_ignores_SIGPIPE_may_be_cut_off() {
    prints '1\n' trireme each '(trap "" PIPE; seq {}) | cut -c1 | head -n 1' ::: 1000000
    exits 1 trireme each '(seq {}; exit 1) | head -n 9' ::: 2
}

case_a_script_may_count_and_kill_its_jobs() {
    prints '1\n' trireme each 'gate {} & jobs -p | wc -l; : >{}; wait' ::: a
    exits 0 trireme each 'gate {} | cat & until [ -e {}.began ]; do :; done; kill %1; wait' ::: b
}

case_the_commands_of_a_job_run_in_bash() {
    printf 'a\tx\n' >in
    prints 'a\tx\n' trireme run --map '[[ a = a ]] && cat || echo no' in -o -
    prints 'a\tx\n' trireme run --map 'seq 999999 | head -n 0; cat | cat' --combine 'cat | cat' --reduce 'cat | cat' in -o -
}

case_a_failed_stage_fails_each_command_of_a_job() {
    printf 'a\tx\n' >in
    bad='cat - nope | cat'
    set -- trireme run --max-attempts 1 in -o -
    exits 1 "$@" --map "$bad"
    says "'cat' ended with status 1 in a pipeline"
    exits 1 "$@" --map "$bad" --combine cat --reduce cat
    exits 1 "$@" --map cat --combine "$bad" --reduce cat
    exits 1 "$@" --map cat --reduce "$bad"
    exits 1 "$@" --map cat --reduce "$bad" -p sort-values
}

run_cases
