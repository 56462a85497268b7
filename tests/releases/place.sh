# shellcheck shell=sh
# A job's state names its inputs, its scratch and its host. So stored jobs are made and resumed in a directory
# and on a host whose names are always the same, in namespaces of their own. Sourced.
place=/srv

# Watched commands depend on the locale.
export LANG=C.UTF-8
unset LC_ALL LC_COLLATE LC_CTYPE LC_NUMERIC LC_TIME

# enter_namespaces ARGUMENT…: runs the calling script again in them.
enter_namespaces() {
    [ -z "${TRM_TEST_UNSHARED:-}" ] || return 0
    as_root=
    [ "$(id -u)" = 0 ] || as_root=-r
    unshare -m -u $as_root true 2>/dev/null || { echo 'skipped: this machine makes no mount namespaces'; exit 77; }
    case $PWD/ in "$place"/*) echo "skipped: the tests cannot run below $place"; exit 77 ;; esac
    export TRM_TEST_UNSHARED=1 OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
    exec unshare -m -u $as_root "$0" "$@"
}

# take_place DIRECTORY: makes it appear at $place.
take_place() { mount --bind "$1" "$place" && hostname localhost; }

# job_command TRIREME OUTPUT ARGUMENTS: sets $command for eval. The options follow `run`, or each's command.
# shellcheck disable=SC2034
job_command() {
    options="-n 1 --executors 1 --scratch scratch -o $2"
    case $3 in
    *' ::: '*) command="$1 ${3%% ::: *} $options ::: ${3#* ::: }" ;;
    ./*) command="$3 $options" ;;
    *) command="$1 $3 $options" ;;
    esac
}
