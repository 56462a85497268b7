#!/bin/sh
# `trireme each` and the shell: a value arrives whole and never runs, and the shell is bash.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

with_function() { bash -c 'up() { tr a-z A-Z; }; export -f up; "$@"' bash "$@"; }
where_sh_is_bash() { unshare -rm bash -c 'mount --bind /bin/bash "$(realpath /bin/sh)" && exec "$@"' bash "$@"; }

case_echo_keeps_the_backslashes_of_a_value() {
    prints 'C:\\temp\\new\n' trireme each 'echo {} | cat' ::: 'C:\temp\new'
    prints 'a\\cb\na[$x]\n' trireme each 'v={}; echo "$v"' ::: 'a\cb' 'a[$x]'
}

case_a_variable_without_a_value_may_name_the_log() {
    mkdir logs
    export L=logs
    exits 0 trireme each --shell bash 'echo {} >& $L/{#}.log' ::: '{"lr":0.1}'
    holds logs/1.log '{"lr":0.1}\n'
    exits 0 trireme each --dry-run --shell bash 'd=logs; x={}; echo $x >& "${d}/$$"' ::: "it's"
    for command in 'L={}; : >& $L' 'printf -vL {}; : >& $L' ': {}; : >& $_' 'cd {}; : >& $PWD' ': ${M:={}}; : >& $M'; do
        exits 2 trireme each --dry-run --shell bash "$command" ::: "it's"
    done
}

case_no_value_is_expanded_twice() {
    for command in 'echo >& log_{}.txt' '(cat >&"a b"{})' 'f={}; echo >& "$f"' 'echo 1>&$(basename {})'; do
        for value in '$(touch x)' '<(touch x)' "it's"; do
            exits 2 trireme each "source /dev/null; $command" ::: "$value"
            says 'write &>'
        done
    done
    exits 2 trireme each --shell bash 'x={}; : ${x@P}' ::: '\044(touch x)'
    exits 2 trireme each 'PS4={}; set -x; :' ::: '$(touch x)'
    exits 0 trireme each --shell bash 'echo `echo {} 2>&1` ">&{}" >& log.{#}' ::: "it's"
    holds log.1 "it's >&it's\n"
    exits 0 trireme each --shell bash 'echo >& {}' ::: 'a (1);&|#!~'
    [ -e 'a (1);&|#!~' ]
}

case_the_spelling_of_a_command_lets_no_value_run() {
    for command in 'IFS=";" read a{}' '</dev/null read a{}' '\read <f -d ";" a{}' '[ "-v" a{} ]' 'b[{}]=1' ': "${b[{}]}"'; do
        exits 2 trireme each "[[ a ]]; $command" ::: '[$(touch x)]'
    done
    exits 2 trireme each "[[ a ]]; 'read' {}" ::: 'a[$(touch x)]'
}

case_values_that_are_only_data_are_taken() {
    prints 'costs ${x}\n' trireme each --shell bash 'printf "%s\n" {} | grep "t[a-z]"' ::: 'costs ${x}'
    prints 'see [1] `x`\n' trireme each --shell bash 'read -r x <<< "see {}"; echo "$x"' ::: '[1] `x`'
}

case_bash_runs_its_own_syntax() {
    prints 'yes\n' trireme each 'if [[ {} == a ]]; then echo yes; else echo no; fi' ::: a
    prints 's_1.fq s_2.fq\n' trireme each 'echo {}_{1,2}.fq' ::: s
    prints 'a\n' trireme each 'test -n "$RANDOM" && echo {}' ::: a
    prints 'a b\tc' trireme each "printf %s \$'{}\\tc'" ::: 'a b'
    prints '1 2 3\n' trireme each ::: 'echo {1..3}'
    prints '' trireme each 'echo {} &>log' ::: a
    holds log 'a\n'
    prints 'a c b c\n' trireme each 'echo {a,b}" "{}' ::: c
    prints 'a b c\n' trireme each 'echo {a,b}' ::: c
    prints 'yes\n' trireme each 'if (({} == 1)); then echo yes; else echo no; fi' ::: 1
    never_says .
}

case_an_exported_function_works_anywhere() {
    prints 'A\n' with_function trireme each 'echo {} | up | sort' ::: a
    prints 'b\nA\n' with_function trireme each ::: 'echo b' 'cd . && echo a|up'
}

case_an_exported_function_repeats_no_command() {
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
    exits 2 where_sh_is_bash trireme each --shell sh 'n={}; echo $((n + 1))' ::: 'a[$(touch x)]'
    exits 2 where_sh_is_bash trireme each "'read' {}" ::: 'a[$(touch x)]'
    prints '$(touch x)\n' where_sh_is_bash trireme each 'echo {} | cat' ::: '$(touch x)'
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

case_another_shell_may_be_named() {
    [ "$(/bin/sh -c 'echo "\x41\0101"')" = '\x41A' ] || skip_case '/bin/sh is not dash'
    prints 'a\\tb\n' trireme each 'echo "{}\tb"' ::: a
    prints 'a\tb\n' trireme each --shell sh 'echo "{}\tb"' ::: a
}

case_an_inner_shell_gets_no_value_as_code() {
    exits 2 trireme each "sh -c 'echo {}'" ::: a 'b; touch x'
    says 'would run the value'
    [ ! -e x ]
    prints 'a\n' trireme each "sh -c 'echo {}'" ::: a
    prints 'b; touch x\n' trireme each "sh -c 'echo \"\$1\"' sh {}" ::: 'b; touch x'
    prints 'a\nb\n' trireme each 'sh -c {}' ::: 'echo a; echo b'
}

run_cases
