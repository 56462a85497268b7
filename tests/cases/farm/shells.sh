#!/bin/sh
# `trireme each` and the shell: a value arrives whole and never runs, and what needs bash gets it.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

needs_dash() { [ "$(/bin/sh -c 'echo "\x41\0101"')" = '\x41A' ] || skip_case '/bin/sh is not dash'; }
with_function() { bash -c 'up() { tr a-z A-Z; }; export -f up; "$@"' bash "$@"; }
where_sh_is_bash() { unshare -rm bash -c 'mount --bind /bin/bash "$(realpath /bin/sh)" && exec "$@"' bash "$@"; }

case_echo_keeps_the_backslashes_of_a_value() {
    prints 'C:\\temp\\new\n' trireme each 'echo {} | cat' ::: 'C:\temp\new'
    prints 'a\\cb\na[$(touch x)]\n' trireme each 'v={}; echo "$v"' ::: 'a\cb' 'a[$(touch x)]'
}

case_a_command_may_rely_on_the_escapes_of_echo() {
    needs_dash
    prints 'a\tb\n' trireme each 'echo "{}\tb"' ::: a
    prints 'a\\n\tb\n' trireme each 'printf %s {}; echo "\tb"' ::: 'a\n'
    exits 2 trireme each 'echo "{}\tb"' ::: 'a\n'
    says 'printf %s'
}

case_bash_runs_its_own_syntax() {
    prints 'yes\n' trireme each 'if [[ {} == a ]]; then echo yes; else echo no; fi' ::: a
    prints 's_1.fq s_2.fq\n' trireme each 'echo {}_{1,2}.fq' ::: s
    prints 'a\n' trireme each 'test -n "$RANDOM" && echo {}' ::: a
    prints 'a b\tc' trireme each "printf %s \$'{}\\tc'" ::: 'a b'
    prints '1 2 3\n' trireme each ::: 'echo {1..3}'
    prints '' trireme each 'echo {} &>log' ::: a
    holds log 'a\n'
}

case_the_choice_of_bash_is_shown() {
    needs_dash
    exits 0 trireme each --dry-run 'cat <<<{}' ::: a
    says 'warning: .*`<<<`, so bash runs'
    exits 0 trireme each --dry-run --shell sh 'cat <<<{}' ::: a
    never_says .
    exits 0 trireme each --dry-run "read UID; echo '[[ \$RANDOM' \"a{1,2} &>\" source \$UID \$((1 + (2))) {} # <<<" ::: a
    never_says .
    prints '{a,b} c\n' trireme each 'echo {a,b}' ::: c
    says 'not expanded: give --shell bash'
}

case_an_exported_function_works_anywhere() {
    prints 'A\n' with_function trireme each 'echo {} | up | sort' ::: a
    prints 'b\nA\n' with_function trireme each ::: 'echo b' 'cd . && echo a|up'
}

case_the_choice_of_bash_repeats_no_command() {
    exits 0 trireme each -o out 'echo {} up >>ran' ::: a
    exits 0 with_function trireme each -o out 'echo {} up >>ran' ::: a
    exits 0 trireme each -o out 'echo {} up >>ran' ::: a 'b\n'
    holds ran 'a up\nb\\n up\n'
}

case_no_subscript_is_joined_from_parts() {
    exits 2 trireme each --shell bash '[[ x{} -eq 1 ]]' ::: '[$(touch x)]'
    exits 2 trireme each --shell bash --colsep , '[[ {1}{2} -eq 1 ]]' ::: 'a[$(touch x),]'
    exits 2 trireme each --shell bash --colsep , '[[ {1}{2} -eq 1 ]]' ::: 'a[$,(touch x)]'
    exits 2 trireme each --shell bash 'n={}; let "a[$n]"' ::: '`touch x`'
    exits 2 trireme each --shell bash 'echo >&{}' ::: '$(touch x)'
    exits 2 trireme each '[[ {} -eq 1 ]]' ::: 'a[$(touch x)]'
    says 'could run the value'
    prints '[$(touch x)]\n' trireme each --shell bash '[[ -n {} ]] && echo {}' ::: '[$(touch x)]'
    [ ! -e x ]
}

case_no_value_runs_where_sh_is_bash() {
    where_sh_is_bash true 2>/dev/null || skip_case 'no private mounts'
    exits 2 where_sh_is_bash trireme each 'n={}; echo $((n + 1))' ::: 'a[$(touch x)]'
    prints 'a[$(touch x)]\n' where_sh_is_bash trireme each 'echo {} | cat' ::: 'a[$(touch x)]'
    [ ! -e x ]
}

case_a_dry_run_can_be_given_to_a_shell() {
    for command in "$(printf 'cat <<EOF\n{}\nEOF')" 'v=`printf %s {}`; printf "%s\n" "$v"'; do
        trireme each -q --dry-run "$command" ::: '$(touch x)' '`touch x`' EOF "it's" "$(printf 'EOF\ntouch x')" >script
        prints "\$(touch x)\n\`touch x\`\nEOF\nit's\nEOF\ntouch x\n" sh script
    done
    trireme each --dry-run 'echo $(({}))' ::: '$(touch x)' | sh 2>/dev/null || :
    [ ! -e x ]
}

run_cases
