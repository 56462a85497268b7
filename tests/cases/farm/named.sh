#!/bin/sh
# One table of the ways to name a file, through --map, each and submit.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

# Whether an edit makes another job of --map, or --allow accepts it | the file | a command that prints what the file says
table() {
    cat <<'END'
refuses|s.py|python3 s.py
refuses|sim.py|python3 -B -m sim
refuses|pkg/__main__.py|python3 -B -m pkg
refuses|q.sh|sh $(pwd)/q.sh
refuses|z.sh|sh -c 'sh z.sh'
refuses|d/y.sh|sh -ec 'cd d; sh y.sh'
refuses|d/r.sh|D=d; sh $D/r.sh
refuses|d2/r.sh|sh ${NOPE:-d2}/r.sh
refuses|d/in.sh|echo "$(cd d && sh in.sh)"
refuses|d3/r.sh|sh ${NOPE:-"d3"}/r.sh
refuses|d/or.sh|echo ${NOPE:-$(cd d; sh or.sh)}
refuses|bin/tool|tool
refuses|lg/a.log|cd lg; sh a.log
allows|d/a b|cd d; sh 'a b'
allows|c.sh|sh -c "$CODE"
refuses|d/glued.sh|export D=d; sh -c '/bin/sh $D/glued.sh'
allows|n=1|sh n=1
refuses|up.sh|mkdir -p new/dir && cd new/dir && ../../up.sh
allows|lib/mod.py|PYTHONPATH=none:lib python3 -B -m mod
allows|joined.py|python3 -Bum joined
allows|lib/own|PATH=$PWD/lib:$PATH own
allows|run.sh|R='sh run'; R=$R.sh; $R
refuses|d/ev.sh|eval cd d; sh ev.sh
allows|back.sh|sh `pwd`/back.sh
allows|after.sh|x=`cd lib; pwd`; cd d; sh ../after.sh
allows|d/later.sh|sh -c 'cd lib'; cd d; sh later.sh
refuses|d/then.sh|x=$(cd lib; pwd); cd d; sh then.sh
END
    [ -z "$memory" ] || echo "allows|$memory/r.sh|sh $memory/r.sh"
}

# edit FILE WORD
edit() {
    mkdir -p "$(dirname "$1")"
    case $1 in
    *.py) echo "print('$2')" ;;
    *) echo "echo $2" ;;
    esac >"$1"
    chmod +x "$1"
}

edit_all() { while IFS='|' read -r _ file _; do edit "$file" "$1"; done <rows; }

prepare() {
    memory=$(mktemp -d -p /dev/shm) || memory=
    trap 'rm -rf "$memory"' EXIT
    PATH=$PWD/bin:$PATH
    export CODE='sh c.sh'
    table >rows
    cut -d '|' -f 3 rows >commands
    edit_all old
}

case_map_notices_every_edit() {
    prepare
    echo x >in
    while IFS='|' read -r verdict file command <&3; do
        rm -rf out
        exits 0 trireme run --map "$command" in -o out --unwatched
        [ "$verdict" = refuses ] || exits 0 trireme run --map "$command" in -o watched --overwrite
        edit "$file" newer
        if [ "$verdict" = refuses ]; then
            exits 3 trireme run --map "$command" in -o out --unwatched
        else
            exits 3 trireme run --map "$command" in -o watched
            never_says warning
            exits 3 trireme run --map "$command" in -o out --unwatched
            says "error: '.*$file', which --map names, has changed.*--allow changed-file"
            edit "$file" old
            exits 0 trireme run --map "$command" in -o out --unwatched
            never_says changed
        fi
        holds out/part-00000 'old\n'
    done 3<rows
}

case_map_follows_a_variable_that_a_wrapper_sets() {
    echo x >in
    edit d/r.sh old
    set -- trireme run --map "nohup env X=d sh -c 'sh \$X/r.sh'" in -o out
    exits 0 "$@"
    edit d/r.sh newer
    exits 3 "$@"
}

case_each_notices_every_edit() {
    prepare
    exits 0 trireme each -o out :::: commands
    exits 0 trireme each -o out :::: commands
    never_says changed
    edit_all newer
    exits 0 trireme each -o out :::: commands
    says "so $(wc -l <rows) of"
    prints 'newer\n' sort -u out/part-*
}

case_a_value_may_be_part_of_a_name() {
    edit a/sim.py old
    edit b/sim.py old
    set -- trireme each -o out --redo-changed 'D={}; sh -c "cd $D; python3 -B -m sim"' ::: a b
    exits 0 "$@"
    edit b/sim.py newer
    exits 0 "$@"
    holds out/part-00000 'old\nnewer\n'
}

case_an_assignment_in_a_branch_hides_no_file() {
    edit d/r.sh old
    set -- env D=d trireme each -o out --redo-changed 'case {} in b) D=e;; esac; sh $D/r.sh' ::: a
    exits 0 "$@"
    edit d/r.sh newer
    exits 0 "$@"
    holds out/part-00000 'newer\n'
}

case_submit_never_reuses_a_result() {
    prepare
    for word in old newer; do
        edit_all $word
        id=$(trireme submit :::: commands)
        serve
        prints "$(sed "s/.*/$word/" rows)\n" trireme wait --print "$id"
    done
}

run_cases
