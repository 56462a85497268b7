#!/bin/sh
# hold_gpus.sh N VARIABLE TEXT: stands in for a command that uses the GPUs in VARIABLE. It fails if another command on its
# host has one of them, or unless N commands come to run at once. It prints TEXT, in which variables are expanded.
host=${SLURMD_NODENAME:-}
devices=$(printenv "$2" | tr , ' ')
for device in $devices; do mkdir "held.$host.$device" || exit; done
echo >>arrived
tries=0
until [ "$(wc -l <arrived)" -ge "$1" ]; do
    [ $((tries += 1)) -lt $((${JOB_SECONDS:-60} * 10)) ] || : >gave-up
    [ ! -e gave-up ] || { echo "fewer than $1 commands run at once" >&2 && exit 1; }
    sleep 0.1
done
for device in $devices; do rmdir "held.$host.$device"; done
eval "echo $3"
