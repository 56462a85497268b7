#!/bin/sh
# The kernels of examples/arrays/README.md.
# shellcheck source=tests/cases/arrays/matrix_files.sh
. "${srcdir:-.}/tests/cases/arrays/matrix_files.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"

# build NAME FLAG…
build() {
    steps . "$srcdir/examples/arrays/README.md"
    source=$1
    shift
    echo 'int main(void) {}' | ${CC:-cc} -x c - -o probe "$@" 2>/dev/null || skip_case "no $*"
    ${CC:-cc} -O2 -Wall -Werror -fPIC -shared -I"$srcdir/jobs" "$source.c" -o "$source.so" "$@"
}

# scattered ROWS COLUMNS MODULUS
scattered() { numbers "$1" "$2" | awk -v m="$3" '{ for (i = 1; i <= NF; i++) $i = $i * $i % m % 100 } 1' OFS='\t'; }

case_all_pairs_finds_the_nearest_rows() {
    build pairs -fopenmp
    scattered 300 5 1009 >a
    scattered 40 5 733 >b
    awk 'NR == FNR { b[n++] = $0; next } { least = -1
        for (j = 0; j < n; j++) {
            split(b[j], y); sum = 0
            for (k = 1; k <= NF; k++) sum += ($k - y[k]) ^ 2
            if (least < 0 || sum < least) { least = sum; row = j }
        } print row "\t" least }' b a >expected
    as_npy a a.npy True
    as_npy b b.npy
    gives expected env OMP_NUM_THREADS=2 trireme run ./pairs.so a.npy b=b -o -
    gives expected trireme run -n 2 --tasks 5 ./pairs.so a b=b.npy -o -
}

case_q_is_orthonormal_and_times_r_is_the_matrix() {
    # shellcheck disable=SC2046
    build tsqr $(pkg-config --cflags openblas) -lopenblas
    scattered 8194 4 10007 >a # the last batch has two rows
    as_npy a a.npy True
    for input in a a.npy; do
        exits 0 trireme run ./tsqr.so $input -o "$input.qr"
        sort -n "$input.qr"/q/part-* | cut -f 2- | paste - a | cat "$input.qr"/r/part-* - | awk '
            function near(x, y) { good += (x - y) ^ 2 < 1e-18 }
            NR <= 4 { for (j = 1; j <= 4; j++) { r[NR, j] = $(j + 1); if (j < NR) near($(j + 1), 0) } next }
            { for (j = 1; j <= 4; j++) {
                sum = 0
                for (k = 1; k <= 4; k++) { sum += $k * r[k, j]; gram[j, k] += $j * $k }
                near(sum, $(4 + j))
            } }
            END { for (j = 1; j <= 4; j++) for (k = 1; k <= 4; k++) near(gram[j, k], j == k); print good }' >good
        holds good "$((6 + 8194 * 4 + 16))\n"
    done
}

run_cases
