#!/bin/sh
# What random campaigns (tests/differential/random_campaigns.sh) have found, each in its smallest form.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

case_a_save_in_a_private_directory_adds_no_input() {
    three_files
    mkdir unread
    kernel 'trm_save(task, "", 1); say("%s", slurp(line->data));'
    exits 0 job --private-dir
    echo 7 >b
    : >unread/new
    exits 0 job --private-dir
    computed b
}

# chmod fetches the copy, so that the original can change before the first reading. So can any slow copying.
case_a_private_copy_counts_as_it_was_fetched() {
    echo a >in
    echo 1 >a
    mkfifo asked changed
    kernel 'chmod("a", 0644);
    if (!access("changed", F_OK))
        spill("asked", "w", ""), slurp("changed");
    say("%s", slurp("a"));'
    (cat asked >/dev/null && echo 7 >a && echo >changed) &
    exits 3 job --private-dir
    wait
    says "'a' has changed while the job ran"
    is_unpublished
}

case_a_file_that_changes_between_opening_and_reading_has_no_version() {
    three_files
    mkfifo asked changed
    kernel 'char text[2] = "";
    int fd = open(line->data, O_RDONLY);
    if (*line->data == 98 && !access("changed", F_OK))
        spill("asked", "w", ""), slurp("changed");
    say("%s", read(fd, text, 1) == 1 ? text : "none");'
    (cat asked >/dev/null && echo 7 >b && echo >changed) &
    exits 3 job --unwatched=changed
    wait
    rm changed
    echo 2 >b
    exits 0 job --unwatched=changed
    result_is 'a 1 b 2 c 3'
}

case_a_check_that_saves_itself_gives_no_warning() {
    three_files
    kernel 'trm_save(task, "", 1); say("1");'
    exits 0 job
    kernel 'trm_save(task, "", 1); say("%d", 1);'
    exits 0 job --adopt
    exits 0 job
    says 'as a check'
    never_says 'warning'
}

case_a_save_beside_a_kept_file_in_a_private_directory_adds_no_input() {
    three_files
    mkdir unread
    kernel 'spill("track", "w", "x"), trm_keep_file(task, "track", line->data);
    trm_save(task, "", 1); say("%s", slurp(line->data));'
    exits 0 job --private-dir
    echo 7 >b
    : >unread/new
    exits 0 job --private-dir
    computed b
}

run_cases
