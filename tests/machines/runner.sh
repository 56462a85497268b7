# shellcheck shell=bash disable=SC2154,SC2034
# Chooses and runs the cases in cases/. Sourced by scripts/cluster.
#
# A case is a function case_WHAT_MUST_HOLD in cases/GROUP.sh, and is called GROUP/WHAT_MUST_HOLD. It runs on the real
# machine with `set -e`, and has the functions of rig.sh and jobs.sh. It begins with all guests on, true clocks, cold NFS
# caches and an empty directory. A case whose name begins with "seeded" runs once for each $seed.

steady_cases='caches/* rdma/leader_killed'
case_seconds=900

all_cases() { (cd "$machines/cases" && grep -o '^case_[a-z0-9_]*' -- *.sh | sed 's|\.sh:case_|/|'); }

# choose_cases [--full] [PATTERN…]: sets $cases, $versions and $seeds.
choose_cases() {
    local patterns pattern name matches
    read -ra patterns <<<"$steady_cases"
    versions=${TRM_CLUSTER_NFS:-4.2} seeds=${TRM_TEST_SEEDS:-1} cases=
    if [ "${1:-}" = --full ]; then
        patterns=('*') versions=${TRM_CLUSTER_NFS:-4.2 3} seeds=${TRM_TEST_SEEDS:-4}
        shift
    fi
    [ $# = 0 ] || patterns=("$@")
    for pattern in "${patterns[@]}"; do
        # shellcheck disable=SC2053
        matches=$(for name in $(all_cases); do [[ $name != $pattern ]] || say "$name"; done)
        [ -n "$matches" ] || die "no case matches '$pattern'; choose among these:"$'\n'"$(all_cases)"
        cases="$cases $matches"
    done
}

reset_guest() { set_clock "$1" && mount_home "$1"; }

# play_case NAME SEED
play_case() {
    # shellcheck source=tests/machines/jobs.sh
    . "$machines/jobs.sh"
    # shellcheck source=/dev/null
    . "$machines/cases/${1%/*}.sh"
    seed=$2 RANDOM=$2
    power_on_the_rest
    for_each "$guests" as_root '/init clean_up'
    for_each "$guests" reset_guest
    directory=$(on head "mktemp -d ~/${1#*/}.XXXXXX")
    say "in $directory"
    trap '[ $? = 0 ] || say "failed in: ${FUNCNAME[*]}, called in lines ${BASH_LINENO[*]}"' EXIT
    "case_${1#*/}"
}

# run_case NAME VERSION SEED
run_case() {
    local log=$cluster/logs/${1/\//-}-nfs$2-$3.log began=$SECONDS status=0 title="$1, NFS $2"
    [[ $1 != */seeded* ]] || title="$title, seed $3"
    TRM_CLUSTER_NFS=$2 timeout --foreground $case_seconds "$0" inside play_case "$1" "$3" >"$log" 2>&1 </dev/null || status=$?
    case $status in
    0) passed=$((passed + 1)) && say "ok: $title ($((SECONDS - began)) s)" ;;
    77) skipped=$((skipped + 1)) && say "skipped: $title: $(sed -n 's/^skipped: //p' "$log")" ;;
    *)
        failed=$((failed + 1))
        say "FAILED: $title ($((SECONDS - began)) s); to repeat it: TRM_CLUSTER_NFS=$2 TRM_TEST_SEED=$3 scripts/cluster test $1"
        tail -n 25 "$log" | cut -c 1-300 | sed 's/^/    /'
        ;;
    esac
}

run_cases() {
    local version name count first=${TRM_TEST_SEED:-1} passed=0 failed=0 skipped=0
    for version in $versions; do
        for name in $cases; do
            count=1
            [[ $name != */seeded* ]] || count=$seeds
            for seed in $(seq "$first" $((first + count - 1))); do run_case "$name" "$version" "$seed"; done
        done
    done
    say "$passed passed, $failed failed, $skipped skipped"
    [ $failed = 0 ]
}
