#!/bin/sh
# Queues and results of Python calls that earlier releases have left (make-stored-queues).
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/releases/place.sh
. "$here/place.sh"
enter_namespaces "$@"
# shellcheck source=tests/cases/queue/queue.sh
. "$here/../cases/queue/queue.sh"

unpack() {
    take_place "$PWD"
    trap 'cd / && umount -l "$place"' EXIT
    mkdir "$place/queues"
    cd "$place/queues" || exit
    tar -xpJ --no-same-owner -f "$here/$1-queues.tar.xz"
}

goes_on_with_results_keys_and_variables() {
    unpack "$1"
    prints '1\n' trireme submit --once first true
    prints '2\n' trireme queue --failed 1
    again=$(trireme submit --again 1)
    serve
    prints 'stored-4-old\nstored-5-new\nstored-6-new\nstored-7-new\nstored-2-new\n' trireme wait --print 2 3 "$again"
    trireme queue --all | prints '130\n' grep -c cancelled
}

case_a_queue_of_0_3_goes_on() { goes_on_with_results_keys_and_variables 0.3.0; }
case_a_queue_of_0_4_goes_on() { goes_on_with_results_keys_and_variables 0.4.0; }
case_a_queue_of_0_5_goes_on() { goes_on_with_results_keys_and_variables 0.5.0; }
case_a_queue_of_0_6_goes_on() { goes_on_with_results_keys_and_variables 0.6.0; }
case_a_queue_of_0_7_goes_on() { goes_on_with_results_keys_and_variables 0.7.0; }

case_a_cleaned_queue_goes_on_with_its_repairs_and_limits() {
    unpack 0.4.0
    export TRIREME_QUEUE=aged
    prints '1\n' trireme submit --once removed false
    prints '4000\nstored-2-old\n' trireme logs -c 2
    serve
    exits 0 trireme wait
    exits 0 trireme wait --print
    grep -x -B1 stored-2-new "$work/stdout" | grep -qx 4000
    grep -qx stored-8-new "$work/stdout"
}

calls_still_count() {
    python=${TRM_PYTHON:-/usr/bin/python3}
    "$python" -c 'import cloudpickle' 2>/dev/null || skip_case 'there is no cloudpickle'
    unpack "$1"
    prints 'old old new\n' env PYTHONPATH="$srcdir/python" PYTHONDONTWRITEBYTECODE=1 "$python" calls.py 3
}

case_Python_results_of_0_3_still_count() { calls_still_count 0.3.0; }
case_Python_results_of_0_4_still_count() { calls_still_count 0.4.0; }
case_Python_results_of_0_5_still_count() { calls_still_count 0.5.0; }
case_Python_results_of_0_6_still_count() { calls_still_count 0.6.0; }
case_Python_results_of_0_7_still_count() { calls_still_count 0.7.0; }

run_cases
