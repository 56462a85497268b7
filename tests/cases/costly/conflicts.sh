#!/bin/sh
# Tasks that get in each other's way stop the job, and --private-dir gives the plain program's result.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

stops_for() {
    file=$1
    shift
    exits 2 "$@"
    says "in each other's way through the file '$file': give --private-dir"
    is_unpublished
}

case_a_restart_file_of_another_case_stops_the_job() {
    three_files
    kernel 'say("%s", slurp("RESTART")); spill("RESTART", "w", line->data);'
    stops_for RESTART job --executors 1
    exits 0 job --private-dir
    result_is 'a none b none c none'
    cat out/_files/b-*/RESTART >kept
    holds kept 'b\n'
}

case_a_scratch_file_that_two_write_at_once_stops_the_job() {
    printf 'a\nb\n' >in
    mkfifo "$work/meet$$"
    kernel 'spill("fort.7", "w", line->data);
    close(open("'"$work/meet$$"'", *line->data == 97 ? O_RDONLY : O_WRONLY));
    say("%s", slurp("fort.7"));'
    stops_for fort.7 job
    exits 0 job --private-dir
    result_is 'a a b b'
}

case_the_remedy_works_for_a_file_that_the_command_names() {
    three_files
    map='cat job.in 2>/dev/null; cat >job.in; cat job.in'
    stops_for job.in commands --map "$map" --executors 1
    exits 0 commands --map "$map" --private-dir
    result_is 'a b c'
    exits 2 trireme run --map "$map" in --private-dir -o bytes
    says 'add --task-records'
}

case_an_input_that_a_task_has_changed_must_be_restored() {
    three_files
    echo X >template
    map='read -r f; sed -i s/X/$f/ template; cat template'
    stops_for template commands --map "$map" --executors 1
    exits 2 commands --map "$map" --private-dir
    says "has changed 'template': restore"
    echo X >template
    exits 0 commands --map "$map" --private-dir
    result_is 'a b c'
}

case_logs_and_names_of_their_own_are_no_conflict() {
    three_files
    kernel 'char own[16];
    sprintf(own, "%s.tmp", line->data);
    spill("log", "a", "x"), spill("unread", "w", "x"), spill(own, "w", line->data);
    close(open("lock", O_RDWR | O_CREAT, 0666));
    say("%s", slurp(own));'
    exits 0 job
    echo d >>in
    exits 0 job
    computed d
    result_is 'a a b b c c d d'
}

case_a_cache_is_shared_on_the_users_word() {
    three_files
    kernel 'slurp("cache"), spill("cache", "w", "x"); say("1");'
    exits 0 job --executors 1 --unwatched=cache
    result_is 'a 1 b 1 c 1'
}

case_a_private_directory_finds_the_inputs_and_spares_them() {
    three_files
    mkdir data && head -c 3000000 /dev/zero >data/large && echo up >../above
    map="read -r f; echo \$f >>$work/calls; echo x >>data/large; wc -c <data/large; cat \$f ../above; ls data; mkdir d; echo >d/run; chmod 750 d/run"
    exits 0 commands --map "$map" --private-dir
    result_is '1 2 3 3000002 3000002 3000002 large large large up up up'
    [ "$(wc -c <data/large)" = 3000000 ] || wrong 'the input has changed'
    [ ! -e d ] || wrong 'the launch directory has a new entry'
    prints '750\n750\n750\n' stat -c %a out/_files/*/d/run
    echo 9 >a
    exits 0 commands --map "$map" --private-dir
    computed a
}

case_a_script_runs_from_a_private_directory() {
    three_files
    mkdir bin && printf '#!/bin/sh\necho $1 >scratch; cat scratch "$(dirname "$0")/unit"\n' >bin/tool && chmod +x bin/tool
    echo eV >bin/unit
    exits 0 commands --map 'read -r f; bin/tool $f' --private-dir
    result_is 'a b c eV eV eV'
}

case_the_field_serves_a_trial_too() {
    three_files
    kernel 'say("%s%s", slurp("RESTART")[0] == 110 ? "new" : "old", "");  spill("RESTART", "w", "x");' "$cases_of, .private_dir = true"
    prints 'a\tnew\nb\tnew\nc\tnew\n' trireme test -q ./k.so in
    [ ! -e RESTART ] || wrong 'the launch directory has the file'
}

case_a_renamed_directory_keeps_its_files() {
    three_files
    mkdir -p template/deep && echo x >template/deep/unit
    exits 0 commands --map 'read -r f; mv template run; echo $f $(cat run/deep/unit)' --private-dir
    result_is 'a x b x c x'
    holds template/deep/unit 'x\n'
}

case_a_later_file_with_the_name_of_a_leftover_is_an_input() {
    three_files
    kernel 'say("%s", slurp("RESTART")); spill("RESTART", "w", line->data);'
    stops_for RESTART job --executors 1
    echo mine >RESTART
    touch -d '1 minute' RESTART
    touch -d "@$(date +%s)" out/.trireme/store/created.* # as on a file system with coarse times
    exits 3 job --private-dir
    says "'RESTART' has changed"
    exits 0 job --private-dir --overwrite
    result_is 'a mine b mine c mine'
}

run_cases
