# shellcheck shell=bash disable=SC2154
# Replaces functions of tests/cases/cases.sh while breaks.sh runs cases on a release.
#
# A case's assertions state today's results. Here one that fails does not end the case. It is a difference if Trireme's
# last command has succeeded. $TRM_TEST_FINDINGS gets lines "CASE TAB differs|ran|skipped|stalled TAB TEXT".
STALLS_MAX=3
IN_VAIN_SECONDS=6
REFUSAL_TICKS=10 # `exits` deletes a refusal that it expects, so only one that stays counts
OF_MESSAGES='work/err|[.]warnings'
commands=$work/commands # written by note_status.c
one=set-up
: >"$commands"

report() { printf '%s\t%s\t%s\n' "$one" "$1" "${2:-}" >>"$TRM_TEST_FINDINGS"; }

# Whether a line that has led to the failed assertion reads messages.
is_about_messages() {
    local i
    for ((i = 1; i < ${#FUNCNAME[@]} - 1; i++)); do
        [[ ${BASH_SOURCE[i + 1]} != "${BASH_SOURCE[0]}" ]] || continue
        sed -n "${BASH_LINENO[i]}{s/2>>*\"[^\"]*\"//g; p}" "${BASH_SOURCE[i + 1]}" | grep -Eq "$OF_MESSAGES" && return 0
    done
    return 1
}

wrong() {
    local last text
    [[ $* != 'status '[1-9]*' in the background'* ]] || echo '- refused' >>"$commands"
    last=$(tail -n 1 "$commands")
    if [[ $last != 0* ]] || is_about_messages; then return 0; fi
    text="${last#0 } => $*"
    text=${text//"$case_dir"/.}
    text=${text//"$work"/WORK}
    text=${text//"$builddir"/BUILD}
    text=${text//"$srcdir"/SOURCE}
    report differs "${text//[$'\n\t']/ }"
}

exits() {
    local before
    before=$(wc -l <"$commands")
    wanted_status=$1 status=0
    shift
    "$@" >"$work/stdout" 2>"$work/err" || status=$?
    if [ "$(wc -l <"$commands")" = "$before" ]; then # a tool, which examines a result
        [ $status = "$wanted_status" ] || wrong "status $status, not $wanted_status: $*"
    elif [ $status = 0 ]; then
        sed -i '$s/^[^ ]*/0/' "$commands" # it may have ended by exec or _exit
        [ "$wanted_status" = 0 ] || wrong "status 0, not $wanted_status"
    elif [ $status = "$wanted_status" ]; then # as today, so earlier results are still comparable
        sed -i "$((before + 1)),\$d" "$commands"
    else
        echo '- refused' >>"$commands"
    fi
}

holds() { printf '%b' "$2" | cmp -s - "$1" || wrong "${1##*/} is not '$2'"; }
says() { :; }
never_says() { :; }

kill_commands() { own_processes | while read -r pid _; do kill -9 "$pid" 2>/dev/null; done; }

# A case with an allocation waits for the effect of a command that the release has refused for its options.
waits_in_vain() { ((SECONDS > IN_VAIN_SECONDS)) && grep -q '^- serve' "$commands" && grep -q '^2 ' "$commands"; }

# watch_case PROCESS: kills commands that hang, so that the case goes on. Fails if that does not help.
watch_case() {
    local stalls=0 ticks=0 refused='' earlier refused_ticks=0
    while kill -0 "$1" 2>/dev/null; do
        sleep 0.2
        earlier=$refused refused=''
        if waits_in_vain; then refused=$(sed -n '/^2 /{s///p; q}' "$commands"); fi
        [[ -n $refused && $refused = "$earlier" ]] || refused_ticks=0
        if ((++refused_ticks > REFUSAL_TICKS)); then
            echo "the release refuses: $refused" >"$work/skipped"
            return 1
        fi
        if [ "$commands" -nt "$work/seen" ] && ((SECONDS < 20 * JOB_SECONDS)); then
            : >"$work/seen"
            ticks=0
        fi
        ((++ticks > 5 * JOB_SECONDS)) || continue
        ((++stalls <= STALLS_MAX)) || return 1
        report stalled "$(tail -n 1 "$commands")"
        kill_commands
        ticks=0
    done
}

run_cases() {
    local process number=0
    for one in $TRM_TEST_CASES; do
        echo "case $one"
        rm -f "$work/skipped" "$work/err" "$work/ended"
        : >"$commands"
        case_dir=$work/case$((number++)) SECONDS=0
        mkdir "$case_dir"
        set -m # for a process group
        (
            set +mu -E
            cd "$case_dir" || exit
            export TRM_TEST_COMMANDS=$commands LD_PRELOAD=$builddir/note_status.so
            trap '[[ ${FUNCNAME[0]} = run_cases ]] || wrong "fails: $BASH_COMMAND"' ERR
            "case_$one"
            : >"$work/ended"
        ) </dev/null &
        process=$!
        set +m
        watch_case $process
        kill -9 -- -$process 2>/dev/null
        kill_commands
        if [ -e "$work/skipped" ]; then
            report skipped "$(cat "$work/skipped")"
        elif [ -e "$work/ended" ]; then
            report ran
        else
            report differs 'the case does not reach its end'
        fi
    done
}
