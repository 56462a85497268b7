# shellcheck shell=bash disable=SC2154,SC2034,SC2016
# `scripts/cluster demo`: the job of scripts/demo on three machines, one of which loses its power. Sourced.
# shellcheck source=tests/machines/jobs.sh
. "$machines/jobs.sh"

rank_files='salloc -N 3 --no-kill trireme run ./pagerank.so includes.tsv -p precision=-1 -p rounds=12'

show() {
    say "head\$ $1"
    on head "$1"
}

for_each "$guests" as_root '/init clean_up'
start_slurm || die "Slurm has not started: see /var/log/slurm.log on head"
for_each "$nodes" as_root '/init shape_rdma'
directory=$(on head 'mktemp -d ~/demo.XXXXXX')
list_includes | log_in user head "cat >$directory/includes.tsv"
log_in user head "cat >$directory/pagerank.c" <"$top/examples/pagerank.c"

say "" "1. PageRank over the #include lines of this tree, which lie on NFS. In Slurm's allocation, trireme starts mpirun." ""
show 'cc -O2 -fPIC -shared $(pkg-config --cflags trireme) pagerank.c -o pagerank.so'
show "$rank_files -q -o undisturbed"
show 'sort -k 2,2nr undisturbed/part-* | sed -n 1,5p'
say "RDMA has carried $(($(rdma_bytes) / 1000)) kB."

say "" "2. The same job, but the machine of its leader loses its power." "" "head\$ $rank_files -o out"
start head "$rank_files -o out"
await_message 'round 3:'
victim=$(leader_host)
say "" "\$ scripts/cluster off $victim" ""
power_off "$victim"
ends_with 0
says 'was elected leader'

say "" "3. Both results." ""
show 'trireme status out | grep -E "leader|transport|lost"'
show 'for result in undisturbed out; do cat $result/part-* | sha256sum; done'
on head 'diff -rq -x .trireme -x _SUCCESS undisturbed out' || die "the results differ"
say "" "The results are equal, byte for byte."
