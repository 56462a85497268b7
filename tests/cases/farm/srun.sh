#!/bin/sh
# How a command's srun reads its options. tests/cluster/slurm_queue.sh runs it with Slurm.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
printf '#!/bin/sh\nprintf "%%s|" "$@"\n' >"$work/bin/srun"
printf '#!/bin/sh\necho here\n' >"$work/bin/scontrol"
chmod +x "$work/bin/srun" "$work/bin/scontrol"
PATH=$builddir/wrappers/.libs:$PATH
export SLURM_JOB_ID=7 SLURM_NTASKS=2 SLURMD_NODENAME=first SLURM_TRIREME_JOB=7/2 SLURM_TRIREME_CORES=4 SLURM_TRIREME_WRAPPERS=w
unset TRIREME_SRUN

confined() { echo "--nodes=1|--ntasks=$1|--nodelist=here|--overcommit|--cpu-bind=none|--task-prolog=w/trireme-task-prolog"; }

case_the_words_of_the_program_are_kept() {
    prints "$(confined 1)|sh|-c|a  \$b|-N|2||*|" srun sh -c 'a  $b' -N 2 '' '*'
    prints "$(confined 1)|-J|\$(x) '|--|p|" srun -J "\$(x) '" -- p
}

case_options_are_read_in_every_spelling() {
    prints "$(confined 2)|-l|-n2|-K1|p|" srun -ln2 -c 2 -K1 --exact p
    prints "$(confined 4)|--ntasks|4|--nodes=1-1|--site|--label|p|" srun --ntasks 4 --nodes=1-1 --site --label p
    prints "$(confined 3)|-N1|--ntasks-per-node=3|p|" srun -N1 --ntasks-per-node=3 p
}

case_a_step_that_asks_for_more_is_not_changed() {
    for line in '-N2 p' '--nodes 1-2 p' '-lw n2 p' '-n 5 p' '-n2 -c3 p' '-n1 --gres=gpu:1 p' '--ntasks-per-node=1 p' \
        '--jobid=8 p' '--multi-prog f' 'p : q' '-n 1k p' '-n 08 p' '--site x -c 1 p'; do
        prints "$(printf '%s|' $line)" srun $line
    done
    says 'write --site=VALUE'
    for setting in TRIREME_SRUN=job SLURM_JOB_ID=8 SLURM_NTASKS=3; do prints 'p|' env $setting srun p; done
    prints '--nodes=1|--ntasks=1|-c8|p|' srun -c8 p
}

case_the_variable_has_two_values() {
    prints "$(confined 1)|p|" env TRIREME_SRUN=command srun p
    exits 2 env TRIREME_SRUN=yes srun p
    says "is 'yes': set it to command or job"
}

run_cases
