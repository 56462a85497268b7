#!/bin/sh
# What a submission means, and what is refused.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

case_words_lines_and_lists() {
    prints '1\n' trireme submit printf '%s|' 'a  b' '$x' -h
    submit 'echo a | tr a b'
    seq 3 | submit expr {} + 1
    submit --literal echo {} ::: x
    printf 'echo c\necho d\n' | submit
    printf 'e\nf\n' | while read -r line; do submit echo "$line"; done
    serve
    prints 'a  b|$x|-h|b\n2\n3\n4\n{} ::: x\nc\nd\ne\nf\n' trireme wait --print 1 2,3 4 5 6 7
    trireme wait --print | cmp - "$work/stdout"
}

case_results_are_selected_by_name() {
    submit --name mine 'echo out{}; echo err >&2; exit {}' ::: 0 3
    submit echo other
    shows '^1 .* mine'
    serve -j1
    exits 0 trireme queue --results mine
    cp "$work/stdout" all
    prints 'out0\nerr\nout3\nerr\n' grep -v '^{' all
    grep '^{' all | prints '[1,1,0,5,4]\n[1,2,3,5,4]\n' jq -c '[.id, .number, .status, .stdout, .stderr]'
    trireme queue --results mine --follow | head -n 1 | prints 'capacity\n' jq -r .event
    exits 2 trireme queue --follow
    exits 2 trireme queue --results mine 1
    exits 2 trireme submit --name '' true
}

case_a_failure_cancels_what_needs_it() {
    submit 'echo no licence >&2; [ {} = b ]' ::: a b c
    submit --after 1 touch never
    submit --after 2 touch never
    submit --after-any 3 touch anyway
    shows '^2 +waiting.*\(after 1\)'
    serve
    late=$(trireme submit --after 1 touch never)
    prints 'failed\nfailed\nfailed\nsuccess\nfailed\n' trireme queue --word 1 2 3 4 "$late"
    prints 'anyway\nq\n' ls
    prints 'a\nc\n' trireme queue --failed 1
    exits 1 trireme wait 1 3
    says 'status 1: no licence'
    says '3 was cancelled, because 2 did not succeed'
    exits 1 trireme wait
}

case_priority_goes_before_age() {
    submit --priority -1 'echo low >>order'
    submit 'echo {} >>order' ::: a b
    submit --priority 5 'echo high >>order'
    serve -j1
    holds order 'high\na\nb\nlow\n'
}

case_a_command_has_the_directory_and_variables_of_its_submitter() {
    show='echo ${PWD##*/} $MINE $SERVED $PBS_JOBNAME $(umask) $TRIREME_ID $OMP_NUM_THREADS'
    mkdir below
    (cd below && umask 027 && MINE=first PBS_JOBNAME=old submit --queue ../q --cores 2 "$show")
    (cd below && umask 002 && MINE=secret submit --queue ../q --env serve "$show")
    SERVED=yes PBS_JOBNAME=new serve -j+1
    prints 'below first yes new 0027 1 2\nbelow yes new 0002 2 1\n' trireme wait --print 1 2
    exits 1 grep -r MINE=secret q
    prints '' find q -perm /077
}

case_a_repeated_command_submits_once() {
    submit --retries 2 'trireme submit --once key --after $TRIREME_ID "echo child >>ran" >>ids; [ $(wc -l <ids) = 2 ]'
    serve
    holds ran 'child\n'
    [ "$(uniq ids | wc -l)" = 1 ]
}

case_sizes_come_from_columns() {
    printf 'name,cores,mb\na,2,100\nb,1,200\nc,2.0,100\n\n' >jobs.csv
    submit --colsep , --header : --cores '{cores}' --memory '{mb}M' 'echo {name} $TRIREME_CORES' :::: jobs.csv
    serve -j+1
    prints 'a 2\nb 1\nc 2\n' trireme wait --print 1
    exits 2 trireme submit --colsep , --header : --memory '{mb}' echo :::: jobs.csv
    says "command 1: --memory '100': write a size with its unit"
}

case_submitters_at_once_get_their_own_IDs_across_packs() {
    seq 140 | xargs -P 8 -n 1 trireme submit echo | sort -n >ids
    seq 140 | cmp - ids
    [ ! -e q/log/2 ]
    serve
    rm -f q/snapshot q/ended/3
    xargs trireme wait --print <ids | sort -n | cmp - ids
    [ "$(trireme queue --all --json | jq '[.submissions[] | select(.state == "done")] | length')" = 140 ]
}

case_mistakes_submit_nothing() {
    exits 3 trireme queue
    submit true
    exits 2 trireme submit --after 999 true
    says 'no submission 999'
    exits 2 trireme submit --after '' true
    exits 2 trireme submit echo '{}'
    says 'no values'
    exits 2 trireme submit --cores 0 true
    exits 2 trireme wait 1 2
    exits 3 trireme submit --queue . true
    chmod g+w q
    exits 3 trireme submit true
    says 'only you may write'
    prints '1\n' ls q/log
}

case_damage_is_named_and_never_passed_on() {
    submit echo result
    serve
    sed -i s/result/RESULT/ q/output/*/*
    exits 3 trireme wait --print 1
    holds "$work/stdout" ''
    mv q/log/2 entry
    exits 3 trireme queue
    says "log/2' is damaged or missing"
    head -c 30 entry >q/log/2
    exits 3 trireme serve --idle 0
    says "log/2' is damaged or missing"
    mv entry q/log/2
    shows '^1 +done'
}

case_doubtful_lines_are_refused() {
    printf '#!/bin/sh\n#SBATCH -c 4\n' >job
    exits 3 trireme submit echo late --after 1
    says '--after may be meant for'
    exits 3 trireme submit 'echo {}' ::: a --cores=2
    says '--cores=2 may be meant for'
    exits 3 trireme submit grep 'a b' {} ::: x
    says 'without your quotes'
    exits 3 trireme submit ./job
    says 'allow batch-directives'
    exits 0 trireme submit -- ./tool 'a b' --cores 2
    never_says .
    exits 2 trireme submit --mem=1G true
    says 'use --memory'
    trireme cancel 1 2>/dev/null
    exits 1 trireme submit --after 1 --wait wc <job
    says 'standard input does not reach'
    exits 0 trireme submit --after 1 true
    says 'cancelled at once'
}

case_again_runs_what_has_not_succeeded() {
    printf 'name,gb\na,0.5\nb c,0.25\nd,0.5\ne,0.25\n' >rows
    touch a
    MARK=kept trireme submit --colsep , --header : --memory '{gb}G' 'ls {name} && echo $MARK $TRIREME_CORES' :::: rows >/dev/null
    submit --after 1 echo last
    exits 2 trireme submit --again 1
    serve
    says "3 of the queue's commands failed"
    touch 'b c' d e
    first=$(trireme submit --again 1 --cores 2)
    second=$(trireme submit --again 2 --after "$first")
    serve -j2
    prints 'b c\nkept 2\nd\nkept 2\ne\nkept 2\nlast\n' trireme wait --print "$first" "$second"
    exits 2 trireme submit --again "$first"
    exits 0 trireme submit --again 2
    says "$second repeats 2 already"
}

run_cases
