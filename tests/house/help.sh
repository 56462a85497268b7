#!/bin/sh
# What the program says of itself: each command and option has its place in the help and a page in the manual.
set -u
srcdir=${srcdir:-.}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
passed=0 failed=0
check() { # NAME COMMAND…: it prints what is wrong
    name=$1
    shift
    wrong=$("$@" 2>&1)
    if [ -z "$wrong" ]; then passed=$((passed + 1)) && return; fi
    failed=$((failed + 1))
    printf 'not so: %s\n%s\n' "$name" "$wrong" | head -n 20
}
commands=$(./trireme help | sed -n 's/^  \([a-z]*\)  .*/\1/p')
# options COMMAND: that its help lists
options() { ./trireme "$1" --help | sed -n 's/^  \(-[a-zA-Z0], \)*\(--[a-z0-9-]*\).*/\2/p'; }

has_help() {
    for command in $commands; do
        ./trireme "$command" --help | head -n 1 | grep -q "^Usage: trireme $command\b" || echo "$command --help does not say how to use it"
        ./trireme help "$command" | grep -q "^Usage: trireme $command\b" || echo "help $command does not say how to use it"
    done
}
check 'each command has a help' has_help

once() { [ "$(./trireme "$1" --help | grep -cF "$2")" = 1 ] || echo "$1 --help does not say '$2' once"; }
check 'an item of the help is printed once' once run 'The result is complete.'

is_brief() {
    for command in $commands; do
        [ "$(./trireme "$command" -h | wc -l)" -le 40 ] || echo "$command -h has more than 40 lines"
    done
    [ "$(./trireme -h | wc -l)" -le 40 ] || echo '-h has more than 40 lines'
    [ "$(./trireme run -h | fold -w 100 | wc -l)" -le 24 ] || echo 'run -h does not fit a screen'
    ./trireme gen -h | grep -q 'gen records' || echo 'gen -h lacks its second form'
    ./trireme run -h | grep -q -e '-o, --output' || echo 'run -h lacks -o'
}
check '-h fits on a screen' is_brief

has_page() {
    for command in $commands; do
        page=docs/trireme-$command.1
        [ -s "$page" ] || { echo "$command has no page: add it to command_pages in docs/Makefile.inc"; continue; }
        options "$command" | sed 's/-/\\-/g' | while read -r option; do
            grep -qF -- "$option" "$page" || echo "$page does not have $option"
        done
    done
}
check 'each command and option is in the manual' has_page

# The tables of options that have no help text of their own could differ from the help.
is_listed() {
    for command in $commands; do ./trireme "$command" --help; done >"$work/all"
    grep -l 'trm_option ' "$srcdir"/cli/*.c "$srcdir"/cli/*/*.c "$srcdir"/cli/*/*/*.c | while read -r file; do
        sed -En "s/.*\{(0,|'.',|\.name =) \"([a-z0-9-]+)\",.*/--\2/p" "$file"
    done | grep -vx -e --farm -e --whole-hosts -e --transient -e '--work-.*' -e '--reuse-.*' -e --dryrun -e --defaults | # for the ranks of `each`, `serve` and --reuse; a second spelling; a refusal
        sort -u | while read -r option; do grep -q -- "$option\b" "$work/all" || echo "no help has $option"; done
}
check 'each option that a command reads is in a help' is_listed

functions() {
    sed -n '/Behind the macros/q; s/^TRM_API.* \**\(trm_[a-z0-9_]*\)(.*/\1/p' "$srcdir/jobs/trireme.h" | while read -r function; do
        grep -q "$function(" docs/trireme.h.3 || echo "trireme.h(3) does not have $function"
        grep -q "$function(" "$srcdir/docs/reference/c-interface.md" || echo "the reference does not have $function"
    done
}
check 'each function is in the manual' functions

is_current() { # PAGE SOURCE
    python3 "$srcdir/docs/site/write_reference.py" "$@" | cmp -s - "$srcdir/docs/reference/$1.md" || echo 'run `make reference`'
}
check 'the reference of commands is current' is_current commands ./trireme
check 'the reference of the C interface is current' is_current c-interface "$srcdir/jobs/trireme.h"

in_reference() {
    for command in $commands; do
        sed -n "/^## trireme $command\$/,/^## /p" "$srcdir/docs/reference/commands.md" >"$work/section"
        for option in $(options "$command"); do grep -q -e "$option\b" "$work/section" || echo "$command lacks $option"; done
    done
}
check 'each option is in the reference' in_reference

defaults() {
    sed -n 's/.*| `\([^`]*\)`[^|]*| `\(--[a-z-]*\)` |$/\2 \1/p' "$srcdir/docs/reference/defaults.md" >"$work/defaults"
    [ -s "$work/defaults" ] || echo 'the table has no defaults'
    while read -r option value; do
        grep -m 1 -e "^- .$option " "$srcdir/docs/reference/commands.md" | grep -qF "[$value\\]" || echo "$option is not $value"
    done <"$work/defaults"
}
check 'the table of defaults agrees with the help' defaults

for page in docs/*.[13]; do
    ! command -v mandoc >/dev/null || check "$page: mandoc" mandoc -T lint -W warning "$page"
    ! command -v man >/dev/null || check "$page: man" sh -c "LC_ALL=C.UTF-8 man --warnings -l '$page' 2>&1 >/dev/null"
done

# ---- The pages ----

pages="$srcdir/README.md $srcdir/docs/*.md $srcdir/docs/*/*.md"
# Each folder of sources has a Makefile.inc; a build directory has none.
for list in "$srcdir"/*/Makefile.inc; do
    pages="$pages $(find "${list%/*}" -name README.md)"
done
# A block of commands or code is run by a test, or tells those who read the source why it is not.
marked() {
    # shellcheck disable=SC2086
    awk 'FNR == 1 { inside = 0 }
        /^```/ { inside = !inside; begins = inside && /^```(sh|bash|c|python)$/ && before !~ /^<!-- (run|not run: [^ ]+ [^-]|file)/; before = ""; next }
        begins { print FILENAME ":" FNR ": put <!-- run --> or <!-- not run: REASON --> before the block: " $0 }
        !inside && /^    trireme / { print FILENAME ":" FNR ": commands belong into a block of their own: " $0 }
        { begins = 0; before = $0 }' $pages
}
check 'each block of commands on the pages is marked' marked

# Of each `trireme COMMAND …` on the pages, the options; what is in quotes is none of ours.
known() {
    for command in $commands; do
        case $command in sbatch) both="$command run" ;; *) both=$command ;; esac
        for one in $both; do
            ./trireme "$one" --help | grep '^  -' | grep -o -- '^  -[a-zA-Z], --[a-z0-9-]*\|^  -[a-zA-Z]\|^  --[a-z0-9-]*' | tr -d ',' | tr -s ' ' '\n' | sed "/./s/^/$command /"
        done
    done >"$work/known"
    # shellcheck disable=SC2086
    sed "s/'[^']*'//g; s/\"[^\"]*\"//g" $pages | grep -o 'trireme [a-z][a-z]* [^`|;#]*' | while read -r _ command words; do
        for word in $words; do
            case $word in
            -- | ::: | --literal) break ;;
            ./*) case $command in each | submit) break ;; *) continue ;; esac ;;
            --[a-z]*) word=${word%%[=[]*} ;;
            -[a-zA-Z]*) word=$(printf %.2s "$word") ;;
            *) continue ;;
            esac
            word=${word%%[.,:)]*}
            case " $(echo $commands) " in *" $command "*) ;; *) break ;; esac
            grep -qx -- "$command $word" "$work/known" || echo "trireme $command has no option $word: $words"
        done
    done
}
check 'each option on the pages is in --help' known

# ---- Completion ----

# What each shell offers behind these words, the last of which is begun.
cat >"$work/complete.bash" <<'END'
. "$srcdir/packaging/completion"
COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
_trireme
printf '%s\n' "${COMPREPLY[@]}"
END
cat >"$work/complete.zsh" <<'END'
compadd() { case $2 in "${words[CURRENT]}"*) echo "$2" ;; esac }
_files() { ls }
words=("$@") CURRENT=$#
. "$srcdir/packaging/completion"
END
export srcdir
completes() { # SHELL
    for command in $commands; do
        "$1" "$work/complete.$1" ./trireme "$command" -- | grep "^--" | sort -u >"$work/offered"
        case $command in sbatch) both="$command run" ;; *) both=$command ;; esac
        for one in $both; do options "$one"; done | sort -u | diff - "$work/offered" || echo "… of trireme $command"
    done
    offers "$1" 'run each' ./trireme ''
    offers "$1" 'core numa none' ./trireme run -n 4 --bind ''
    offers "$1" 'wordcount' ./trireme run -n 4 wordc
}
offers() { # SHELL WANTED WORD…
    shell=$1 wanted=$2
    shift 2
    "$shell" "$work/complete.$shell" "$@" >"$work/offered"
    for word in $wanted; do grep -qx "$word" "$work/offered" || echo "$* does not offer $word"; done
}
for shell in bash zsh; do
    ! command -v $shell >/dev/null || check "$shell completes what --help lists" completes $shell
done

echo "help: $passed passed, $failed failed"
[ $failed = 0 ]
