#!/bin/sh
# The commands on the pages that have no test of their own: each block behind "<!-- run -->" is run as it stands there, in a
# directory that has files of the names and forms that the pages speak of.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
mkdir "$work/bin"
printf '#!/bin/sh\ncat >/dev/null\n' >"$work/bin/sbatch" # the pages do not need a Slurm here
ln -s "$(command -v cp)" "$work/bin/convert" # nor ImageMagick
chmod +x "$work/bin/sbatch"
! /usr/bin/python3 -c 'import numpy' 2>/dev/null || ln -s /usr/bin/python3 "$work/bin" # the first on PATH may lack it
PATH=$builddir:$work/bin:$PATH
export PATH PBS_O_WORKDIR=.
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe # for the pages' own mpirun

inputs() {
    mkdir data logs counted
    cp "$srcdir/LICENSE" "$srcdir"/docs/*.md data
    awk 'BEGIN {
        srand(1)
        for (i = 1; i <= 400; i++) {
            a = int(40 * rand()); b = int(60 * rand())
            print a "\t" b >"edges.tsv"
            print "page" a "\tpage" b >"links.tsv"
            if (a < b && !seen[a, b]++) print "person" a "\tperson" b >"acquaintances.tsv"
            print "name" a >"names.txt"
            print "day" b "\t/index\tvisitor" a >"visits.tsv"
            print "order" i "\t" b "\tcustomer" a >"orders.tsv"
            print a % 9 + rand() "\t" b % 7 + rand() >"points.tsv"
            print "town" a ";" b / 10 >"measurements.txt"
            print a "\t" i * 60 >"logs/events"
            print "word" i "\t" b >"counted/part-00000"
            print i "," a "," b "," a + b "," a * b >"sales.csv"
        }
        for (i = 0; i < 40; i++) {
            print "customer" i "\tname " i >"customers.tsv"
            print i "\tname " i >"users.tsv"
        }
    }'
    gzip -c logs/events >logs/more.gz
    printf '#!/bin/sh\nexec tr -s "[:blank:]" "\\n"\n' >tokens.py
    printf '#!/bin/sh\nexec uniq -c\n' >sum.py
    printf '#!/bin/sh\necho "$2"\n' >sim
    chmod +x tokens.py sum.py sim
    seq 3 | tee seeds.txt >photo.jpg
    [ "$name" != teravalidate ] || ln -s ../terasort/sorted sorted
    [ "$name" != monitoring ] || trireme run -q -n 2 wordcount data -o out
}

cd "$srcdir/docs" || exit 1
for page in launching.md inputs.md outputs.md batch-systems.md failures.md monitoring.md each.md python.md streaming.md examples/*.md; do
    page=$srcdir/docs/$page
    name=$(basename "$page" .md)
    mkdir "$work/$name" && cd "$work/$name" && inputs && steps . "$page" || exit 1
    for step in step-*; do
        [ -e "$step" ] || continue
        name="$(basename "$page"): $(grep -m 1 . "$step" | cut -c 1-70)"
        if grep -q 'import numpy' "$step" && ! python3 -c 'import numpy' 2>/dev/null; then
            skip "$name" 'there is no numpy'
            continue
        fi
        timeout -k 60 $((4 * JOB_SECONDS)) sh -e "$step" >"$work/stdout" 2>"$work/err" && pass "$name" || fail "$name" "exit status $?"
    done
done
nothing_left 'after all'
finish
