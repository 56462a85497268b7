#!/bin/sh
# A changed file or variable repeats exactly the tasks that have read it.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

case_a_changed_file_repeats_its_reader() {
    three_files
    kernel 'say("%s", slurp(line->data));'
    exits 0 job
    echo 7 >b
    exits 0 job
    says "1 task will run again, because 'b' has changed"
    computed b
    result_is 'a 1 b 7 c 3'
    echo 2 >b
    exits 0 job
    computed ''
    result_is 'a 1 b 2 c 3'
}

case_touch_a_copy_and_a_new_login_repeat_nothing() {
    mkdir project && cd project
    three_files
    kernel 'getenv("HOSTNAME"), getenv("SSH_TTY"); say("%s", slurp(line->data));'
    exits 0 job
    touch a b
    export SSH_TTY=/dev/pts/99 UNREAD=1
    exits 0 job
    computed ''
    cp -r ../project ../copy && cd ../copy
    echo 9 >c
    exits 0 job
    computed c
    result_is 'a 1 b 2 c 9'
}

case_a_variable_and_a_missing_file_count() {
    three_files
    rm c
    kernel 'say("%s", *line->data == 97 && getenv("WARMTH") ? getenv("WARMTH") : slurp(line->data));'
    exits 0 job
    export WARMTH=300
    exits 0 job
    computed a
    echo 5 >c
    exits 0 job
    computed c
    result_is 'a 300 b 2 c 5'
}

case_a_file_that_a_task_has_missed_and_made_counts_once_it_is_edited() {
    three_files
    kernel 'char name[] = "?.set"; name[0] = *line->data;
    if (access(name, F_OK))
        spill(name, "w", "300");
    if (access("log", F_OK) || *line->data)
        spill("log", "a", "seen");
    say("%s", slurp(name));'
    exits 0 job
    touch -d yesterday a.set
    echo 500 >b.set
    rm c.set
    echo more >>log
    exits 0 job
    computed b
    result_is 'a 300 b 500 c 300'
}

case_a_default_that_a_case_has_made_in_private_yields_to_the_users() {
    echo a >in
    map='cat setting 2>/dev/null || { echo 1 >setting; echo 1; }'
    exits 0 commands --private-dir --map "$map"
    echo 2 >setting
    exits 3 commands --private-dir --map "$map"
    says "'setting' has changed"
}

# Both cases miss the file before either makes it.
case_a_default_that_two_cases_have_made_counts_once_it_is_edited() {
    printf 'a\nb\n' >in
    mkfifo meet
    map='read -r f; [ -e setting ] || { if [ $f = a ]; then echo >meet; else read -r none <meet; fi; echo 1 >setting; }'
    exits 0 commands --map "$map"
    exits 0 commands --map "$map"
    never_says 'has changed'
    echo 2 >setting
    exits 3 commands --map "$map"
    says "'setting' has changed"
}

case_a_file_that_a_task_has_waited_for_has_not_changed() {
    echo a >in
    mkfifo asked made
    kernel 'if (access("ready", F_OK)) spill("asked", "w", ""), slurp("made"); say("%d", access("ready", F_OK));'
    (cat asked >/dev/null && touch ready && echo >made) &
    exits 0 job
    wait
    exits 0 job
    says 'done already'
}

case_a_file_of_all_tasks_needs_the_users_word() {
    three_files
    kernel 'say("%s", slurp("a"));'
    exits 0 job
    echo '1 and a remark' >a
    exits 3 job
    says "all out of date, because 'a' has changed.*--adopt.*--overwrite"
    exits 0 job --adopt
    exits 0 job
    says 'as a check'
    result_is 'a 1 b 1 c 1'
    echo 4 >a
    exits 0 job --overwrite
    result_is 'a 4 b 4 c 4'
}

case_what_loading_has_read_counts_for_all() {
    three_files
    kernel 'say("%s", model);' "$cases_of" 'static char model[256];
__attribute__((constructor)) static void load(void) { strcpy(model, slurp("a")); }'
    exits 0 job
    echo 4 >a
    exits 3 job
    says "'a' has changed"
}

case_a_command_is_watched_with_its_children() {
    three_files
    echo 'cat "$1"; echo "$UNIT"' >show
    map="read -r f; echo \$f >>$work/calls; sh show \$f"
    exits 0 commands --map "$map"
    echo 8 >a
    exits 0 commands --map "$map"
    computed a
    result_is '2 3 8'
    export UNIT=eV
    exits 3 commands --map "$map"
    says '\$UNIT has changed'
}

case_a_program_depends_on_the_locale_and_a_kernel_on_the_time_zone() {
    echo a >in
    export LC_ALL=C TZ=UTC0
    exits 0 commands --map sort
    export LC_ALL=C.UTF-8
    exits 3 commands --map sort
    says '\$LC_ALL has changed'
    kernel 'say("%d", localtime_r(&(time_t){0}, &(struct tm){0})->tm_hour);' "$cases_of" '#include <time.h>'
    exits 0 job --overwrite
    export LC_ALL=C
    exits 0 job
    export TZ=CET-1
    exits 3 job
    says '\$TZ has changed'
    for call in 'setlocale(LC_ALL, "")' 'newlocale(LC_ALL_MASK, "", 0)'; do
        kernel "say(\"%d\", !$call);" "$cases_of" '#include <locale.h>'
        export LC_ALL=C
        exits 0 job --overwrite
        export LC_ALL=C.UTF-8
        exits 3 job
    done
}

case_no_result_returns_whose_file_a_later_attempt_has_replaced() {
    three_files
    mkdir made
    kernel 'char name[] = "made/?"; name[5] = *line->data; spill(name, "w", slurp(line->data)); say("1");'
    exits 0 job
    echo 7 >b
    exits 0 job
    echo 2 >b
    exits 0 job
    computed b
    holds made/b '2\n'
    exits 0 job
    computed ''
}

case_a_link_that_a_task_has_entered_counts_by_its_target() {
    echo a >in
    mkdir -p one/sub two/sub && echo 1 >one/p && echo 2 >two/p
    for private in '' --private-dir; do
        ln -sfn one/sub now
        exits 0 commands --map 'cd -P now; cat ../p' --overwrite $private
        result_is 1
        ln -sfn two/sub now
        exits 3 commands --map 'cd -P now; cat ../p' $private
        says "'now' has changed"
    done
}

case_a_file_that_is_written_in_part_is_an_input() {
    three_files
    kernel 'char rest = 0;
    int fd = open(line->data, O_RDWR);
    say("%c", write(fd, "x", 1) == 1 && read(fd, &rest, 1) == 1 && rest != 10 ? rest : 45);'
    exits 0 job
    echo x5 >b
    exits 0 job
    computed b
}

case_a_programs_interpreter_and_unset_variable_count() {
    echo a >in
    own() { echo "char *getenv(const char *); int puts(const char *); int main(void) { return puts(getenv(\"CUTOFF\") ? \"set\" : \"$1\") < 0; }" | ${CC:-cc} -x c - -o own; }
    own 1
    echo "#!$PWD/own" >script && chmod +x script
    exits 0 commands --map ./script
    own 2
    exits 3 commands --map ./script
    says "'own' has changed"
    own 1
    export CUTOFF=5
    exits 3 commands --map ./script
    says CUTOFF
}

case_a_file_that_a_command_names_counts_only_for_its_readers() {
    three_files
    map='read -r f; if [ $f = b ]; then cat b; else find . -name none; echo 0; fi'
    exits 0 commands --map "$map"
    echo 7 >b
    exits 0 commands --map "$map"
    says '1 task will run again'
    result_is '0 0 7'
}

case_a_file_of_TRM_PATH_counts_by_content() {
    mkdir in && echo 1 >in/a && echo 2 >in/b
    kernel 'trm_emitf(task, "k", 1, "%s", slurp(line->data));' '.in = {{.map = map, .input = TRM_PATH, .task_records = 1}}'
    exits 0 job
    touch -d yesterday in/a
    echo 5 >in/b
    exits 0 job
    computed "$PWD/in/b"
    result_is 'k 1 k 5'
}

case_a_job_cut_by_bytes_has_one_list() {
    three_files
    kernel 'say("%s", slurp(line->data));' '.in = {{.map = map}}'
    exits 0 job
    exits 0 job
    computed ''
    echo 7 >b
    exits 3 job
    says "'b' has changed.*--overwrite"
    exits 0 job --overwrite
    result_is 'a 1 b 7 c 3'
}

case_a_file_that_changes_while_the_job_runs_is_never_published() {
    three_files
    mkfifo asked changed
    kernel 'say("%s", slurp(line->data)); if (*line->data == 98 && !access("changed", F_OK)) spill("asked", "w", ""), slurp("changed");'
    (cat asked >/dev/null && echo 7 >b && echo >changed) &
    exits 3 job
    wait
    says "'b' has changed while the job ran"
    is_unpublished
    rm changed
    exits 0 job
    computed b
    result_is 'a 1 b 7 c 3'
}

case_a_saved_state_goes_with_its_inputs() {
    three_files
    kernel 'const char *saved = trm_saved(task, NULL);
    if (!saved)
        trm_save(task, saved = slurp(line->data), 256);
    if (!access("/proc/self/cwd/../fails", F_OK))
        return trm_fail(task, "asked to");
    say("%s", saved);'
    touch ../fails
    exits 1 job --unwatched="$work/fails" --executors 3
    rm ../fails
    echo 7 >a
    exits 0 job --unwatched="$work/fails"
    result_is 'a 7 b 2 c 3'
}

case_only_a_task_that_has_read_its_place_loses_it() {
    three_files
    kernel 'say("%d", *line->data == 99 ? (int)line->offset : 0);' "$cases_of, .by_content = true"
    exits 0 job
    printf 'z\na\nb\nc\n' >in
    exits 0 job
    computed 'c z'
    result_is 'a 0 b 0 c 6 z 0'
    kernel 'say("%d", (int)task->index);'
    exits 0 job --overwrite
    printf 'a\nb\nc\n' >in
    exits 3 job
    says 'index, count, path or offset'
}

case_a_job_without_a_store_discards_none_unasked() {
    three_files
    kernel 'say("1");'
    exits 0 job
    mv out/.trireme/store . && rm -r out && mkdir -p out/.trireme && mv store out/.trireme
    exits 3 job --same-process
    says 'has stored results of cases.*--overwrite'
    exits 0 job
    computed ''
}

case_a_failed_check_leaves_the_old_output() {
    three_files
    kernel 'say("1");'
    exits 0 job
    kernel 'say("2");'
    exits 0 job --adopt
    says 'adopting from the version [0-9a-f]{16}, last used'
    for _ in first second; do
        exits 3 job
        says 'its result differs.*--overwrite'
        result_is 'a 1 b 1 c 1'
    done
    exits 0 job --overwrite
    result_is 'a 2 b 2 c 2'
}

case_a_check_that_cannot_run_fails_nothing() {
    three_files
    kernel 'say("1");'
    exits 0 job
    kernel 'abort();'
    exits 0 job --adopt
    exits 0 job --max-attempts 1
    result_is 'a 1 b 1 c 1'
}

case_adopting_revives_nothing_that_was_left_out() {
    three_files
    kernel 'say("%s", slurp(line->data));'
    exits 0 job
    kernel 'say("%s", *line->data == 98 ? "mended" : slurp(line->data));'
    printf 'a\nc\n' >in
    echo 8 >c
    exits 0 job --adopt
    printf 'a\nb\nc\n' >in
    exits 0 job --adopt
    exits 0 job
    result_is 'a 1 b mended c 8'
}

case_adopting_takes_no_state_of_another_size() {
    echo a >in
    kernel 'trm_save(task, &(int){5}, sizeof(int)); return trm_fail(task, "asked to");'
    exits 1 job
    kernel 'const long *saved = trm_saved(task, NULL); long value = saved ? 1 : 2;
    if (trm_save_due(task))
        trm_save(task, &value, sizeof value);
    say("%ld", value);'
    exits 0 job --adopt
    exits 0 job
    result_is 'a 2'
}

case_a_size_and_a_listing_count() {
    three_files
    mkdir d
    kernel 'struct stat about;
    glob_t found = {0};
    if (*line->data == 98)
        glob("d/*", 0, NULL, &found);
    say("%d", *line->data == 97 && !stat("a", &about) ? (int)about.st_size : (int)found.gl_pathc);' "$cases_of" '#include <glob.h>'
    exits 0 job
    echo 1000 >a
    exits 0 job
    computed a
    : >d/new
    exits 0 job
    computed b
    result_is 'a 5 b 1 c 0'
}

case_adopting_takes_no_state_whose_input_has_changed() {
    three_files
    kernel 'trm_save(task, slurp(line->data), 256); return trm_fail(task, "asked to");'
    exits 1 job --executors 3
    kernel 'const char *saved = trm_saved(task, NULL);
    if (!saved)
        trm_save(task, saved = slurp(line->data), 256);
    say("%s", saved);'
    echo 7 >a
    exits 0 job --adopt
    says 'adopted 2 saved states'
    exits 0 job
    result_is 'a 7 b 2 c 3'
}

run_cases
