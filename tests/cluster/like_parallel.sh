#!/bin/bash
# `trireme each` prints what GNU parallel prints for the same command line.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
parallel --version 2>/dev/null | grep -q 'GNU parallel' || { echo 'skipped: there is no GNU parallel'; exit 77; }
plain_file_system
cd "$work" || exit 1
export PARALLEL_HOME=$work/parallel
printf '%s\n' red green blue >colours
printf '%s\n' 1 2 3 >numbers
printf 'x_y_z_' >underscores
printf 'a b\0c\nd\0' >zeros
printf 'name,size\nOslo, 7\nBonn,9\n' >table.csv
printf 'a\tb\tc\nd\te\tf\n' >table.tsv
greet() { echo "hello $1"; }
export -f greet

# Each line is a command with X for the program. Standard output must be the same, and both must succeed or fail.
while IFS= read -r line; do
    (eval "${line/X/parallel --will-cite -k}") >expected 2>/dev/null </dev/null
    theirs=$?
    (eval "${line/X/\"\$trireme\" each}") >got 2>err </dev/null
    ours=$?
    if [ -s expected ] && cmp -s expected got && [ $((!theirs)) = $((!ours)) ]; then
        pass "$line"
    else
        fail "$line" "status $ours and '$(head -c 300 got)', not $theirs and '$(head -c 300 expected)'"
    fi
done <<'END'
X echo ::: one two three
X echo '<'numbers {} ::: one
X 'echo {}-{}' ::: "it's" 'a  b' '$(echo no)' '*' ''
X -a colours echo
cat colours | X echo
X echo ::: a b ::: 1 2 ::: x y
X -a colours -a numbers echo {2} {1}
cat colours | X -a - -a numbers echo
X echo :::: colours numbers
X echo :::: colours ::: 1 2
X --link echo ::: a b c d e ::: 1 2
X echo ::: a b :::+ 1 2 ::: x y
X echo :::: colours ::::+ numbers
X --arg-sep ,, echo ,, a b :::: numbers
X --arg-file-sep // echo ::: a b // numbers
X -d _ echo :::: underscores
X -d '\t' echo {#} {} :::: table.tsv
X -0 echo {#} {} :::: zeros
X -E green echo :::: colours
printf 'a\n\n \nb\n' | X -r echo {#} {}
printf 'a\n\nb\n' | X -d '\n' echo {#} {} end
X ::: 'echo one' 'echo two | tr t T'
X greet ::: you me
X echo {} {.} {/} {//} {/.} {#} ::: dir/sub/file.tar.gz name
X -j 1 echo {%} {} ::: a b
X -I @ echo @ ::: a/b.c
X --extensionreplace E --basenamereplace B --dirnamereplace D echo E B D ::: a/b.c
X --basenameextensionreplace B --seqreplace N --slotreplace S -j1 echo B N S ::: a/b.c d
X echo {2/} {1.} {-1} {1//} {2/.} ::: a/b.c ::: d/e.f
X --colsep '\t' echo {3} {1} :::: table.tsv
X --colsep , --header : echo {size} {name} {name/} :::: table.csv
X --header : echo {b} {a} ::: a 1 2 ::: b x y
X -N 2 echo {2} {1} ::: 1 2 3 4
X -N3 echo {} end ::: 1 2 3 4
X -N0 echo same ::: 1 2
X --tag 'echo {}; echo more' ::: a b ::: 1
X --dry-run echo {} {#} ::: a 'b c'
X --results kept echo ::: a/b c ::: 1 >/dev/null; grep -r . kept | sort; rm -r kept
X --header : --results kept echo ::: z 1 ::: a 2 >/dev/null; grep -r . kept | sort; rm -r kept
X -j1 --halt now,fail=1 'echo {}; exit {}' ::: 0 3 0 4
X -j1 --halt soon,fail=50% 'echo {}; exit {}' ::: 1 0 2 3
X -j1 --halt now,success=1 'echo {}; exit {}' ::: 1 0 2
X --retries 3 'echo {} >>tries; false' ::: a; cat tries; rm tries
X --timeout 5 'echo {}; sleep {}' ::: 0 30
X 'echo {} | grep -E "a{2}"' ::: aa
END
finish
