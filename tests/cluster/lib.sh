# What the scripts with a real mpirun share: sourced, not run.
#
#   pass NAME / fail NAME WHY       a line each; `finish` ends the script
#   run_job NAME CODE ARGUMENT…     trireme run …, must end with CODE (a pattern), and none of Trireme's own
#                                   processes may crash; its words are in $work/err
#   refused NAME CODE PATTERN ARG…  the same, and one sentence that fits PATTERN, nothing left behind
#
# Every process that a script starts carries TRIREME_TEST_ID in its environment, so that none can
# be overlooked; scratch goes to $work/scratch, so that no file can. With TRIREME_STRICT a control loop that
# waits for a file ends its process and says where (runtime/os/background.h).
#
# For Trireme's processes, $work is on a slow file system (tests/support/hostile_fs.c): each call takes up to
# TRM_TEST_SLOW_MS longer (default 2; `make soak-slow` uses 50), drawn from TRM_TEST_SEED.
set -u
builddir=${builddir:-.}
srcdir=${srcdir:-.}
case $builddir in /*) ;; *) builddir=$PWD/$builddir ;; esac
case $srcdir in /*) ;; *) srcdir=$PWD/$srcdir ;; esac
trireme=$builddir/trireme
mpirun=${MPIRUN:-mpirun}
command -v mpirun.openmpi >/dev/null 2>&1 && mpirun=${MPIRUN:-mpirun.openmpi}
command -v "$mpirun" >/dev/null 2>&1 || { echo "skipped: no mpirun"; exit 77; }
[ -x "$trireme" ] || { echo "skipped: $trireme is not built"; exit 77; }
# shellcheck source=tests/support/ports.sh
. "$srcdir/tests/support/ports.sh"

work=$(mktemp -d) || exit 1
mkdir "$work/scratch"
TRIREME_TEST_ID=$$-$(basename "$work")
TRIREME_KERNEL_DIR=$builddir/kernels/.libs
TMPDIR=$work/scratch
TRIREME_STRICT=1
export TRIREME_TEST_ID TRIREME_KERNEL_DIR TMPDIR TRIREME_STRICT
[ "$(id -u)" != 0 ] || export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
# shellcheck source=tests/support/sanitizers.sh
. "$srcdir/tests/support/sanitizers.sh"
kernels=$builddir/tests/kernels/.libs
passed=0 failed=0 skipped=0
JOB_SECONDS=${JOB_SECONDS:-120} # a job that takes longer hangs

# On a busy machine, a rank may get no core for seconds. So $trireme gives this to each launch of several ranks. A silent
# rank then keeps its tasks until it is lost, after a fixed 10 s. A leader that is killed is still replaced at once.
export TRM_TEST_PATIENCE=--election-timeout=5s
mkdir "$work/patient"
${CC:-cc} -DREAL_COMMAND="\"$trireme\"" "$srcdir/tests/support/patient.c" -o "$work/patient/trireme" || { rm -rf "$work"; exit 99; }
trireme=$work/patient/trireme

# default_timeouts: for a script or case that waits for the product's timeouts, or checks what users see.
default_timeouts() { TRM_TEST_PATIENCE=; }
# tests_a_timer: for a script that fails if a short timeout expires. The runner looks for a line that begins with this
# word, and runs such scripts apart from the others.
tests_a_timer() { default_timeouts; }

hostile_fs=$builddir/tests/support/.libs/hostile_fs.so
slow_file_system() {
    [ "$sanitized" = 0 ] || return 0 # a sanitizer must be loaded first
    export LD_PRELOAD="$hostile_fs" TRM_HOSTILE_UNDER="$work" TRM_HOSTILE_MS="${TRM_TEST_SLOW_MS:-2}" TRM_HOSTILE_SEED="${TRM_TEST_SEED:-1}"
}
plain_file_system() { unset LD_PRELOAD TRM_HOSTILE_UNDER TRM_HOSTILE_MS TRM_HOSTILE_SEED; }
[ -e "$hostile_fs" ] || { echo "$hostile_fs is missing: make tests/support/hostile_fs.la"; rm -rf "$work"; exit 99; }
slow_file_system

# The processes of this script that are still there. Shells and small tools are left out only while they descend from
# the script: a job's commands are such programs too, and one that outlives its job has lost its parent.
own_processes() {
    marked=$(grep -lsazx "TRIREME_TEST_ID=$TRIREME_TEST_ID" /proc/[0-9]*/environ | cut -d / -f 3 | tr '\n' ' ')
    # mawk exits if a process ends while it reads that one's file.
    cat /proc/[0-9]*/stat 2>/dev/null | awk -v script=$$ -v marked="$marked" '
    match($0, /[(].*[)]/) {
        name[$1] = substr($0, RSTART + 1, RLENGTH - 2)
        split(substr($0, RSTART + RLENGTH), word, " ")
        parent[$1] = word[2] + 0
    }
    END {
        count = split(marked, pids, " ")
        for (i = 1; i <= count; i++) {
            pid = pids[i]
            if (pid == script || !(pid in name)) continue
            for (at = parent[pid]; at > 1 && at != script; at = parent[at]) continue
            if (at != script || name[pid] !~ /^(sh|bash|dash|grep|awk|cat|timeout|sleep|.*[.]sh)$/) print pid, name[pid]
        }
    }'
}

# Processes need a moment to go, on a busy machine a long one; those that do not are named, and ended.
no_process_left() {
    for _ in $(seq 300); do
        left=$(own_processes)
        [ -n "$left" ] || return 0
        sleep 0.1
    done
    echo "$left" | while read -r pid _; do kill -9 "$pid" 2>/dev/null; done
    why="processes left: $(echo "$left" | tr '\n' ' ')"
    return 1
}

no_scratch_left() {
    left=$(find "$work/scratch" -maxdepth 1 -name 'trireme-*' 2>/dev/null)
    [ -z "$left" ] || { why="left in scratch: $left"; return 1; }
    left=$(find "$work/scratch" ${segments:+"$segments"} -size +64k ! -path '*/trireme-*' 2>/dev/null | head -3)
    [ -z "$left" ] || { why="left by MPI: $left"; return 1; } # what ends by SIGTERM leaves a small file
}

# own_segments: the shared memory of Open MPI's ranks lies in $segments, where it is seen if it stays.
own_segments() {
    segments=$(mktemp -d -p /dev/shm 2>/dev/null) || segments=$(mktemp -d -p "$work")
    export OMPI_MCA_btl_vader_backing_directory="$segments" OMPI_MCA_btl_sm_backing_directory="$segments"
}

clean_up() {
    own_processes | while read -r pid _; do kill -9 "$pid" 2>/dev/null; done
    awk -v work="$work/" 'index($2, work) == 1 { print $2 }' /proc/mounts | while read -r at; do umount "$at"; done
    rm -rf "$work" ${segments:+"$segments"}
}
trap clean_up EXIT
trap 'exit 1' INT TERM HUP

pass() {
    passed=$((passed + 1))
    echo "ok: $1"
}

# Shows the first and last lines of the job's messages, because the cause is often among the first.
fail() {
    failed=$((failed + 1))
    echo "FAILED: $1: $2"
    [ ! -s "$work/err" ] || awk -v lines="$(wc -l <"$work/err")" '
        NR <= 20 || NR > lines - 20 || (/error: / && errors++ < 10) { print "    " $0; cut = 0; next }
        !cut++ { print "    ..." }' "$work/err"
    for crash_report in "$work"/out/.trireme/trireme.crash-*; do
        [ ! -f "$crash_report" ] || sed 's/^/    /' "$crash_report"
    done
}

# unpacks TOOL: whether the tool is there, and this build reads what it writes.
unpacks() {
    command -v "$1" >/dev/null 2>&1 || { skip "$1" 'it is not installed'; return 1; }
    case $1 in xz) library=LIBLZMA ;; bzip2) library=LIBBZ2 ;; *) return 0 ;; esac
    grep -q "HAVE_$library 1" "$builddir/config.h" || { skip "$1" "built without $library"; return 1; }
}

skip() {
    skipped=$((skipped + 1))
    echo "skipped: $1: $2"
}

finish() {
    ! sanitizers_found || fail 'sanitizers' 'they have found something'
    echo "$(basename "$0" .sh): $passed passed, $failed failed, $skipped skipped"
    [ "$failed" -eq 0 ]
    exit
}

# needs_namespaces: hosts are made of them; without, nothing of the script is run.
needs_namespaces() {
    [ "$(id -u)" = 0 ] || { echo 'skipped: hosts are made of network namespaces, which needs root'; exit 77; }
    command -v ip >/dev/null 2>&1 || { echo 'skipped: there is no ip command (Debian: iproute2)'; exit 77; }
    ip netns add "trm-$$-probe" 2>/dev/null || { echo 'skipped: this machine makes no network namespaces'; exit 77; }
    ip netns delete "trm-$$-probe"
}

# run_job NAME CODE ARGUMENT…
run_job() {
    name=$1 code=$2
    shift 2
    timeout -k 60 "$JOB_SECONDS" "$trireme" run "$@" >"$work/stdout" 2>"$work/err"
    got=$?
    # The exit status does not show a crash: a failover or a relaunch finishes the job.
    ! grep -aq "Trireme's .* crashed on " "$work/err" || { fail "$name" 'a process of Trireme crashed'; return 1; }
    case $got in $code) ;; *) fail "$name" "exit status $got, not $code"; return 1 ;; esac
}

# check NAME: what the last job has left behind.
nothing_left() {
    if no_process_left && no_scratch_left; then return 0; fi
    fail "$1" "$why"
    return 1
}

# nothing_failed NAME: no attempt of the job in $work/out has: what is tried again hides a fault.
nothing_failed() {
    ! grep -m 1 '"event":"failed"' "$work/out/.trireme/events.jsonl" >"$work/failed" || { fail "$1" "$(cut -c 1-300 "$work/failed")"; return 1; }
}

# refused NAME CODE PATTERN ARGUMENT…: and there is no output that was not there before, unless a
# task has failed (CODE 1, or begun=1).
refused() {
    name=$1 code=$2 pattern=$3
    shift 3
    rm -rf "$work/out"
    run_job "$name" "$code" "$@" -o "$work/out" || return 1
    errors=$(grep -c 'error: ' "$work/err")
    [ "$errors" -eq 1 ] || { fail "$name" "$errors errors were said, not one"; return 1; }
    grep 'error: ' "$work/err" | grep -Eq "$pattern" || { fail "$name" "does not say: $pattern"; return 1; }
    nothing_left "$name" || return 1
    [ ! -e "$work/out/_SUCCESS" ] || { fail "$name" "there is a _SUCCESS"; return 1; }
    if [ "$code" != 1 ] && [ "${begun:-0}" = 0 ] && [ -e "$work/out" ]; then
        fail "$name" "the output directory was made"
        return 1
    fi
    pass "$name"
}

# The parts of an output directory, in order.
parts() {
    find "$1" -maxdepth 1 -name 'part-*' | LC_ALL=C sort | xargs -r cat
}

# ---- A job that runs: its process is $job, its output $work/out ------------------------------------
# mpirun_of LAUNCHER: its mpirun, which leads the process group that the guard is in.
mpirun_of() { ps -o pgid= -p "$(pgrep -x -P "$1" trm-guard)" | tr -d ' '; }
# field NAME: of its status.json
field() { sed -n "s/.*\"$1\": *\"\{0,1\}\([0-9a-z]*\)\"\{0,1\}.*/\1/p" "$work/out/.trireme/status.json" 2>/dev/null | head -1; }
# events NAME: how many there were; event_sum NAME KEY: the sum of KEY over them
event_record=$work/out/.trireme/events.jsonl
events() { cat "$event_record" 2>/dev/null | grep -c "\"event\":\"$1\""; }
event_sum() { sed -n "s/.*\"event\":\"$1\".*\"$2\":\([0-9]*\).*/\1/p" "$event_record" 2>/dev/null | awk '{n += $1} END {print n + 0}'; }
# Somebody leads who is not $old; he is $pid.
has_other_leader() { pid=$(field leader_pid) && [ -n "$pid" ] && [ "$pid" != "$old" ] && kill -0 "$pid" 2>/dev/null; }
# How often tasks of a kind have ended, in all launches.
done_of() { grep '"event":"task"' <"$event_record" | grep -c "\"stage\":\"$1\""; }
# leader_dies: of a program that waits at $gate. The script says how one begins, and how it must end.
leader_dies() {
    name='the leader is killed'
    if begin 3; then
        old=$pid
        kill -9 "$pid"
        await 'another rank leads' has_other_leader || fail "$name" "$why"
        : >"$gate"
        ends "$name" 0 && nothing_left "$name" && pass "$name"
    else
        fail "$name" "$why"
    fi
}
# await WHAT COMMAND…: until it is so; not for ever, and not longer than the job.
await() {
    what=$1
    shift
    for _ in $(seq $((JOB_SECONDS * 10))); do
        "$@" && return 0
        kill -0 "$job" 2>/dev/null || break
        sleep 0.1
    done
    why="never: $what"
    return 1
}
