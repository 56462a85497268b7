#!/bin/sh
# What `trireme sbatch` prints: the script of the documentation, with any name of a file; what it refuses; and what
# the script does when Slurm signals it. A real Slurm runs it in slurm.sh; here no part of Slurm is needed.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
cd "$work" || exit 1

title='the script of the documentation'
"$trireme" sbatch -N 4 -t 4:00:00 wordcount data -o out >script 2>err
awk '/^#!\/bin\/sh/ { inside = 1 } inside && /^```/ { exit } inside' "$srcdir/docs/cluster/batch-systems.md" >documented
sed "s|^cd .*|cd /home/me \|\| exit|; s|^/[^ ]* run|/usr/bin/trireme run|" script | diff - documented >err &&
    pass "$title" || fail "$title" 'it is another one'

refused_options() { # CODE PATTERN ARGUMENT…
    code=$1 pattern=$2
    shift 2
    "$trireme" sbatch "$@" >script 2>err
    got=$?
    if [ $got != "$code" ] || [ -s script ] || ! grep -q "error: .*$pattern" err; then fail "refused: $*" "exit status $got"
    else pass "refused: $*"; fi
}
refused_options 2 '-o DIR' wordcount data
refused_options 2 'unknown option --nonsense' --nonsense wordcount data -o out
refused_options 2 '--nodes takes N' wordcount data -o out --nodes
refused_options 2 '--time takes TIME' --time '1 #' wordcount data -o out
refused_options 2 '--submit takes no value' --submit=now wordcount data -o out
refused_options 2 'cannot resume with -o -' wordcount data -o -
refused_options 3 'nothing' nothing data -o out
refused_options 2 'give -o DIR' each echo ::: a
unset TRIREME_QUEUE
refused_options 2 'export TRIREME_QUEUE' serve
refused_options 2 "--idle 'soon'" serve --queue q --idle soon
refused_options 2 "put '--queue' after it" --queue q serve
refused_options 3 'is no queue' serve --queue .
refused_options 2 'no standard input' each -o out echo
refused_options 2 'no standard input' each -o out echo :::: -
refused_options 2 '--halt' each -o out --halt sometimes echo ::: a
refused_options 2 '--gpus' each -o out --gpus many echo ::: a
refused_options 2 "put '-n' after it" -n 2 each -o out echo
refused_options 2 "put '-n' after it" -n 2 each -j 2 -o out echo

# What the ranks would refuse is refused before the job is queued, in the same words.
echo text >data
for line in './nothing.so data' './data data' 'wordcount -p nosuch=1 data' 'wordcount -p lower=maybe data' 'grep data' \
    'wordcount' 'sessions users=data'; do
    title="as \`trireme run\` refuses it: $line"
    # shellcheck disable=SC2086
    "$trireme" run -n 1 $line -o out >said 2>want
    want=$?
    # shellcheck disable=SC2086
    "$trireme" sbatch -n 1 $line -o out >script 2>err
    got=$?
    if [ $got = 0 ] || [ -s script ]; then fail "$title" 'it is not refused'
    elif [ $got != $want ] || ! cmp -s want err; then fail "$title" "status $got, not $want, or not: $(cat want)"
    else pass "$title"; fi
done
rm data
title='an input that is not there yet'
"$trireme" sbatch wordcount data -o out >script 2>err && [ -s script ] && grep -q "warning: input '.*/data' does not exist" err && pass "$title" ||
    fail "$title" 'there is no script, or no warning'

# Stands in for the program: writes its arguments down, and ends as a job does that was stopped, or with $ends.
cat >job <<'JOB'
#!/bin/sh
printf '%s\n' "$@" >arguments
[ -z "$ends" ] || exit "$ends"
trap 'exit 4' TERM
: >runs
while :; do sleep 0.1; done
JOB
cat >scontrol <<'SCONTROL'
#!/bin/sh
echo "$@" >>requeued
SCONTROL
chmod +x job scontrol
PATH=$work:$PATH
SLURM_JOB_ID=12
ends=0
export PATH SLURM_JOB_ID ends

title='arguments reach the job as they were given'
odd="it's \$(touch oops) \`touch oops\` \"x\" \\ *
#SBATCH --nodes=9"
"$trireme" sbatch -n 8 -c2 --mem=4G --account a --scratch /s -p pattern="$odd" -q grep "$odd" '' 2>err -o out >script
[ $? = 2 ] || fail "$title" 'an empty name is none of a file'
"$trireme" sbatch -n 8 -c2 --mem=4G --account a --scratch /s -p pattern="$odd" -q grep "$odd" -o out -- -N >script 2>err
sed "s|^/[^ ]* run|$work/job run|" script >try
sh try 2>err
printf '%s\n' run -n 8 --scratch /s -p pattern="$odd" -q grep "$odd" -o out -- -N >want
if ! diff arguments want >err; then fail "$title" 'they are others'
elif [ -e oops ]; then fail "$title" 'a shell has read them'
else pass "$title"; fi
title='what Slurm is to give'
sed -n '/^$/q; s/^#SBATCH --//p' script | grep -v '^output\|^open-mode\|^requeue\|^no-kill' | tr '\n' ' ' >given
[ "$(cat given)" = 'job-name=grep nodes=1 cpus-per-task=2 mem=4G account=a ntasks=8 ' ] && pass "$title" || fail "$title" "$(cat given)"
for line in '|exclusive mem=0' '--mem=4G|mem=4G exclusive' '-c2|cpus-per-task=2'; do
    title="cores and memory with '${line%|*}'"
    # shellcheck disable=SC2086
    given=$("$trireme" sbatch ${line%|*} wordcount data -o out 2>err | sed -n 's/^#SBATCH --\(mem\|cpus\|exclusive\)/\1/p' | xargs)
    [ "$given" = "${line#*|}" ] && pass "$title" || fail "$title" "$given"
done

title='a farm keeps its own options, and asks for GPUs'
"$trireme" sbatch -N 2 each -N 3 --gpus 2 -o out sort -t , --scratch ::: "$odd" --submit >farm 2>err
sed "s|^/[^ ]* each|$work/job each|" farm | sh 2>>err
printf '%s\n' each --scratch "$TMPDIR" -N 3 --gpus 2 -o out sort -t , --scratch ::: "$odd" --submit >want
given=$(sed -n '/^$/q; s/^#SBATCH --\(job-name\|nodes\|gpus\)/\1/p' farm | xargs)
more=$("$trireme" sbatch --gpus-per-node a100:4 each --gpus 2 -o out echo ::: a | sed -n 's/^#SBATCH --gpus//p')
diff arguments want >>err && [ "$given $more" = 'job-name=each nodes=2 gpus-per-node=2 -per-node=a100:4' ] && pass "$title" ||
    fail "$title" "$given $more"

title='an element of a job array queues only itself again'
ends=4 SLURM_ARRAY_JOB_ID=12 SLURM_ARRAY_TASK_ID=3 sh try 2>err
[ "$(cat requeued)" = 'requeue 12_3' ] && pass "$title" || fail "$title" "$(cat requeued)"
rm -f runs requeued

# ends SHELL CODE REQUEUED: the script under SHELL ends with CODE, and is queued again so many times.
ends() {
    got=$?
    title="$1: status $2, queued again $3 times${ends:+, by itself}"
    if [ $got != "$2" ]; then fail "$title" "exit status $got"
    elif [ "$(cat requeued 2>/dev/null | grep -c '^requeue 12$')" != "$3" ]; then fail "$title" 'it is not so'
    else pass "$title"; fi
    rm -f runs requeued
}
for shell in dash bash; do
    command -v $shell >/dev/null 2>&1 || continue
    for ends in 0 3; do
        $shell try 2>err
        ends $shell $ends 0
    done
    ends=4
    $shell try 2>err
    ends $shell 4 1
    ends=
    $shell try 2>err &
    job=$!
    await 'the job runs' test -e runs
    kill $job
    wait $job
    ends $shell 4 0
done

has_command() { # TEXT ARGUMENT…
    text=$1
    shift
    TRIREME_QUEUE='my q' "$trireme" sbatch "$@" 2>err | grep -qF -e "$text" && pass "sbatch $*" || fail "sbatch $*" "no $text"
}
has_command " serve --queue '$(pwd -P)/my q' --scratch /s --idle 5m &" -N 2 serve --scratch /s -t 5 --idle 5m
has_command " serve --queue $(pwd -P)/q --scratch /s &" serve --queue q --scratch /s
cp "$kernels/kernel_slow.so" serve
has_command ' run ./serve data' ./serve data -o out --scratch /s

title='--submit gives the script to sbatch, outside of the job that it is typed in'
cat >sbatch <<'SBATCH'
#!/bin/sh
cat >submitted
env >environment
echo "Submitted batch job 13 $#"
SBATCH
chmod +x sbatch
"$trireme" sbatch wordcount data -o out >script 2>err
PMIX_RANK=0 SLURM_STEP_NUM_TASKS=4 "$trireme" sbatch wordcount --submit data -o out >said 2>err
if [ "$(cat said)" != 'Submitted batch job 13 0' ] || ! cmp -s script submitted; then fail "$title" 'it is another one'
elif grep -q '^SLURM\|^PMIX' environment; then fail "$title" "$(grep '^SLURM\|^PMIX' environment)"
else pass "$title"; fi
rm sbatch
title='--submit without sbatch'
PATH=/nowhere "$trireme" sbatch wordcount data -o out --submit >script 2>err
[ $? = 5 ] && grep -q 'error: cannot start sbatch' err && pass "$title" || fail "$title" 'another status, or another sentence'
finish
