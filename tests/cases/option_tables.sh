#!/bin/sh
# Which command takes which option: the help, the refusals and the warnings agree.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

listed() { trireme "$1" --help | sed -n 's/^  \(-., \)*\(--[a-z0-9-]*\).*/\2/p'; }

case_no_help_lists_an_option_twice() {
    for command in run each test sbatch submit serve queue wait cancel repair clean; do
        listed $command | sort >names
        test -s names
        prints '' uniq -d names
    done
}

# Without a queue none of them can do anything, so only the message differs.
case_a_queue_command_refuses_just_what_its_help_omits() {
    unset TRIREME_QUEUE
    for command in submit serve queue wait cancel repair clean; do
        listed $command >names
        for option in --after=1 --idle=0 --jobs=1 --memory=1G --all --print --results=r --null --tag --voters=1 --gzip; do
            exits 2 trireme $command $option
            expect=says
            if grep -qx -- "${option%=*}" names; then expect=never_says; fi
            $expect 'does not apply|unknown option|is not supported'
        done
    done
}

case_a_refusal_names_the_option_and_a_remedy() {
    exits 2 trireme each --map cat touch ::: ran
    says '--map does not apply to .trireme each'
    exits 2 trireme each -o out --separator , touch ::: ran
    says 'use --colsep'
    exits 2 trireme submit --queue q -rj 2 true
    says '--jobs does not apply to .trireme submit.: give it to .trireme serve'
    exits 2 trireme serve --queue q --idle 0 --cores 2
    says 'it is an option of .trireme submit'
    prints '' ls -A
}

case_each_refuses_an_option_without_effect() {
    for option in columns line-max skip-lines; do
        exits 2 trireme each --dry-run --$option 1 echo ::: abc
        says "--$option does not apply to .trireme each"
    done
    exits 2 trireme sbatch each -o out --columns x echo ::: a
    says '--columns does not apply'
}

case_test_only_warns_of_an_option_of_launches() {
    echo a >text
    prints 'a\t1\n' trireme test -n 2 wordcount text
    says '--ranks has no effect on .trireme test'
    prints 'a\t1\n' trireme test -qn 2 wordcount text
    never_says .
}

case_all_options_read_a_duration_alike() {
    for row in 0:90 0:1m30 0:1h30m 0:0.5d 0:45000ms 2:1w 2:1:00 2:h; do
        wanted=${row%%:*} duration=${row#*:}
        for option in --timeout --time-left --io-timeout; do
            exits "$wanted" trireme each --dry-run $option "$duration" true ::: a
        done
        exits "$wanted" trireme submit --dry-run --takes "$duration" true
        exits "$wanted" trireme sbatch serve --queue q --idle "$duration"
    done
}

case_sbatch_turns_a_duration_into_minutes() {
    echo a >in
    for time in 1h29m1s 90; do trireme sbatch -t $time wordcount in -o out | grep -qx '#SBATCH --time=90'; done
}

case_test_takes_the_tasks_that_its_help_lists() {
    seq 1000 >in
    exits 0 trireme test --tasks 2 wordcount in
}

case_a_refusal_names_the_setting_that_has_changed() {
    printf 'k,v\na,1\n' >t.csv
    exits 0 trireme run group -p by=k --records csv --header t.csv -o g
    exits 3 trireme run group -p by=v --records csv --header t.csv -o g
    says 'another job: -p by has changed; '
    exits 0 trireme run group --header --records=csv --param by=k --skip-lines 0 --memory 1G t.csv -o g
    says 'done already'
    echo cat >map.sh
    exits 0 trireme run --map 'sh map.sh' t.csv -o m
    echo tac >map.sh
    exits 1 grep -q 'sh map' m/.trireme/identity
    exits 3 trireme run --map 'sh map.sh' --skip-lines 0 t.csv -o m
    says "map.sh', which --map names, has changed"
}

case_overwrite_says_that_it_resumes() {
    seq 2 >in
    exits 1 trireme run --map 'grep 1' --reduce false --max-attempts 1 in -o out --overwrite
    exits 1 trireme run --map 'grep 1' --reduce false --max-attempts 1 in -o out --overwrite
    says 'keeps the work of an unfinished job'
}

run_cases
