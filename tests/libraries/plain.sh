# shellcheck shell=sh
# run_plainly PROGRAM: runs it once for each line of `cases`, in wanted/CASE, and collects the results in wanted.txt.
run_plainly() {
    while read -r value; do
        mkdir -p "wanted/$value" && (cd "wanted/$value" && "$1" "$value" </dev/null) || return
    done <cases >wanted.txt
}

equals_the_plain_program() { cat out/part-* | cmp - wanted.txt && diff -r wanted out/_files; }
