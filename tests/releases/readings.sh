# shellcheck shell=sh disable=SC2034
# Command lines of which stored farms with old rules have other commands, or another shell.
readings='words header colsep delimiter count braces'

# reading NAME OPTION…
reading() {
    which=$1
    shift
    [ -e genome ] || printf 'AAA\nCCCAAAA\n' >genome
    case $which in
    words) trireme each "$@" -N 2 echo --ids={} ::: a b c d ;;
    header) printf 'x\ty\n1\t2\n' | trireme each "$@" --header : 'echo {1} | cut -f2' ;;
    colsep) trireme each "$@" --colsep '[\/]' '/bin/echo {1}' ::: 'a\1' ;;
    delimiter) trireme each "$@" -d , echo ::: a,b c ;;
    count) trireme each "$@" 'grep -cE {}{3,} genome' ::: A C ;;
    braces) trireme each "$@" 'echo {}_{1,2}' ::: a ;;
    esac
}
