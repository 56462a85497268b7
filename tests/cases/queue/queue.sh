# shellcheck shell=sh disable=SC2154
# For cases with a queue, which is `q` in their directory.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
export TRIREME_QUEUE=q
unset OMP_NUM_THREADS SLURM_JOB_ID

# `gate NAME` notes its process in NAME.began, and waits until the file NAME exists.
cat >"$work/bin/gate" <<'END'
#!/bin/sh
echo $$ >>"$1.began"
until [ -e "$1" ] || [ ! -e "$1.began" ]; do sleep 0.05; done
END
chmod +x "$work/bin/gate"

submit() { trireme submit "$@" >/dev/null; }
serve() { exits 0 timeout "$JOB_SECONDS" trireme serve --idle 0 "$@"; }
eventually() { await "$*" "$@" || wrong "$why"; }
has_lines() { [ -e "$1" ] && [ "$(wc -l <"$1")" -ge "$2" ]; }
shows() { trireme queue | grep -Eq -e "$1"; }
row() { pattern=$1 && shift && trireme status -c "$@" 2>/dev/null | grep -Eq -e "$pattern"; }
has() { tr -s ' \n' ' ' <"$1" | grep -Eq -e "$2" || wrong "no '$2' in: $(tail -c 900 "$1")"; }
tells() { has "$work/stdout" "$1"; }
parent_of() { awk '{ print $4 }' "/proc/$1/stat"; }
rank_of() {
    above=$(tail -n 1 "$1.began")
    while grep -qvx trireme-pool "/proc/$above/comm"; do above=$(parent_of "$above"); done
    parent_of "$above"
}

# start COMMAND…: in the background, as $job; a case that fails stops it.
start() {
    "$@" 2>>"$work/err" &
    job=$!
    started="${started:-} $job"
    # shellcheck disable=SC2086
    trap '[ $? = 0 ] || kill $started 2>/dev/null || :' EXIT
}

# ends STATUS PROCESS
ends() {
    status=0
    wait "$2" || status=$?
    [ $status = "$1" ] || wrong "status $status in the background, not $1"
}

gated() { tail -n 1 "$1.began"; }
# A shell whose child is stopped within vfork cannot stop itself.
is_paused() {
    for gate; do
        ps -o state= -p "$(gated "$gate")" --ppid "$(gated "$gate")" | awk '/T/ { n++ } END { exit !n }' || return
    done
}
is_gone() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

# kill_tree PROCESS: as when its host fails.
kill_tree() {
    # shellcheck disable=SC2046
    set -- $(tree_of "$1")
    kill -STOP "$@" 2>/dev/null || :
    kill -9 "$@" 2>/dev/null || :
}
