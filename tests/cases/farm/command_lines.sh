#!/bin/sh
# How `trireme each` reads braces, lists and the options of GNU parallel and Slurm.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# becomes COMMANDS ARGUMENT…
becomes() {
    commands=$1
    shift
    prints "$commands\n" trireme each --dry-run "$@"
}

# stops MESSAGE ARGUMENT…
stops() {
    message=$1
    shift
    exits 3 trireme each --dry-run "$@"
    says "$message"
}

case_braces_that_may_be_a_programs_stop_the_farm() {
    stops '\{1\} may be the value or text' 'echo HEAD@{1} {}' ::: a
    stops '\{= =\} is not supported' "echo {} | sed 's/{=/</; s/=}/>/'" ::: a
    becomes "grep -cE '^a{1}b' f" --allow placeholder "grep -cE '^a{1}b'" ::: f
    becomes "py '\"{0}-{1}\".format(1, 2)' a" --allow placeholder "py '\"{0}-{1}\".format(1, 2)'" ::: a
}

case_a_number_in_braces_is_otherwise_the_value() {
    becomes 'cp a out_a' 'cp {} out_{1}' ::: a
    becomes "grep -E '^chr7' f" "grep -E '^chr{1}' f" ::: 7
    becomes 'ssh me@a f a' 'ssh me@{1} f {}' ::: a
    becomes 'py "{0}" "xa"' 'py "{0}" "x{1}"' ::: a
    becomes 'pgrep "xa"' 'pgrep "x{1}"' ::: a
    becomes 'a "a"' '{1} "{1}"' ::: a
    never_says .
}

case_empty_quotes_keep_braces_as_text() {
    prints 'a{1} a{1}\n' trireme each "printf '%s %s\\n' {}'{''1}' {}\"{\"\"1}\"" ::: a
    never_says .
}

case_removed_options_are_refused() {
    exits 2 trireme each --defaults 0.2 echo ::: a
    says 'no longer exists'
    exits 2 trireme each echo --defaults 0.2 -o out ::: a
    exits 2 trireme submit --dry-run --defaults 0.2 echo ::: a
    says 'no longer exists'
    exits 2 trireme each -p retries=1 --dry-run echo ::: a
    says 'use --retries'
    for command in each submit; do
        exits 2 env TRIREME_DEFAULTS=0.2 trireme $command --dry-run echo ::: a
        says 'TRIREME_DEFAULTS no longer'
    done
}

case_N_repeats_the_word() {
    prints 'a.bam b c.bam\nd.bam\n' trireme each -N2 echo '{}.bam' ::: a 'b c' d
    becomes 'rm $(pwd -P)/"x y"a.1 $(pwd -P)/"x y"b.1;echo "<a b>" `ls a~ b~`' \
        -N2 'rm $(pwd -P)/"x y"{}.{#};echo "<{}>" `ls {}~`' ::: a b
    becomes 'echo xy' -N0 'echo x{}y' ::: a
}

case_colsep_has_the_classes_of_Perl() {
    becomes 'f mouse/12' -C '[,\s]+' 'f {1}/{2}' ::: 'mouse, 12'
    becomes 'f ad b' -C '\d+\W' f ::: ad12-b
    becomes 'f a b c d' -C '[[:blank:]\-\]]' f ::: 'a-b]c d'
    becomes 'f a b c' -C '[/\]' f ::: 'a/b\c'
    exits 2 trireme each -C '\h' f ::: a
    says 'does not support \\h'
}

case_a_header_splits_at_tabs() {
    printf 'id\tname\n1\tx\n' >list
    becomes 'f "1"' --header : 'f "{id}"' :::: list
    becomes 'f x' --header : 'f {2}' :::: list
    becomes "f '1\tx'" --header : f :::: list
    says 'each line is one value'
    becomes "f '1\tx' v" --header : 'f {1} {2}' :::: list ::: k v
    says 'each line is one value'
    becomes 'f x v' --header : 'f {2} {3}' :::: list ::: k v
    stops 'no column for \{id\}' --header : 'f "{id}"' ::: id,name 1,x
}

case_delimiters() {
    printf a_b | becomes 'f a\nf b' -d '\137' f
    becomes 'f a\nf b' -d , f ::: a,b
    says 'note: -d splits'
    becomes "f 'a\nb'" f ::: "$(printf 'a\nb')"
    says 'is one value'
}

case_a_blank_line_is_no_command() {
    printf 'a\n\n \t\r\nb\n\n' >list
    prints '1 scratch/a\n2 scratch/b\n' trireme each -k 'echo {#} scratch/{}' :::: list
    printf 'a\n\nb\n' >gap
    prints '[a]\n[]\n[b]\n' trireme each -k -d '\n' 'echo "[{}]"' :::: gap
    exits 3 trireme each 'echo {1} {2}' :::: gap :::+ 1 2 3
    says 'line 2 of a list is blank'
    prints 'ax1\nbx1\n' trireme each -k 'echo {1}{2}{3}' :::: gap ::: x :::+ 1
    prints 'a 1\nb 2\n' trireme each -k -r 'echo {1} {2}' :::: gap :::+ 1 2
}

case_an_empty_list_among_several_is_named() {
    prints '' trireme each --dry-run f ::: a :::
    says 'one of the lists is empty'
}

case_spellings_of_parallel() {
    becomes 'f a' -rkj 4 --timeout 1d1m30s f ::: a
    exits 1 trireme each --timeout 0d0.05s sleep ::: 100
    says 'out of time'
    exits 2 trireme each --timeout 200% f ::: a
    says percentage
    exits 2 trireme each --joblog log f ::: a
    says 'with -o DIR'
}

case_letters_with_another_meaning_stop_the_farm() {
    stops '-q means --quiet' -q printf '%s\n' ::: a
    stops '--ranks 2, or -N 2' -n 2 f ::: a
    becomes 'f a' --ranks 2 f ::: a
    becomes 'f --x=a' -q f '--x={}' ::: a
    never_says .
}

case_options_of_Slurm_in_the_wrong_place() {
    exits 3 trireme sbatch each -N 2 -o out f ::: 1 2
    says "error: .*--nodes before 'each'"
    exits 0 trireme sbatch -N 1 each -N 2 -o out f ::: 1 2
    never_says .
    exits 2 trireme sbatch each -t 10 -o out f ::: 1
    says "put it before 'each'"
    exits 2 trireme sbatch --array=1-3 each -o out f ::: 1
    says '\| sbatch'
    for words in '-p debug wordcount in -o out' '-p debug each -o out f ::: 1' 'each -p debug -o out f ::: 1'; do
        # shellcheck disable=SC2086
        exits 2 trireme sbatch $words
        says '--partition debug'
    done
}

case_an_empty_value_beside_one_named_stdout() {
    exits 0 trireme each --results kept echo ::: '' stdout
    prints '\nstdout\n' cat 'kept/1/\empty/stdout' kept/1/stdout/stdout
}

case_a_finished_farm_is_known_by_its_log() {
    command=$(printf 'set -e\n: "a,\\b\001\377"\t{}')
    for format in -k --format=json --format=csv; do
        printf 'a\r\nb\r\n' | exits 0 trireme each -d '\n' "$format" -o "out$format" "$command"
        rm -r "out$format/.each"
        exits 0 trireme each "$format" -o "out$format" "$command" ::: a b
        says 'done already'
        exits 3 trireme each "$format" -o "out$format" "$command" ::: a c
    done
}

case_a_separator_in_quotes_stops_the_farm() {
    exits 0 trireme each --dry-run --colsep , echo '{2}' ::: '"a",1' '5",2'
    never_says .
    stops 'shift the later columns' --colsep , echo '{2}' ::: 'a,1' '"5"" a, b",2'
}

case_options_with_a_placeholder_are_the_programs() {
    prints '--strict -o a.out\n' trireme each /bin/echo --strict -o {}.out ::: a
    prints '--csv --output=a\n' trireme each /bin/echo --csv '--output={.}' ::: a.txt
    prints '--restartable -o out a\n' trireme each /bin/echo --restartable -o out ::: a
    exits 0 trireme each /bin/echo --strict -o out ::: a
    holds out/part-00000 'a\n'
}

run_cases
