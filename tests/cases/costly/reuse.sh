#!/bin/sh
# --reuse computes only what is new, and gives the result of a fresh run.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "$srcdir/tests/cases/costly/reuse_lib.sh"

case_an_edited_list_costs_its_new_records() {
    build
    seq 20 >in
    exits 0 job
    calls_are 20
    exits 0 job
    says 'done already'
    calls_are 0
    { echo 77 && sed '3d; s/^9$/99/' in && echo 5; } >edited && mv edited in
    exits 0 job --strict
    says "reusing 18 of 21 map tasks from .*kept'; 3 are new"
    calls_are 3
    prints '18\n' jq .counters.map_tasks_reused out/_SUCCESS
    is_fresh
    [ "$(parts out | grep '^5	' | sort -u | wc -l)" = 2 ] || wrong "replicates have one seed"
}

# Users' results rest on these numbers.
case_seeds_never_change() {
    build
    printf '19\n20\n' >in
    prints '19\tdd5fd40fcec447fe\n20\t7413f2157e1ee53\n' trireme test ./k.so in
}

case_a_failed_job_shows_its_results_and_keeps_them() {
    build
    seq 9 >in
    exits 0 job
    echo '[ $1 != 11 ]' >hook
    seq 12 >in
    exits 1 job
    says '11 of 12 map tasks are done and kept'
    [ ! -e out/_SUCCESS ] || wrong "the earlier result stays"
    find kept out -type f -exec cksum {} + | sort >before
    exits 0 job --finished
    says 'note: .*11 of 12 map tasks'
    calls_are 0
    [ "$(cut -f 1 "$work/stdout" | xargs)" = '1 2 3 4 5 6 7 8 9 10 12' ] || wrong "other results"
    find kept out -type f -exec cksum {} + | sort | cmp - before
    sed -i 's/^11$/111/' in
    exits 0 job
    calls_are 1
    is_fresh
    exits 0 job --finished --strict
    parts out | cmp - "$work/stdout"
}

# kernel JOB-FIELDS MAP-BODY: x is a number that depends on the record, and whose sums depend on their order.
kernel() {
    compile_kernel k <<END
static char *table;
static int setup(trm_task *task) { table = "set"; trm_add(task, 1, 1); return 0; }
static const char *header(trm_task *task) { return table; }
static int join(trm_task *task, const void *key, size_t len, trm_records *values)
{
    double sum = table[0] - 's';
    for (const trm_record *one; (one = trm_next(values));)
        sum += *(double *)one->value;
    trm_emit_f64(task, key, len, sum);
    return 0;
}
static int map(trm_task *task, const trm_record *line)
{
    uint64_t seed = trm_seed(task);
    double x = (double)(seed >> 11) / (double)(1ull << seed % 50);
    trm_add(task, 0, x);
    $2;
    return 0;
}
#define SOURCE .map = map, .task_records = 1, .setup = setup
TRM_JOB(k, .totals = {"x", "setups"}, .by_content = true, $1);
END
}

# The second run is in the reverse order, and has one more record.
replays() {
    rm -rf kept out
    seq 12 >in
    exits 0 job "$@"
    is_fresh "$@"
    seq 13 -1 1 >in
    exits 0 job "$@"
    says 'map_tasks_reused +12$'
    is_fresh "$@"
}

case_folds_and_combiners_keep_their_bits() {
    emits='for (int i = 0; i < 3000; i++) trm_emit_f64(task, &"abcdefg"[i % 7], 1, x / (i + 1))'
    kernel '.in = {{SOURCE, .value = "f", .fold = trm_sum}}' "$emits"
    replays
    kernel '.in = {{SOURCE, .value = "f", .combine = join}}, .setup = setup, .sorted = true' "$emits"
    replays
    kernel '.in = {{SOURCE, .value = "f", .combine = join}}, .setup = setup, .new_process = true' "$emits"
    replays
}

# Three ranks stand for three hosts, so that the runs are also fetched.
case_reused_tasks_share_their_files_in_scratch() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, 1, "%jx", (uintmax_t)trm_seed(task));
    return 0;
}
static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (const trm_record *one; (one = trm_next(values));)
        trm_emit(task, key, len, one->data, one->len);
    return system("find scratch -name 'm*.run' >>runs 2>/dev/null; true");
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, .reduce = reduce, .by_content = true);
END
    mkdir scratch
    seq 300 >in
    exits 0 job --scratch scratch --partitions 3
    [ "$(sort -u runs | wc -l)" -ge 300 ] || wrong "the case cannot see the runs"
    rm runs
    echo 301 >>in
    exits 0 "${MPIRUN:-mpirun}" --oversubscribe -n 3 sh -c 'TRIREME_HOST=host$OMPI_COMM_WORLD_RANK exec "$@"' sh \
        trireme run ./k.so in --executors 1 --reuse kept -o out --scratch scratch --partitions 3
    [ "$(sort -u runs | wc -l)" -lt 10 ] || wrong "reused tasks have files of their own"
    prints '300\n' jq .counters.map_tasks_reused out/_SUCCESS
    parts out >reused
    exits 0 trireme run ./k.so in -o fresh --partitions 3
    parts fresh | cmp - reused
}

case_vectors_keep_their_bits() {
    kernel '.in = {{SOURCE, .value = "2f", .fold = trm_sum}}' '
        for (int i = 1; i < 99; i++) {
            trm_emit(task, &"abc"[i % 3], 1, (double[]){x / i, 1}, 16);
            if (i > 9)
                trm_vector_f64(task, &"bcd"[i % 3], 1, 2)[i % 2] += x * i;
        }'
    replays
}

case_headers_outputs_and_warnings_are_replayed() {
    kernel '.in = {{SOURCE}}, .out = {{.header = header}, {.file = "odd"}}' '
        if (atoi(line->data) == 4)
            trm_warning(task, "four [four]");
        trm_emit_to(task, atoi(line->data) % 2, line->data, line->len, "v", 1)'
    replays
    diff -r -x _SUCCESS fresh/odd out/odd
    exits 3 job --strict
}

case_tables_and_filters_are_replayed() {
    kernel '.in = {{SOURCE, .fields = "1"}}, .out = {{.format = TRM_RECORDS}}' 'trm_emit_row(task, trm_fields(task, line)->field, 1)'
    replays --records csv
    printf 'a,b\n1,x\n2,y\n,\n3,y\n' >in
    rm -r kept out
    exits 0 job --records csv --header --where b=y
    echo 4,y >>in
    exits 0 job --records csv --header --where b=y
    says 'reusing 4 of 5'
    prints '2\n3\n4\n' parts out
}

case_kept_files_are_stored_and_a_lost_one_is_computed_again() {
    kernel '.in = {{SOURCE}}' '
        trm_enter_dir(task);
        trm_keep_file(task, "f", line->data);
        FILE *file = fopen("f", "w");
        fprintf(file, "%a", x);
        fclose(file)'
    replays
    echo edited >>out/_files/3
    rm -r out
    exits 0 job
    is_fresh
    rm -r out kept/*/files
    exits 0 job
    is_fresh
}

case_tasks_without_input_keep_their_index() {
    kernel '.in = {{.map = map, .input = TRM_NONE, .value = "f"}}, .key = "u", .sorted = true' 'trm_emit_f64(task, &task->index, 8, x + task->count)'
    exits 0 trireme run ./k.so --tasks 5 --reuse kept -o out
    exits 0 trireme run ./k.so --tasks 8 --reuse kept -o out
    says 'reusing 5 of 8'
    exits 0 trireme run ./k.so --tasks 8 -o -
    parts out | cmp - "$work/stdout"
}

case_a_saved_state_follows_its_record() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
        const int *saved = trm_saved(task, NULL);
        if (!saved)
            trm_save(task, &(int){7}, sizeof(int));
        if (!saved && atoi(line->data) == 2)
            return trm_fail(task, "interrupted");
        trm_emitf(task, line->data, line->len, "%d", saved ? *saved : 0);
        return 0;
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, .by_content = true);
END
    seq 3 >in
    exits 1 job
    printf '9\n2\n' >in
    exits 0 job
    says '1 task goes on from a saved state'
    prints '9\t0\n2\t7\n' parts out
    prints '' find kept -path '*/trireme.tasks/*'
}

case_clean_frees_only_the_saved_states_of_records_that_have_left() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
        if (trm_saved(task, NULL)) {
            trm_emitf(task, line->data, line->len, "saved");
            return 0;
        }
        trm_save(task, "", 1);
        return trm_fail(task, "interrupted");
}
TRM_JOB(k, .in = {{.map = map, .task_records = 1}});
END
    seq 2 >in
    exits 1 job
    printf '2\n3\n' >in
    exits 1 job
    prints '2\n' sh -c "find kept -path '*/trireme.tasks/*' | wc -l"
    exits 0 trireme clean out
    prints '1\n' sh -c "find kept -path '*/trireme.tasks/*' | wc -l"
    exits 0 job
    prints '2\tsaved\n3\tsaved\n' parts out
}

case_a_single_file_is_replaced_unless_somebody_has_changed_it() {
    build
    seq 3 >in
    exits 0 job --single
    seq 4 >in
    exits 0 job --single
    prints '4 out\n' wc -l out
    echo mine >>out
    exits 3 job --single
}

case_a_failed_job_is_told_whether_it_can_adopt() {
    build
    seq 3 >in
    echo '[ $1 != 2 ]' >hook
    exits 3 job --adopt
    says 'holds no results yet'
    exits 1 job --max-attempts 1
    trireme explain out | tr -s ' \n' ' ' >advice
    grep -q 'only the failing record.*--adopt. keeps' advice || wrong "$(cat advice)"
}

case_no_advice_names_overwrite() {
    build
    seq 6 >in
    echo '[ $1 != 2 ] || sed -i "s/^5$/55/" in' >hook
    exits 3 job --executors 1 --max-attempts 1
    never_says overwrite
    trireme explain out >advice || :
    grep -q 'Run the same command again' advice || wrong "$(cat advice)"
    rm hook
    exits 0 job
    is_fresh
}

case_a_store_among_the_inputs_is_not_read() {
    build
    mkdir data
    seq 3 >data/in
    exits 0 trireme run ./k.so data --reuse data/kept -o out --strict
    exits 0 trireme run ./k.so data/* --reuse data/kept -o out --strict
    says 'done already'
}

case_damage_costs_only_its_entries() {
    build
    seq 20 >in
    exits 0 job
    file=$(echo kept/*/results.*)
    printf X | dd of="$file" bs=1 seek=70 conv=notrunc 2>/dev/null
    truncate -s -5 "$file"
    : >"${file%/*}/description"
    rm -r out
    exits 0 job
    says 'reusing 18 of 20.*damaged'
    calls_are 2
    is_fresh
}

case_a_full_disk_costs_a_warning() {
    unshare -m true 2>/dev/null || skip_case 'it needs mount namespaces'
    build
    seq 300 >in
    mkdir small
    exits 0 unshare -m sh -ec 'mount -t tmpfs -o size=36k none small
        trireme run ./k.so in --reuse small/kept -o out; rm -r out; cat /dev/zero >small/rest || :
        seq 301 >in; trireme run ./k.so in --reuse small/other -o out'
    says 'cannot store its result'
    is_fresh
}

case_a_store_whose_marker_was_purged_is_saved_as_the_message_says() {
    build
    seq 3 >in
    exits 0 job
    rm -r kept/trireme-store out
    exits 3 job
    eval "$(sed -n 's/.*run `\(.*\)`.*/\1/p' "$work/err")"
    exits 0 job
    calls_are 0
}

case_what_cannot_be_reused_is_refused() {
    build
    seq 3 >in
    mkdir kept && echo mine >kept/notes
    exits 3 job
    says 'holds other files'
    prints 'notes\n' ls -A kept
    rm -r kept
    exits 3 job --finished
    exits 2 job --overwrite
    exits 2 job --tasks 2
    says 'cut by size'
    exits 2 trireme run --map cat in --reuse kept -o out
    exits 3 trireme run ./k.so in --adopt -o out
    kernel '.in = {{SOURCE, .fields = "1"}}' 'trm_column_content(task, 0, 0)'
    exits 0 job
    has_stored 0
    rm -r out
    exits 0 trireme run ./k.so in -o out
    exits 3 job
    says 'belongs to another job.*remove it'
}

case_the_page_is_true() {
    follow_page kernels/campaign.md
}

case_the_page_of_a_week() {
    follow_page kernels/week.md
}

run_cases
