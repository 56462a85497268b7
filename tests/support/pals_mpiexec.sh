#!/bin/sh
# Stands in for mpiexec of HPE's PALS, after the options and defaults of Cray-HPE/craycli: one rank in all, a copy of
# the program, the end of all ranks when one fails, binding, and a file of plain host names. $HYDRA starts the ranks on
# this host, with PALS's variables in place of its own. Appends "RANKS PER-HOST HOSTS" to $PALS_LOG.
if [ "$1" = --rank ]; then
    shift
    export PALS_RANKID="$PMI_RANK" PALS_LOCAL_RANKID="$MPI_LOCALRANKID" PALS_LOCAL_SIZE="$MPI_LOCALNRANKS" PALS_APID=1
    unset MPI_LOCALRANKID MPI_LOCALNRANKS
    exec "$@"
fi
ranks=1 per_host=0 hosts='' hostfile=${PBS_NODEFILE:-/dev/null} transfer=yes go_on='' bind=core
while :; do
    case $1 in
    --version) echo 'mpiexec version 1.8.0 revision 0 built Jan 1 2026' && exit ;;
    -n | -np | --np) ranks=$2 && shift ;;
    -ppn | --ppn) per_host=$2 && shift ;;
    --hosts) hosts=$2 && shift ;;
    --hostfile) hostfile=$2 && shift ;;
    --cpu-bind) bind=$2 && shift ;;
    --no-transfer) transfer= ;;
    --no-abort-on-failure) go_on=-disable-auto-cleanup ;;
    --envall) ;;
    -*) echo "mpiexec: unrecognized option '$1'" >&2 && exit 1 ;;
    *) break ;;
    esac
    shift
done
[ -n "$hosts" ] || hosts=$(grep -v '^#\|^$' "$hostfile" | paste -s -d ,)
echo "$ranks $per_host $hosts" >>"$PALS_LOG"
[ -z "$transfer" ] || { echo "$1: error while loading shared libraries" >&2 && exit 127; }
exec "$HYDRA" -launcher fork -rmk user $go_on -bind-to "$bind" -n "$ranks" "$0" --rank "$@"
