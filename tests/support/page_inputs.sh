# shellcheck shell=sh disable=SC2154
# What the manual's commands need: stand-ins for programs, and `inputs`, which writes the files of the page $name to the
# working directory. Sourced after tests/cluster/lib.sh.
mkdir "$work/bin"
printf '#!/bin/sh\ncat >/dev/null\n' >"$work/bin/sbatch" # the pages do not need a Slurm here
ln -s "$(command -v cp)" "$work/bin/convert" # nor ImageMagick
chmod +x "$work/bin/sbatch"
! /usr/bin/python3 -c 'import numpy' 2>/dev/null || ln -s /usr/bin/python3 "$work/bin" # the first on PATH may lack it
PATH=$work/bin:$PATH
export PATH PBS_O_WORKDIR=.
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe # for the pages' own mpirun

inputs() {
    mkdir data logs counted
    cp "$srcdir/LICENSE" "$srcdir"/docs/reference/*.md data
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
