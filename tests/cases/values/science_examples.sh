#!/bin/sh
# The numerical examples, against results that are known.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_montecarlo_has_the_same_digits_for_any_tasks() {
    for tasks in 1 7; do
        exits 0 trireme run montecarlo -p particles=20000 --tasks $tasks -o out$tasks
        { cat out$tasks/part-* && grep -Eo '"?(reflected|transmitted|path_length)[^,]*' out$tasks/_SUCCESS; } >all$tasks
    done
    cmp all1 all7
}

case_montecarlo_without_scattering_decays_exponentially() {
    exits 0 trireme run montecarlo -p particles=100000 -p albedo=0 -p bins=4 -p seed=5 --tasks 3 -o -
    awk '{ good += ($2 - exp(0.25 - $1) + exp(-0.25 - $1)) ^ 2 < (4 * $3) ^ 2 } END { exit good != 4 }' "$work/stdout"
}

case_montecarlo_draws_the_known_answer_of_philox() {
    cat >known.c <<'END'
#include "examples/montecarlo.c"
#include <trireme_test.h>
int main(void)
{
    double out[4];
    seed = 0x299f31d0a4093822;
    draw(out, 0x0370734413198a2e, 0x85a308d3243f6a88);
    for (int i = 0; i < 4; i++)
        printf("%08x ", (unsigned)(out[i] * 0x1p32));
}
END
    ${CC:-cc} -I"$srcdir" -I"$srcdir/jobs" known.c -lm -o known
    prints 'd16cfe09 94fdcceb 5001e420 24126ea1 ' ./known
}

case_trajectory_counts_the_sides_of_a_triangle() {
    marker='\014\0\0\0' zero='\0\0\0\0' three='\0\0\0100\0100' four='\0\0\0200\0100'
    printf title >in
    for _ in 1 2 3 4 5; do
        printf %b "$marker$zero$three$zero$marker" "$marker$zero$zero$zero$marker" "$marker$zero$zero$four$marker" >>in
    done
    cp in other
    set -- trireme run trajectory -p bins=3 -p reach=6 --skip-bytes 5 --split-size 100 in other -o -
    prints '0\t0\n2\t10\n4\t20\n' "$@" -p atoms=3
    exits 1 "$@" -p atoms=23
    says 'no frame of 23 atoms'
}

case_kmeans_takes_hundreds_of_columns() {
    for first in 1 3 1001 1003; do seq -s ' ' $first $((first + 299)); done >in
    for choice in columns=300 fields=1-300; do
        exits 0 trireme run kmeans -p k=2 -p $choice in -o -
        cut -f 2- "$work/stdout" | sort -n >centres
        holds centres "$(seq -s '\t' 2 301)\n$(seq -s '\t' 1002 1301)\n"
    done
}

# Of the rows with each feature, 3 in 4 and 1 in 3 are labelled 1, so the weights are ln 3 and -ln 2.
case_logistic_finds_the_log_odds() {
    printf '%s\n' 1,0,1 1,0,1 1,0,0 1,0,1 0,1,0 0,1,1 0,1,0 >in
    exits 0 trireme run logistic in -p rate=8 --tasks 3 -o out
    prints '1.0986\n-0.6931\n' awk '{ printf "%.4f\n", $1 }' out/part-00000
    exits 1 trireme run logistic in -p rate=0.01 -o slow
    says 'not converged in 100 rounds'
    for row in 1,NA,1 1,1,NA; do
        echo $row | cat in - >bad
        exits 1 trireme run logistic bad -o -
    done
}

run_cases
