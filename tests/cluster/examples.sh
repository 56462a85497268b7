#!/bin/sh
# The examples under a real mpirun, on generated text, with 1, 2 and 4 ranks,
# against programs that have nothing to do with them: tr, sort, uniq, grep and awk.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL

records=30000

# Enough for several tasks, little enough for a test: prose, and lines like source code with blank lines, tabs,
# numbers, repeats and bytes beyond ASCII. Small files share a task, and the first is split.
mkdir "$work/text"
"$trireme" gen text --bytes 1200K --seed 3 -o "$work/text/book" 2>"$work/err" || { fail 'gen text' 'failed'; finish; }
awk -v dir="$work/text" 'BEGIN {
    srand(9)
    words = split("GNU General Public License license LICENSE Lesser int size_t Buffer buffer x86_64 na\303\257ve (void); /* */ - 0", word, " ")
    for (file = 0; file < 40; file++) {
        path = sprintf("%s/source-%02d.h", dir, file)
        for (lines = 1 + rand() * rand() * 1500; lines > 0; lines--) {
            kind = int(rand() * 10)
            line = kind == 0 ? "#define MAX_" (rand() < .5 ? "OF(a) " : "N ") : kind == 1 ? "\t" : kind == 2 ? "  " : ""
            if (kind == 3) line = sprintf("%d.%d ", rand() * 400 - 200, rand() * 10)
            for (n = int(rand() * 9); n > 0; n--)
                line = line word[1 + int(rand() * words)] (rand() < .1 ? int(rand() * 3000) : "") (rand() < .05 ? "\t" : " ")
            print line >path
        }
        close(path)
    }
}'
find "$work/text" -type f | sort >"$work/files"

# job NAME RANKS ARGUMENT…: must be done, and leave nothing but its output.
job() {
    name="$1, $2 ranks"
    kernel=$1 ranks=$2
    shift 2
    rm -rf "$work/out"
    run_job "$name" 0 -q -n "$ranks" --executors 2 --memory 64M --split-size 1M "$kernel" "$@" -o "$work/out" || return 1
    nothing_failed "$name" && nothing_left "$name"
}

# same EXPECTED FOUND: two files, of the last job.
same() {
    if cmp -s "$1" "$2"; then
        pass "$name"
    else
        diff "$1" "$2" | head -5 | cut -c 1-200 >"$work/err"
        fail "$name" "the output is not what it must be"
    fi
}

# ---- wordcount ----

words() { xargs cat <"$work/files" | tr -cs '[:alnum:]' '\n' | grep .; }
words | sort | uniq -c | awk '{ print $2 "\t" $1 }' >"$work/counts"
words | tr '[:upper:]' '[:lower:]' | sort | uniq -c | awk '{ print $2 "\t" $1 }' >"$work/lowered"
for ranks in 1 2 4; do
    job wordcount $ranks -p ascii "$work/text" && parts "$work/out" | sort -t "$(printf '\t')" -k 1,1 >"$work/got" &&
        same "$work/counts" "$work/got"
done
job wordcount 2 -p ascii -p lower=true --gzip --partitions 3 "$work/text" &&
    parts "$work/out" | gzip -dc | sort -t "$(printf '\t')" -k 1,1 >"$work/got" && same "$work/lowered" "$work/got"
for part in "$work/out"/part-*; do
    gzip -dc "$part" | cut -f 1 | sort -c || fail "wordcount" "$part is not sorted"
done

# ---- grep ----

pattern='^#[[:space:]]*define[[:space:]]+[A-Z_]+\(|GNU (Lesser )?General'
xargs grep -aE "$pattern" -h <"$work/files" >"$work/lines"
xargs grep -aHbiE 'license' <"$work/files" >"$work/places"
for ranks in 1 2 4; do
    job grep $ranks -p "pattern=$pattern" "$work/text" && parts "$work/out" >"$work/got" && same "$work/lines" "$work/got"
done
job grep 2 -p pattern=license -p ignore-case -p path -p offset "$work/text" && parts "$work/out" >"$work/got" &&
    same "$work/places" "$work/got"
printf 'äab\nab\nabä\n' >"$work/edges" && echo ab >"$work/lines"
job grep 1 -p 'pattern=\<ab\>' "$work/edges" && parts "$work/out" >"$work/got" && same "$work/lines" "$work/got"

# ---- invertedindex ----

# word, document: once each; then one line a word.
while read -r path; do
    tr -cs '[:alnum:]' '\n' <"$path" | tr '[:upper:]' '[:lower:]' | grep . | sort -u |
        awk -v document="${path##*/}" '{ print $1 "\t" document }'
done <"$work/files" | sort | awk -F '\t' '
    ($1 "") != word { if (NR > 1) print word "\t" list; word = $1 ""; list = $2; next }
    { list = list " " $2 }
    END { print word "\t" list }' | sort >"$work/index"
for ranks in 1 2 4; do
    job invertedindex $ranks -p ascii -p names "$work/text" && parts "$work/out" | sort >"$work/got" && same "$work/index" "$work/got"
done

# ---- distinct, mean, top; sessions is in outputs.sh ----

xargs grep -ah '' <"$work/files" >"$work/all"
total() { sed -n "s/.*\"$1\":\([^,}]*\).*/\1/p" "$work/out/_SUCCESS"; }
job distinct 2 "$work/text" && [ -z "$(parts "$work/out")" ] &&
    echo "$(sort -u "$work/all" | wc -l) $(wc -l <"$work/all")" >"$work/want" &&
    echo "$(total distinct) $(total lines)" >"$work/got" && same "$work/want" "$work/got"
job distinct 2 -p lines "$work/text" && parts "$work/out" | sort >"$work/got" &&
    sort -u "$work/all" >"$work/want" && same "$work/want" "$work/got"

mkdir "$work/scores"
awk 'BEGIN { srand(2); for (i = 0; i < 20000; i++) printf "name %d\t%d\n", i, rand() * 2000 - 1000 }' |
    split -l 3000 - "$work/scores/f"
job distinct 2 -p field=2 -p separator=' ' -p lines "$work/scores" && parts "$work/out" | sort >"$work/got" &&
    cat "$work/scores"/* | awk '{ print $2 }' | sort -u >"$work/want" && same "$work/want" "$work/got"

mkdir "$work/towns"
awk 'BEGIN { srand(1); for (i = 0; i < 20000; i++) printf "place %d;%.1f\n", rand() * 300, rand() * 60 - 20 }' |
    split -l 3000 - "$work/towns/f"
cat "$work/towns"/* | awk -F ';' '{ tenths[$1] += $2 * 10; n[$1]++ }
    END { for (i in n) printf "%s\t%.7g\t%d\n", i, tenths[i] / 10 / n[i], n[i] }' | sort >"$work/want"
job mean 2 --split-size 20K "$work/towns" && parts "$work/out" |
    awk -F '\t' '{ printf "%s\t%.7g\t%d\n", $1, $2, $3 }' | sort >"$work/got" && same "$work/want" "$work/got"

# Many have the same number: those come in the order of the input.
cat "$work/scores"/* | sort -s -t "$(printf '\t')" -k 2,2nr | head -n 100 >"$work/want"
for ranks in 1 4; do
    job top $ranks --split-size 20K -p n=100 "$work/scores" && parts "$work/out" >"$work/got" && same "$work/want" "$work/got"
done

# ---- kmeans: each centre is the mean of the points that are nearest to it ----
awk 'BEGIN { srand(5); for (i = 0; i < 4000; i++) { c = i % 5; printf "%.4f\t%.4f\n", c * c * 10 + rand(), 50 - c * 7 + rand() } }' >"$work/points"
cat >"$work/means.awk" <<'AWK'
NR == FNR { x[$1] = $2; y[$1] = $3; k++; next }
{ least = -1
  for (c in x) { far = ($1 - x[c]) ^ 2 + ($2 - y[c]) ^ 2; if (least < 0 || far < least) { least = far; at = c } }
  n[at]++; sum_x[at] += $1; sum_y[at] += $2 }
function off(a, b) { return a > b + 1e-6 || a < b - 1e-6 }
END { for (c in x) wrong += !n[c] || off(sum_x[c] / n[c], x[c]) || off(sum_y[c] / n[c], y[c]); exit wrong || k < 5 }
AWK
for ranks in 1 3; do
    job kmeans $ranks --split-size 8K -p k=7 "$work/points" && parts "$work/out" | sort >"$work/got.$ranks" &&
        { awk -f "$work/means.awk" "$work/got.$ranks" "$work/points" && pass "$name" || fail "$name" 'a centre is no mean'; }
done

# ---- suggest: a program of several jobs ----

awk 'BEGIN { srand(5); for (i = 0; i < 6000; i++) {
    a = int(rand() * 400); b = int(rand() * 400); if (a < b && !seen[a, b]++) print "p" a "\tp" b } }' >"$work/people"
awk -F '\t' '{ knows[$1, $2] = knows[$2, $1] = 1; of[$1] = of[$1] $2 " "; of[$2] = of[$2] $1 " " }
    END { for (p in of) { n = split(of[p], all, " ")
              for (i = 1; i <= n; i++) for (j = 1; j <= n; j++) if (i != j) common[all[i] "\t" all[j]]++ }
          for (pair in common) { split(pair, two, "\t"); if (!((two[1], two[2]) in knows)) print pair "\t" common[pair] } }' \
    "$work/people" | sort >"$work/strangers"
for ranks in 1 4; do
    job suggest $ranks --split-size 4K -p n=1000 "$work/people" && parts "$work/out" | sort >"$work/got" &&
        same "$work/strangers" "$work/got"
done
sort -t "$(printf '\t')" -k 1,1 -k 3,3nr "$work/strangers" | awk -F '\t' 'seen[$1]++ < 3 { print $1, $3 }' >"$work/want"
job suggest 2 -p n=3 "$work/people" && parts "$work/out" | sort -s -t "$(printf '\t')" -k 1,1 | awk -F '\t' '{ print $1, $3 }' >"$work/got" &&
    same "$work/want" "$work/got"

# ---- pagerank, components: programs with a driver ----

# Pages without links, pages that nobody links to, links that are there twice.
awk 'BEGIN { srand(6); for (i = 0; i < 8000; i++) print "p" int(rand() * rand() * 900) "\tp" int(rand() * 1000) }' >"$work/links"
awk -F '\t' '{ from[NR] = $1; to[NR] = $2; links[$1]++; rank[$1] = rank[$2] = 1 }
    END { for (page in rank) pages++
          for (round = 0; round < 150; round++) {
              split("", share)
              spare = 0
              for (page in rank) spare += links[page] ? 0 : rank[page] / pages
              for (i = 1; i <= NR; i++) share[to[i]] += rank[from[i]] / links[from[i]]
              for (page in rank) rank[page] = 0.15 + 0.85 * (spare + share[page]) }
          for (page in rank) printf "%s\t%.9f\n", page, rank[page] }' "$work/links" | sort >"$work/want"
same_ranks() {
    parts "$work/out" | sort | paste "$work/want" - |
        awk '$1 != $3 || $4 !~ /^[0-9]/ || $2 - $4 > 1e-6 || $4 - $2 > 1e-6 { print; wrong = 1 } END { exit wrong || !NR }' >"$work/err" &&
        pass "$name" || fail "$name" 'ranks differ'
}
for ranks in 1 4; do
    job pagerank $ranks --split-size 20K --partitions 3 -p precision=1e-9 "$work/links" && same_ranks
done
# Page p12 becomes number 1207: many blocks, gaps in each, and blocks that only have targets.
for file in links want; do
    sed 's/p0/7/g; s/p\([0-9]*\)/\107/g' "$work/$file" | sort -o "$work/numbered" && mv "$work/numbered" "$work/$file"
done
job pagerank_blocked 4 --split-size 20K --partitions 3 -p precision=1e-9 "$work/links" && same_ranks
cat "$work/links" "$work/links" "$work/links" >"$work/thrice" # a block has more links than one value holds
job pagerank_blocked 1 -p precision=1e-9 "$work/thrice" && same_ranks

# A chain, a node alone, a large component and small ones.
awk 'BEGIN { srand(7); for (i = 0; i < 1500; i++) print int(rand() * 2000) "\t" int(rand() * 2000)
    for (i = 0; i < 1000; i++) print 3001 + i * 7 % 1000 "\t" 3000 + i * 7 % 1000; print "5000\t5000" }' >"$work/edges"
awk -F '\t' 'function top(i) { while (up[i] != i) i = up[i] = up[up[i]]; return i }
    { for (i = 1; i <= 2; i++) if (!($i in up)) up[$i] = $i
      a = top($1); b = top($2); if (a + 0 < b + 0) up[b] = a; else up[a] = b }
    END { for (i in up) print i "\t" top(i) }' "$work/edges" | sort >"$work/want"
for ranks in 1 4; do
    job components $ranks --split-size 5K --partitions 3 "$work/edges" && parts "$work/out" | sort >"$work/got" &&
        same "$work/want" "$work/got"
done
[ "$(total components)" = "$(cut -f 2 "$work/want" | sort -u | wc -l)" ] || fail components "the total is $(total components)"

# ---- matmul: to the last bit ----

if command -v python3 >/dev/null 2>&1; then
    python3 - "$work" <<'END'
import random, sys
from array import array
random.seed(8)
a, b = ([array('d', (random.random() - .5 for _ in range(columns))) for _ in range(rows)] for rows, columns in ((150, 70), (70, 90)))
c = []
for row in a:
    c.append(array('d', bytes(8 * 90)))
    for x, others in zip(row, b):
        c[-1] = array('d', (sum + x * y for sum, y in zip(c[-1], others)))
for name, matrix in (('a', a), ('b', b), ('want', c)):
    with open(sys.argv[1] + '/' + name, 'wb') as file:
        for row in matrix:
            row.tofile(file)
END
    for ranks in 1 4; do
        job matmul $ranks --split-size 20K -p rows=150 -p inner=70 -p columns=90 -p band=20 a="$work/a" b="$work/b" &&
            parts "$work/out" >"$work/got" && same "$work/want" "$work/got"
    done
else
    skip matmul 'there is no python3'
fi

# ---- sort ----

# sorts RANKS WORDS OPTION…: as `sort OPTION…` does, with these words for the job.
sorts() {
    ranks=$1 words=$2
    shift 2
    eval "job sort $ranks --partitions 5 $words '$input'" && name="$name $words" && parts "$work/out" >"$work/got" &&
        sort "$@" "$input" >"$work/want" && same "$work/want" "$work/got"
}
input=$work/all
sort -u "$work/all" >"$work/sorted-all"
for ranks in 1 4; do sorts $ranks ''; done
sorts 2 '-p unique' -u
sorts 2 '-p key=r' -r
sorts 2 '-p key=nr -p unique' -nr -u
sorts 2 '-p key=2,1r -p separator=" "' -s -k 2b,2 -k 1b,1r
awk 'BEGIN { srand(3); for (i = 0; i < 50000; i++)
    printf "%d,%s%d%d%d.%d,%c\n", rand() * 50, rand() < .5 ? "-" : "", rand() * 99, rand() * 1e9, rand() * 1e9, rand() * 100, 65 + rand() * 9 }' >"$work/rows"
input=$work/rows
sorts 4 '-p key=2n -p separator=,' -s -t , -k 2,2n
sorts 2 '-p key=3r,1n -p unique -p separator=,' -u -t , -k 3,3r -k 1,1n

# ---- join: any field, some with many lines on both sides ----

mkdir "$work/orders"
awk 'BEGIN { srand(4); for (i = 0; i < 20000; i++) printf "%d;%s;k%d\n", i, substr("abcdefgh", rand() * 8, rand() * 5), rand() * rand() * 900 }' |
    split -l 3000 - "$work/orders/f"
awk 'BEGIN { for (i = 0; i < 1500; i++) printf "name %d;k%d\n", i, i * 7 % 1000 }' >"$work/names"
cat "$work/orders"/* | sort -s -t ';' -k 3,3 >"$work/left"
sort -s -t ';' -k 2,2 "$work/names" >"$work/right"
joins() { # RANKS WORDS OPTION…: as `join OPTION…` does
    ranks=$1 words=$2
    shift 2
    # shellcheck disable=SC2086
    job join "$ranks" --split-size 20K -p 'separator=;' -p left-field=3 -p right-field=2 $words "left=$work/orders" "right=$work/names" &&
        name="$name $words" && parts "$work/out" | sort -s -t ';' -k 1,1 >"$work/got" &&
        join -t ';' -1 3 -2 2 "$@" "$work/left" "$work/right" >"$work/want" && same "$work/want" "$work/got"
}
joins 4 ''
joins 1 '-p left-outer -p right-outer' -a 1 -a 2
joins 2 '-p unpaired' -v 1

# The lines of a key that do not fit in memory go to scratch. Nobody can write to /proc.
awk 'BEGIN { for (i = 0; i < 3000; i++) printf "key\t%1000d\n", i }' >"$work/want"
echo key >"$work/key"
rm -rf "$work/out"
name='join, a large key'
(export TMPDIR=/proc && run_job "$name" 0 -q join "left=$work/key" "right=$work/want" --scratch "$work" -o "$work/out")
parts "$work/out" >"$work/got"
same "$work/want" "$work/got"

# ---- sample: the same whatever the ranks and splits, and all of it from the input ----

job sample 4 -p n=500 "$work/text" && parts "$work/out" >"$work/want" && job sample 1 --split-size 100K -p n=500 "$work/text" &&
    parts "$work/out" >"$work/got" && same "$work/want" "$work/got" &&
    [ "$(wc -l <"$work/got")" = 500 ] && sort -u "$work/got" | comm -13 "$work/sorted-all" - | cmp -s - /dev/null ||
    fail sample 'not 500 lines of the input'

# ---- teragen, terasort, teravalidate ----

# Records without a byte that is a newline, for sort: teragen's are binary, so as hexadecimal.
as_lines() { od -An -v -tx1 -w100; }
job teragen 2 --tasks 8 -p "records=$records" && pass "teragen, 2 ranks" && mv "$work/out" "$work/generated"
parts "$work/generated" | as_lines | sort -s -k 1,10 >"$work/sorted"
checksum=$(sed -n 's/.*"checksum": *\([0-9]*\).*/\1/p' "$work/generated/_SUCCESS")
for ranks in 1 2 4; do
    job terasort $ranks --partitions 5 "$work/generated/part-*" && parts "$work/out" | as_lines >"$work/got" &&
        same "$work/sorted" "$work/got"
done
mv "$work/out" "$work/valid"
[ -n "$checksum" ] || fail teragen "its checksum is not in _SUCCESS"
strict="-p strict -p records=$records -p checksum=$checksum"
# shellcheck disable=SC2086 # the words of $strict are options
for ranks in 1 2 4; do
    job teravalidate $ranks $strict "$work/valid/part-*" && parts "$work/out" >"$work/got" &&
        if grep -qx "records	$records" "$work/got" && grep -qx 'errors	0' "$work/got"; then
            pass "$name"
        else
            fail "$name" "$(cat "$work/got")"
        fi
done

# spoiled NAME: the parts in $work/spoiled must be refused.
spoiled() {
    rm -rf "$work/out"
    # shellcheck disable=SC2086
    run_job "teravalidate, $1" 1 -q -n 2 --max-attempts 1 teravalidate $strict "$work/spoiled/part-*" -o "$work/out" &&
        if no_process_left; then pass "teravalidate, $1"; else fail "teravalidate, $1" "$why"; fi
    rm -rf "$work/spoiled"
}
copy() { cp -R "$work/valid" "$work/spoiled" && rm -rf "$work/spoiled/.trireme" "$work/spoiled/_SUCCESS"; }
part="part-00002"
copy && head -c 5000 "$work/valid/$part" >"$work/spoiled/$part" && spoiled "records are missing"
copy && head -c 100 "$work/valid/$part" | cat - "$work/valid/$part" >"$work/spoiled/$part" && spoiled "a record twice"
copy && { tail -c 100 "$work/valid/$part"; head -c -100 "$work/valid/$part"; } >"$work/spoiled/$part" &&
    spoiled "the last record first"
copy && mv "$work/spoiled/part-00003" "$work/part" && mv "$work/spoiled/$part" "$work/spoiled/part-00003" &&
    mv "$work/part" "$work/spoiled/$part" && spoiled "two parts in each other's place"
copy && printf '\001' | dd of="$work/spoiled/$part" bs=1 seek=4050 conv=notrunc 2>/dev/null && spoiled "a byte has changed"

finish
