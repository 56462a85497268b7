#!/bin/sh
# Whole jobs, measured: `make bench`. Prints its results as Markdown on standard output, what
# it is doing on standard error.
#
# Times are of whole processes by the wall clock, mpirun's start included, medians of RUNS.
# What is compared is run in turn, A B A B …, in the same minutes on the same files, which lie
# in the page cache; nothing is dropped. Every result is checked.
#
#   BENCH_BYTES    size of the inputs; 250000000, or with K, M or G
#   BENCH_ONLY     sections, with commas: peers,questions,shapes,growth,plans,formats,mpi,frameworks,memory,programs,bgzf,tasks,chain,
#                  rounds,costly,campaign,tools,cases,sweep,queue,python,idle,failover,cluster,shuffle,hosts; and, not by default, core, headline and rdma.
#                  peers/compare*.py and bench_cluster.py have more settings
#   BENCH_ALSO     further sections
#   BENCH_DATA     keeps the inputs of the first eight sections for the next time; default: a temporary directory
#   BENCH_RUNS     runs of each; 5
#   BENCH_WARM     bytes of memory that are touched before each run; three times BENCH_BYTES
#   BENCH_DIR      where a temporary directory is made; $TMPDIR, or /tmp
#   BENCH_TASKS    empty tasks; 1000000
#   BENCH_CASES, BENCH_STORED_CASES   cases whose CPU time is measured, and stored ones that are checked; 5000, 100000
#   BENCH_KILLS    leaders that are killed, in each of two ways; 50
#   BENCH_PACED_TASKS, BENCH_RESUMED_TASKS   of the jobs that lose ranks, that go on; 2500, 100000
#   BENCH_LIMIT    of a rank in the section on memory, whose input is 4 times BENCH_BYTES; 128M
set -eu

here=$(cd "${builddir:-.}" && pwd)
source=$(cd "${srcdir:-.}" && pwd)
bytes=${BENCH_BYTES:-250000000}
runs=${BENCH_RUNS:-5}
tasks=${BENCH_TASKS:-1000000}
limit=${BENCH_LIMIT:-128M}
sections=${BENCH_ONLY:-peers,questions,shapes,growth,plans,formats,mpi,frameworks,memory,programs,bgzf,tasks,chain,rounds,costly,campaign,tools,cases,sweep,queue,python,idle,failover,cluster,shuffle,hosts}
sections=$sections${BENCH_ALSO:+,$BENCH_ALSO}
trireme=$here/trireme
TRIREME_KERNEL_DIR=$here/kernels/.libs
OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
OMPI_MCA_rmaps_base_oversubscribe=1
LC_ALL=C
export TRIREME_KERNEL_DIR OMPI_ALLOW_RUN_AS_ROOT OMPI_ALLOW_RUN_AS_ROOT_CONFIRM \
    OMPI_MCA_rmaps_base_oversubscribe LC_ALL

dir=$(mktemp -d "${BENCH_DIR:-${TMPDIR:-/tmp}}/trireme-bench.XXXXXX")
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' HUP INT TERM
TMPDIR=$dir
export TMPDIR

# --- Numbers ------------------------------------------------------------------------

say() { printf '%s\n' "$*" >&2; }
die() {
    say "bench: $*"
    [ ! -s "$dir/said" ] || tail -n 20 "$dir/said" >&2
    exit 1
}
# calc EXPRESSION [FORMAT]
calc() { awk "BEGIN { printf \"${2:-%.2f}\", $1 }"; }
size_of() { stat -c %s "$1"; }
in_bytes() {
    echo "$1" | awk '{ n = $1 + 0; u = toupper(substr($1, length($1)))
        printf "%.0f", n * (u == "K" ? 1024 : u == "M" ? 1048576 : u == "G" ? 1073741824 : 1) }'
}
warm_bytes=$(in_bytes "${BENCH_WARM:-0}")
[ "$warm_bytes" != 0 ] || warm_bytes=$((3 * $(in_bytes "$bytes")))
mega() { calc "$1 / 1e6" %.0f; }
now() { date +%s.%N; }

# median NAME: of its runs, in seconds.
median() {
    sort -n "$dir/times/$1" | awk '{ v[NR] = $1 }
        END { printf "%.3f", NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2 }'
}
spread() { sort -n "$dir/times/$1" | awk 'NR == 1 { low = $1 } END { printf "%.2f–%.2f", low, $1 }'; }
rate() { calc "$2 / 1e6 / $(median "$1")" %.0f; }
ratio() { calc "$(median "$2") / $(median "$1")"; }

# once NAME: runs the function run_NAME, and adds its time. First all find the machine alike: the
# device has nothing left to do, and memory that was free is as warm for one as for the other (a
# virtual machine gives it back to its host, and every first touch of a page then costs microseconds,
# which would fall on whoever does not come after a job that has just freed much).
once() {
    "clean_$1"
    sync
    head -c "$warm_bytes" /dev/zero >"$dir/warm"
    rm "$dir/warm"
    begin=$(now)
    "run_$1" >"$dir/said" 2>&1 || die "$1 failed"
    end=$(now)
    calc "$end - $begin" '%.4f\n' >>"$dir/times/$1"
}
# in_turn NAME…: all of them, A B A B …, as often as `runs` says.
in_turn() {
    for name in "$@"; do : >"$dir/times/$name"; done
    for run in $(seq "$runs"); do
        for name in "$@"; do
            say "  $name, run $run of $runs"
            once "$name"
        done
    done
}

# --- What is run --------------------------------------------------------------------

# job OUT RANKS ARGUMENT…: a job into a directory that is not there.
job() {
    out=$1 ranks=$2
    shift 2
    "$trireme" run -n "$ranks" --quiet -o "$out" "$@"
}
clean() { rm -rf "$@"; }
made() { [ -e "$1" ] || die "$1 has not been made"; }

make_text() {
    [ -e "$dir/text" ] || "$trireme" gen text --bytes "$bytes" -o "$dir/text"
    cat "$dir/text" >/dev/null
}
# make_records FILE SIZE
make_records() {
    [ -e "$1" ] || "$trireme" gen records --ascii --bytes "$2" -o "$1"
    cat "$1" >/dev/null
}
make_counts() {
    make_text
    [ -e "$dir/mawk" ] || run_two_mawks
}

# Each mawk counts half of the lines' bytes; their counts are sorted and added up.
run_two_mawks() {
    half=$(($(size_of "$dir/text") / 2))
    { head -c "$half"; head -n 1; } <"$dir/text" | mawk "$mawk_count" >"$dir/mawk.0" &
    first=$!
    tail -c +$((half + 1)) "$dir/text" | tail -n +2 | mawk "$mawk_count" >"$dir/mawk.1"
    wait "$first"
    add_up "$dir/mawk.0" "$dir/mawk.1" >"$dir/mawk"
}
add_up() {
    sort "$@" |
        mawk -F '\t' '$1 != word { if (NR > 1) print word "\t" n; word = $1; n = 0 } { n += $2 }
            END { if (NR) print word "\t" n }'
}
mawk_count='{ for (i = 1; i <= NF; i++) n[$i]++ } END { for (w in n) print w "\t" n[w] }'
clean_two_mawks() { clean "$dir/mawk" "$dir/mawk.0" "$dir/mawk.1"; }

empty=$here/tests/bench/.libs/kernel_empty.so
run_tasks() { job "$dir/tasks" 2 --tasks "$tasks" "$empty"; }
clean_tasks() { clean "$dir/tasks"; }
run_one_task() { job "$dir/one" 2 --tasks 1 "$empty"; }
clean_one_task() { clean "$dir/one"; }
mpirun=${MPIRUN:-mpirun}

# The words of a mawk, which has added up its own, are added up by key.
run_streamed() { job "$dir/streamed" 2 --map "mawk '$mawk_count'" --reduce sum "$dir/text"; }
clean_streamed() { clean "$dir/streamed"; }

# --- Sections -----------------------------------------------------------------------

about_machine() {
    echo "## Machine"
    echo
    echo "- $(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | head -n 1), $(nproc) cores," \
        "$(free -g | awk '/^Mem/ { print $2 }') GiB of memory, Linux $(uname -r | cut -d . -f 1,2)"
    echo "- inputs and outputs on $(df --output=fstype "$dir" | tail -n 1), inputs in the page cache"
    echo "- $("$mpirun" --version | head -n 1); $(sort --version | head -n 1);" \
        "$(mawk -W version 2>/dev/null | head -n 1)"
    echo "- compiled by $(${CC:-gcc} --version | head -n 1)"
    echo "- $("$trireme" version | sed 's/ (.*//; q'), $(date +%F);" \
        "load before the start: $(cut -d ' ' -f 1-3 /proc/loadavg)"
    echo "- medians of $runs runs; most inputs have $(mega "$(in_bytes "$bytes")") MB"
    settings=$(env | grep '^BENCH_[A-Z_]*=[0-9]' | sort | xargs)
    [ -z "$settings" ] || echo "- settings: \`$settings\`"
    echo
}

# row NAME BYTES TEXT [OF]: a line of a table of rates; OF: how many times as fast as it.
row() {
    echo "| $3 | $(median "$1") ($(spread "$1")) | $(rate "$1" "$2") |${4:+ $(ratio "$1" "$4") |}"
}

# compared TITLE SCRIPT [ARGUMENT]
compared() {
    echo "## $1"
    echo
    BENCH_BUILD=$here BENCH_DATA=${BENCH_DATA:-$dir} BENCH_SIZE=$(in_bytes "$bytes") \
        ${within:+"$within"} python3 -B "$source/tests/bench/peers/$2" ${3:+"$3"} || die "a contender failed, or results differ"
    echo
}
section_peers() { compared 'Beside DuckDB, Polars and others' compare.py; }
section_questions() { compared "db-benchmark's questions" compare_tables.py questions; }
section_shapes() { compared 'Other shapes of input' compare_tables.py shapes; }
section_growth() { compared 'Ten times the data' compare_tables.py growth; }
section_plans() { compared 'Plans for many executors' compare_tables.py plans; }
section_formats() { compared 'File formats' compare_formats.py; }
section_mpi() (
    within=$source/tests/bench/two_hosts.sh
    compared 'Beside plain MPI, and with many executors' compare_mpi.py
)
section_frameworks() { compared 'Beside Spark and Dask' compare_frameworks.py; }
section_rounds() { compared 'What a round waits for, keeps and sends' count_rounds.py; }

section_costly() {
    printf '## Costly kernels\n\n'
    python3 -B "$source/tests/bench/costly/bench_costly.py" "$here" "$runs" "$@" || die "a job failed, or its result is wrong"
    echo
}

section_campaign() {
    printf '## A campaign\n\n'
    python3 -B "$source/tests/bench/costly/bench_campaign.py" "$here" || die "a job failed, or its result is wrong"
    echo
}

section_tools() {
    printf '## One screen under other tools\n\n'
    python3 -B "$source/tests/bench/costly/bench_tools.py" "$here" "$source" || die "a tool failed, or its result is wrong"
    echo
}

section_cases() {
    printf '## Watched and stored cases\n\n'
    python3 -B "$source/tests/bench/costly/bench_cases.py" "$here" "$runs" || die "a job failed, or its result is wrong"
    echo
}

# peak FIELD RANK NAME FILE: the largest of a field over the processes of a report.
peak() {
    awk -v field="$1" -v rank="$2" -v name="$3" \
        '(rank == "" || $3 == rank) && $7 ~ name && $field > most { most = $field } END { print most + 0 }' "$4"
}

section_tasks() {
    in_turn tasks one_task
    clean_tasks
    "$here/tests/bench/peak_memory" "$dir/report.many" "$trireme" run -n 2 --quiet --tasks "$tasks" "$empty" \
        -o "$dir/tasks" >"$dir/said" 2>&1 || die "the tasks failed"
    clean_one_task
    "$here/tests/bench/peak_memory" "$dir/report.one" "$trireme" run -n 2 --quiet --tasks 1 "$empty" \
        -o "$dir/one" >"$dir/said" 2>&1 || die "the task failed"
    # The rank itself: neither its pool nor what it was started by.
    many=$(peak 6 0 '^(lt-)?trireme$' "$dir/report.many")
    one=$(peak 6 0 '^(lt-)?trireme$' "$dir/report.one")
    echo "## Empty tasks"
    echo
    echo "$tasks map tasks that do nothing, 2 ranks, the durable log on: \`trireme run -n 2 --tasks $tasks\`" \
        "of tests/bench/kernel_empty.c. The rate is of the whole job less that of one task."
    echo
    echo "| | s |"
    echo "| --- | --- |"
    echo "| $tasks tasks | $(median tasks) ($(spread tasks)) |"
    echo "| 1 task | $(median one_task) ($(spread one_task)) |"
    echo
    echo "- Without the start, that is $(calc "$tasks / ($(median tasks) - $(median one_task))" %.0f) tasks a second."
    echo "- Rank 0 needs $(calc "($many - $one) * 1024 / $tasks" %.0f) bytes per task: the difference in its peak memory between the two jobs."
    echo
}

section_memory() {
    large=$((4 * $(in_bytes "$bytes")))
    make_records "$dir/large" "$large"
    clean "$dir/ts-large"
    say "  terasort of $large bytes, --memory $limit"
    "$here/tests/bench/peak_memory" "$dir/report.large" "$trireme" run -n 2 --quiet --memory "$limit" terasort \
        "$dir/large" -o "$dir/ts-large" >"$dir/said" 2>&1 || die "terasort with little memory failed"
    [ "$(cat "$dir/ts-large"/part-* | wc -c)" -eq "$(size_of "$dir/large")" ] || die "terasort with little memory has lost records"
    cat "$dir/ts-large"/part-* | sort -c || die "terasort with little memory has not sorted"
    allowed=$(($(in_bytes "$limit") / 1024))
    echo "## Memory"
    echo
    echo "TeraSort of $(mega "$large") MB, 2 ranks, \`--memory $limit\` a rank. Every process is sampled each 10 ms" \
        "(tests/bench/peak_memory.c). own: anonymous and shared memory, shared pages in equal parts;" \
        "pss: with mapped files, which the system can drop; hwm: what the kernel has seen mapped at any" \
        "time, shared and file pages counted whole."
    echo
    echo "| process | rank | own MiB | of the limit | pss MiB | hwm MiB |"
    echo "| --- | --- | --- | --- | --- | --- |"
    sort -k 3,3 -k 4,4nr "$dir/report.large" | awk -v allowed="$allowed" '
        $3 != "-" { printf "| %s | %s | %.1f | %.0f%% | %.1f | %.1f |\n", $7, $3, $4 / 1024, 100 * $4 / allowed,
            $5 / 1024, $6 / 1024; sum[$3] += $4 }
        END { for (rank in sum) printf "| all of rank %s, at most | %s | %.1f | %.0f%% | | |\n", rank, rank,
            sum[rank] / 1024, 100 * sum[rank] / allowed }'
    echo
    echo "The largest process has $(calc "100 * $(peak 4 '' . "$dir/report.large") / $allowed" %.0f)% of its" \
        "rank's limit."
    echo
    clean "$dir/ts-large" "$dir/large"
}

section_programs() {
    make_text
    size=$(size_of "$dir/text")
    in_turn streamed two_mawks
    sort -m "$dir/streamed"/part-* | cmp -s - "$dir/mawk" || die "the counts differ"
    echo "## Programs"
    echo
    echo "Word count of $(mega "$size") MB by \`trireme run -n 2 --map PROGRAM --reduce sum\`, and by two of the same program and sort."
    echo
    echo "| | s | MB/s | times the speed without trireme |"
    echo "| --- | --- | --- | --- |"
    row streamed "$size" "mawk, by trireme" two_mawks
    row two_mawks "$size" "mawk, in two pipes" two_mawks
    echo
}

run_bgzf_1() { job "$dir/bgzf1" 1 --executors 1 wordcount "$dir/large.gz"; }
clean_bgzf_1() { clean "$dir/bgzf1"; }
run_bgzf_2() { job "$dir/bgzf2" 1 --executors 2 wordcount "$dir/large.gz"; }
clean_bgzf_2() { clean "$dir/bgzf2"; }

# The file holds the text as often as it takes to make it as large as BENCH_BYTES, compressed.
section_bgzf() {
    command -v bgzip >/dev/null 2>&1 || { say "  skipped: there is no bgzip" && return; }
    make_counts
    bgzip -l 1 -@ 2 <"$dir/text" >"$dir/text.gz"
    copies=$(($(size_of "$dir/text") / $(size_of "$dir/text.gz") + 1))
    for _ in $(seq $copies); do cat "$dir/text.gz"; done >"$dir/large.gz"
    size=$((copies * $(size_of "$dir/text")))
    in_turn bgzf_1 bgzf_2
    for out in "$dir/bgzf1" "$dir/bgzf2"; do
        sort -m "$out"/part-* | paste - "$dir/mawk" |
            awk -v copies=$copies '$1 "" != $3 "" || $2 != copies * $4 { exit 1 }' || die "$out: the counts are wrong"
    done
    echo "## One compressed file"
    echo
    echo "Word count of a BGZF file of $(mega "$(size_of "$dir/large.gz")") MB, which holds $(mega $size) MB of text."
    echo
    echo "| executors | s | MB/s of text | times one |"
    echo "| --- | --- | --- | --- |"
    row bgzf_1 $size 1 bgzf_1
    row bgzf_2 $size 2 bgzf_1
    echo
    clean "$dir/text.gz" "$dir/large.gz"
}

# steps JOBS BATCH [OPTION…]: a chain of jobs over one pair, whose driver reads a total of every BATCH-th.
steps() {
    jobs=$1 batch=$2
    shift 2
    echo 1 2 | tr ' ' '\t' >"$dir/line"
    "$trireme" run --quiet --partitions 2 -p jobs="$jobs" -p batch="$batch" "$@" \
        "$here/tests/bench/.libs/kernel_steps.so" "$dir/line" -o "$dir/jobs"
}
for ranks in 1 2; do
    option=$([ $ranks = 1 ] || printf %s -n2)
    for chain in '2 1' '302 1' '302 50'; do
        name=chain_${ranks}_$(echo "$chain" | tr ' ' _)
        eval "run_$name() { steps $chain $option; }; clean_$name() { clean '$dir/jobs'; }"
    done
done
# between RANKS BATCH: milliseconds from one job to the next.
between() { calc "($(median "chain_$1_302_$2") - $(median "chain_$1_2_1")) / 0.3" %.1f; }

section_chain() {
    in_turn chain_1_2_1 chain_1_302_1 chain_1_302_50 chain_2_2_1 chain_2_302_1 chain_2_302_50
    echo "## Chains of jobs"
    echo
    echo "| ms from one job to the next | without mpirun | \`-n 2\` |"
    echo "| --- | --- | --- |"
    echo "| the driver reads a total of every 50th | $(between 1 50) | $(between 2 50) |"
    echo "| the driver reads a total of each | $(between 1 1) | $(between 2 1) |"
    echo
}

section_sweep() {
    seq 1000 >"$dir/thousand"
    begin=$(now)
    "$here/tests/bench/peers/measure" "$dir/report.sweep" 0 "$trireme" each -q -j 1 --halt now,success=1 -o "$dir/sweep" \
        'date +%s.%N; : {}' :::: "$dir/thousand" "$dir/thousand" >"$dir/said" 2>&1 || die "the sweep failed"
    echo "## A large sweep"
    echo
    echo "- A farm over a million combinations of values starts its first command after $(calc "$(cat "$dir/sweep"/part-*) - $begin") s." \
        "Its processes have $(awk '{ printf "%.0f", $3 / 1024 }' "$dir/report.sweep") MiB at most."
    echo
}

# ticks PID: of the processor, of the system's 100 a second.
ticks() { awk '{ print $14 + $15 }' "/proc/$1/stat"; }
# ranks_of OUT: "leads PID" or "follows PID".
ranks_of() {
    leading=$(field "$1" leader_pid)
    cat "$1/.trireme/status.json" 2>/dev/null | tr '{' '\n' | sed -n 's/.*"rank":[0-9]*,.*"pid":\([0-9]*\).*"state":"ready".*/\1/p' |
        while read -r pid; do [ "$pid" = "$leading" ] && echo "leads $pid" || echo "follows $pid"; done
}
all_idle() { [ "$(ranks_of "$1" | wc -l)" -eq 4 ] && [ "$(field "$1" phase)" = mapping ]; }
# Ranks whose executors sleep.
section_idle() {
    seconds=10
    clean "$dir/idle"
    "$trireme" run --quiet -n 4 --executors 1 --tasks 4 -p ms=$((seconds * 1000 + 8000)) -o "$dir/idle" "$paced" >"$dir/said" 2>&1 &
    running=$!
    wait_until 'a job whose ranks are idle' all_idle "$dir/idle"
    sleep 3 # what a beginning costs is over
    ranks_of "$dir/idle" | while read -r role pid; do echo "$role $pid $(ticks "$pid")"; done >"$dir/idle.ranks"
    sleep "$seconds"
    echo "## Idle ranks"
    echo
    echo "4 ranks on 2 cores whose executors sleep, their own processes for $seconds s: the share of a core."
    echo
    echo "| the rank | % of a core |"
    echo "| --- | --- |"
    while read -r role pid before; do
        echo "| $role | $(calc "($(ticks "$pid") - $before) / $seconds") |"
    done <"$dir/idle.ranks"
    echo
    wait "$running" || die 'the job whose ranks are idle failed'
}

shuffle_rows() {
    script=$1
    shift
    builddir=$here "$source/tests/bench/bench_$script.sh" "$@" || die "the shuffle failed"
}
section_shuffle() {
    printf '## The shuffle between hosts\n\n| | measured |\n| --- | --- |\n'
    shuffle_rows shuffle link share auto
    shuffle_rows costs slices cpu movers
    printf '\n## Many partitions, uneven keys and large inputs\n\n| | measured |\n| --- | --- |\n'
    shuffle_rows costs files
    shuffle_rows shuffle balance plan
    echo
}

section_rdma() {
    printf '## The shuffle over emulated RDMA\n\n'
    "$source/scripts/cluster" bench || die "the virtual cluster failed"
    echo
}

section_cluster() {
    echo "## Failures on four hosts"
    echo
    builddir=$here PYTHONPATH=$source/tests/support python3 -B "$source/tests/bench/bench_cluster.py" \
        "$(in_bytes "$bytes")" "$runs" || die "a job on four hosts failed"
    echo
}

section_hosts() {
    echo "## Many hosts, simulated"
    echo
    "$here/tests/bench/bench_master" setup || die "the simulation failed"
    "$here/tests/bench/bench_master" round || die "the simulation failed"
    printf '\n## The cost of the master\n\n'
    "$here/tests/bench/bench_master" reduce 1000000 || die "the simulation failed"
    echo
    echo "## Sorting 10 TB, computed"
    echo
    "$here/tests/bench/sort_model"
    echo
}

section_python() { python_parts calls warm; }
python_parts() {
    python=${TRM_PYTHON:-/usr/bin/python3}
    "$python" -c 'import cloudpickle' || { say "bench: skipped, because $python lacks cloudpickle" && return; }
    cp -R "$source/python" "$dir"
    "$python" -m compileall -q "$dir/python"
    for part; do
        PATH=$here:$PATH PYTHONPATH=$dir/python "$python" "$source/tests/bench/python_$part.py" "$runs"
    done
}

# The README's table: some rows of the other sections.
section_headline() (
    section_costly '^screen$'
    export BENCH_PARTS=tables BENCH_WORKLOADS=typed-group
    section_formats
    BENCH_WORKLOADS=wordcount
    section_frameworks
    BENCH_WORKLOADS=wordcount-10x,sort-10x,sort-hosts-10x,logistic-10x
    section_mpi
)

section_core() {
    echo "## Consensus and the log by themselves"
    echo
    echo '```'
    "$here/tests/bench/bench_raft"
    echo
    "$here/tests/bench/bench_log" "$dir"
    echo '```'
    echo
}

# shellcheck source=tests/bench/bench_failover.sh
. "$source/tests/bench/bench_failover.sh"
# shellcheck source=tests/bench/bench_queue.sh
. "$source/tests/bench/bench_queue.sh"

made "$trireme"
mkdir "$dir/times"
about_machine
for section in $(echo "$sections" | tr , ' '); do
    command -v "section_$section" >/dev/null || die "there is no section '$section'"
    say "bench: $section"
    "section_$section"
done
echo "## End of the run"
