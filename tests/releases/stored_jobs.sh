#!/bin/sh
# Jobs that earlier releases finished or began (jobs.txt), under this build.
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/releases/place.sh
. "$here/place.sh"
enter_namespaces "$@"
# shellcheck source=tests/cluster/lib.sh
. "$here/../cluster/lib.sh"
plain_file_system
mkdir "$work/place"
take_place "$work/place" || exit 99

# unpack RELEASE: afresh, and goes there.
unpack() {
    cd "$work" && rm -rf "${place:?}/$1" && tar -C "$place" -xpJ --no-same-owner -f "$here/$1.tar.xz" &&
        cd "$place/$1" || exit 99
}

# again OUTPUT ARGUMENTS [STATUS]
again() {
    job_command "$trireme" "$1" "$2"
    case ${PWD##*/}:$2 in
    *' ::: '*) ;;
    8e393cf:* | 9ba0ea7:* | 0.3.0:*) command="$command --allow old-result" ;; # they had other rules, or read arrays otherwise
    esac
    timeout "$JOB_SECONDS" sh -c "exec $command" </dev/null >"$work/stdout" 2>"$work/err"
    status=$?
    why="exit status $status"
    [ $status = "${3:-0}" ]
}

says() { grep -q "$1" "$work/err" || { why="does not say: $1" && false; }; }
arguments_of() { sed -n "s/^$1 $2 [a-z]* //p" "$here/jobs.txt"; }
fingerprint() { find "$@" -type f ! -name lock -exec cksum {} + | sort -k 3; }
result_files() { find "$1" -name .trireme -prune -o -name .each -prune -o -type f -printf '%p %i %s %T@\n' | sort; }
tasks_of() { sed -n 's/.*"event":"task",\("stage":"[a-z]*","task":[0-9]*\).*/\1/p' "$1/.trireme/events.jsonl"; }

is_undisturbed() {
    rm -rf undisturbed
    again undisturbed "$(echo "$2" | sed 's/ --reuse [^ ]*//')" || return 1
    why='differs from an undisturbed run'
    parts "$1" >"$work/parts"
    [ -s "$work/parts" ] && parts undisturbed | cmp -s - "$work/parts" || return 1
    [ ! -e undisturbed/_files ] || diff -r undisturbed/_files "$1/_files" >"$work/err"
}

can_be_inspected() {
    why='status, explain or report fails'
    "$trireme" status "$1" >/dev/null 2>"$work/err" || [ $? = 4 ] || return 1 # 4: it was interrupted
    "$trireme" explain "$1" >/dev/null 2>"$work/err" &&
        "$trireme" report "$1" -o "$work/report.html" >/dev/null 2>"$work/err"
}

is_refused() {
    before=$(fingerprint "$1" scratch)
    again "$1" "$2" "${4:-3}" && says "$3" || return 1
    why='its files have changed'
    [ "$before" = "$(fingerprint "$1" scratch)" ]
}

is_done() {
    before=$(result_files "$1")
    again "$1" "$2" && says 'done already' || return 1
    why='its files have changed'
    [ "$before" = "$(result_files "$1")" ] || return 1
    can_be_inspected "$1"
}

is_resumed() {
    kept=$(tasks_of "$1" | wc -l)
    again "$1" "$2" || return 1
    [ -z "${3:-}" ] || says 'warning: repeating finished tasks' || return 1
    why='a committed task or a finished command ran again'
    [ "$kept" -gt 0 ] && [ "$(tasks_of "$1" | wc -l)" -gt "$kept" ] && ! grep -q 'starting again' "$work/err" &&
        [ -z "$(tasks_of "$1" | sort | uniq -d | grep -v "${3:-^$}")" ] || return 1
    is_undisturbed "$1" "$2"
}

# Its runs have an earlier format, so only the tasks that wrote them run again.
is_recomputed() { is_resumed "$1" "$2" '"map"\|"reduce"\|"sample"'; }

is_restored() {
    mv scratch other-scratch && mkdir scratch
    again "$1" "$2"
    rm -r scratch && mv other-scratch scratch
    [ "$status" = 0 ] && says 'restoring intermediate data from the checkpoint' || return 1
    why='it could not use the checkpoint'
    ! grep -q 'cannot restore\|starting again' "$work/err" && is_undisturbed "$@"
}

is_saved() {
    again "$1" "$2" && why='it has another state' && [ "$(parts "$1")" = stored ] || return 1
    case $2 in *files-saver*) why='it lacks its file' && [ "$(cat "$1/_files/note")" = stored ] ;; esac
}

is_reused() {
    is_done "$@" && again "$1-again" "$2" && says 'reusing \([0-9]*\) of \1 ' || return 1
    why='it has another result'
    [ "$(parts "$1")" = "$(parts "$1-again")" ] && diff -r "$1/_files" "$1-again/_files" >"$work/err" &&
        is_undisturbed "$@"
}

is_watched() {
    is_done "$@" || return 1
    echo 7 >"$1.2"
    again "$1" "$2" && says "'$1.2'.* changed" && says '1 [a-z ]* will run again' && is_undisturbed "$@"
}

# A farm's tasks start again, and find their commands' results.
is_continued() {
    if [ -e "$1.each" ]; then
        cat "$1.each/run"/*.log | awk '{ print $1 + 1 }' >"$work/finished"
    else
        sed '$d' ran >"$work/finished" # the last one may have been stopped
    fi
    again "$1" "$2" || return 1
    why='a finished command ran again'
    [ -s "$work/finished" ] && [ ! -e "$1.each" ] && ! sort ran | uniq -d | grep -qxf "$work/finished" && is_undisturbed "$@"
}

is_retried() {
    echo well >mended
    again "$1" "$2" || return 1
    why='other commands than the failed one ran'
    [ "$(sort tried | xargs) $(parts "$1")" = '1 2 2 3 well' ]
}

is_outdated() {
    is_refused "$1" "$2" "${3:-an earlier release began the job}.*--overwrite" && can_be_inspected "$1" &&
        again "$1" "$2 --overwrite" && is_undisturbed "$1" "$2"
}

is_retired() {
    is_refused "$1" "$2" 'by-offset\|no longer exists' 2 &&
        is_outdated "$1" "$(echo "$2" | sed 's/ -p by-offset//; s/ --rule [^ ]*//')" '\(no longer exists\|another job\)'
}

is_unported() {
    case $2 in ./standalone*) ;; *) is_refused "$1" "$2" 'table for porting' || return 1 ;; esac
    can_be_inspected "$1"
}

check() {
    name=$1
    shift
    if "$@"; then pass "$name"; else fail "$name" "$why"; fi
}

# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
for release in $release_names; do
    unpack $release
    grep "^$release " "$here/jobs.txt" >"$work/jobs"
    while read -r _ job expected arguments; do
        case $job-$(uname -m) in
        own*-x86_64) ;;
        own*) skip "$release $job" 'its kernel is for x86-64' && continue ;;
        esac
        check "$release $job is $expected" "is_$expected" "$job" "$arguments"
    done <"$work/jobs"
done

# --- Another command is still another job ---------------------------------------------------------------
for release in 8e393cf 9ba0ea7; do
    unpack $release
    check "$release: another parameter" is_refused wordcount 'run wordcount text' 'a parameter'
    check "$release: another format" is_refused wordcount 'run wordcount -p lower --format csv text' 'a parameter'
    check "$release: other records" is_refused wordcount 'run wordcount -p lower --records csv text' 'another job'
    check "$release: another input" is_refused wordcount 'run wordcount -p lower edges' 'an input file was'
    check "$release: an unfinished job" is_refused grep-begun 'run grep -p pattern=x --split-size 1K text' 'a parameter'
    [ "$(uname -m)" != x86_64 ] || check "$release: a user's copy of a bundled kernel" \
        is_refused grep-begun 'run ./own-grep.so -p pattern=e --split-size 1K text' 'the kernel was'
    echo more >>text
    check "$release: a changed input" is_refused wordcount 'run wordcount -p lower text' 'has changed'
done

unpack 0.6.0
echo cat >>words.sh
check 'a changed file that was stored only for a warning' is_refused stream-quoted "$(arguments_of 0.6.0 stream-quoted)" 'words.sh.*has changed'

# --- The old parts stay while the job is redone -----------------------------------------------------------
keeps_old_parts() {
    before=$(result_files grep-begun)
    again grep-begun "$(arguments_of 1d356ee grep-begun) --overwrite --line-max 4" 1 || return 1
    why='the old parts have changed'
    [ -n "$before" ] && [ "$before" = "$(result_files grep-begun)" ] &&
        again grep-begun "$(arguments_of 1d356ee grep-begun)" &&
        is_undisturbed grep-begun "$(arguments_of 1d356ee grep-begun)"
}
unpack 1d356ee
check 'a job that is redone and fails keeps the old parts' keeps_old_parts

# --- Scratch of another format ----------------------------------------------------------------------------
recomputes() {
    why='no stored run'
    find scratch -name '*.run' | grep -q . || return 1
    find scratch -name '*.run' -exec sh -c 'for run; do tr "\0-\377" "\1-\377\0" <"$run" >"$run.x"; mv "$run.x" "$run"; done' sh {} +
    again "$1" "$2" && is_undisturbed "$@"
}
unpack 8e393cf
for job in terasort-begun stream-begun; do
    check "$job: runs that cannot be read are recomputed" recomputes $job "$(arguments_of 8e393cf $job)"
done

cd "$work" && umount "$place"
finish
