#!/bin/sh
# Kernels and commands get exactly the user's environment: under `trireme test`, on the first host and on others,
# with Open MPI and MPICH.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"
# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
plain_file_system
cd "$work" || exit 1
echo line >line

# The kernel writes down its environment when it is loaded. It needs a library that only LD_LIBRARY_PATH finds.
cat >kernel.c <<'END'
#include <stdio.h>
#include <stdlib.h>
#include <trireme.h>
#include <unistd.h>

extern char **environ;
int is_the_users(void);

__attribute__((constructor)) static void write_down(void)
{
    char path[300] = "seen/";
    gethostname(path + 5, 256);
    FILE *file = fopen(path, "w");
    for (char **at = environ; file && *at; at++)
        fprintf(file, "%s%c", *at, 0);
    if (!file || fclose(file))
        abort();
}

static int map(trm_task *task, const trm_record *line)
{
    return is_the_users() ? 0 : trm_fail(task, "this is not the user's library");
}

TRM_JOB(look, .in = {{.map = map}});
END
mkdir libs decoy venv
cc=$(sed -n 's/^CC = //p' "$builddir/Makefile")
# shellcheck disable=SC2086 # the compiler may be several words
{
    echo 'int is_the_users(void) { return 1; }' | $cc -fPIC -shared -x c - -o libs/libneeded.so &&
        echo 'int is_the_users(void) { return 0; }' | $cc -fPIC -shared -x c - -o decoy/libneeded.so &&
        $cc -fPIC -shared -I"$srcdir/jobs" kernel.c -Llibs -lneeded -o kernel.so
} 2>err || { fail 'the kernel' 'does not compile'; finish; }

# Ranks start by way of this script, which puts a directory first as mpirun does with its prefix.
cat >prefix <<END
#!/bin/sh
LD_LIBRARY_PATH=$work/decoy:\${LD_LIBRARY_PATH:-} SET_FOR_RANKS=1 exec "\$@"
END
# In place of a system program, as a venv has one. The bracket keeps grep from finding its own arguments.
cat >venv/tr <<'END'
#!/bin/sh
env -0 >"seen/$(uname -n)"
! grep -ls 'a-secre[t]' /proc/[0-9]*/cmdline >seen/secret-in-ps || exit 1
rm seen/secret-in-ps
END
chmod +x prefix venv/tr

# shellcheck disable=SC2016
odd=$(printf 'a "b" '\''c'\''\n\\ $d; `e`, %%41 \377=')

# as_user COMMAND…: becomes the command, on the first host if $on says so.
as_user() {
    ${on:-exec} env PATH="$work/venv:$PATH" LD_LIBRARY_PATH="$work/libs${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}" \
        ODD="$odd" EMPTY= LONG="$(seq 20000)" TOKEN=a-secret \
        OMPI_MCA_mpi_warn_on_fork=0 PMI_OWN=1 HYDRA_OWN=1 CUDA_VISIBLE_DEVICES=3 timeout -k 5 "$JOB_SECONDS" "$@"
}

# Shells set the first five, scripts/coverage the last, and Trireme the others for its commands.
comparable() { grep -azv '^\(_\|SHLVL\|PWD\|OLDPWD\|HOSTNAME\|TRIREME_TASK\|mapred[a-z_]*\|TRIREME_SLOT\|TRIREME_ATTEMPT\|TRIREME_SCRATCH\|OMP_NUM_THREADS\|\(OMPI\|PRTE\)_MCA_\(hwloc_[a-z]*_binding_policy\|ras\|plm\)\|HYDRA_RMK\|HYDRA_LAUNCHER\|__LLVM_PROFILE_RT_INIT_ONCE\)=' | LC_ALL=C sort -z; }

# sees NAME HOSTS ARGUMENT…: on that many hosts, the user's code sees the variables that $reference shows.
sees() {
    name="$mpi: $1" hosts=$2
    shift 2
    rm -rf seen out out.each && mkdir seen
    # shellcheck disable=SC2086
    (as_user $reference) | comparable >want
    (as_user "$trireme" "$@" </dev/null >stdout 2>err) || { fail "$name" "exit status $?"; return; }
    [ "$(find seen -type f | wc -l)" = "$hosts" ] || { fail "$name" "seen: $(ls seen)"; return; }
    for file in seen/*; do
        comparable <"$file" >got
        LC_ALL=C comm -z3 want got | cut -z -d = -f 1 | tr '\0' '\n' >err # names only: values may be secret
        [ ! -s err ] || { fail "$name" "other variables on ${file#seen/}"; return; }
    done
    pass "$name"
}
kernel_sees() { reference='env -0' && sees "$@"; }
echo 'env -0' >by-shell
command_sees() { reference='sh by-shell' && sees "$@"; } # a shell drops names that it cannot parse

on_one_host() {
    kernel_sees 'a kernel' 1 run -n 1 --executors 1 --mpirun-option ./prefix ./kernel.so line -o out
    command_sees 'each' 1 each 'tr {}' --cores 1 -o out ::: 1
}

# shellcheck disable=SC2086
on_other_hosts() {
    on=on_first_host
    kernel_sees 'a kernel on two hosts' 2 run -n 2 --host localhost:1,10.77.0.2:1 --executors 1 ./kernel.so line -o out
    command_sees '--reduce on another host' 1 run -n 1 --host 10.77.0.3:1 --executors 1 --partitions 1 \
        --map cat --reduce tr line -o out
    on=
}

has_hosts=false
if [ "$(id -u)" = 0 ] && hosts_start 2>/dev/null; then
    has_hosts=true
    # Like ssh, this passes nothing on, and the login sets variables of its own. Open MPI 5 crashes without HOME.
    mv in-place-of-ssh agent
    cat >in-place-of-ssh <<END
#!/bin/sh
exec env -i HOME='$work' PATH='$PATH' SET_AT_LOGIN=1 TRIREME_TEST_ID='$TRIREME_TEST_ID' ASAN_OPTIONS='${ASAN_OPTIONS:-}' \\
    LSAN_OPTIONS='${LSAN_OPTIONS:-}' '$work/agent' "\$@"
END
    chmod +x in-place-of-ssh
else
    skip 'other hosts' 'they are network namespaces, which need root'
fi
unset DISPLAY KRB5CCNAME SSH_AUTH_SOCK XDG_RUNTIME_DIR

mpi='trireme test' on=
kernel_sees 'a kernel' 1 test ./kernel.so line
command_sees '--map' 1 test --map tr line
# shellcheck disable=SC2086
if [ "$sanitized" = 0 ] && $cc -fsanitize=address -fPIC -shared -I"$srcdir/jobs" kernel.c -Llibs -lneeded -o checked.so 2>err &&
    grep -q libasan checked.so; then
    kernel_sees 'a kernel whose sanitizer Trireme preloads' 1 test ./checked.so line
fi

mpi='its own MPI'
on_one_host
! $has_hosts || on_other_hosts

case $("$trireme" version) in *'Open MPI'*)
    name='a variable that is set with --mpirun-option'
    run_job "$name" 0 -n 1 --mpirun-option=-x --mpirun-option=GIVEN=yes --map 'printenv GIVEN' line -o given &&
        if [ "$(parts given)" = yes ]; then pass "$name"; else fail "$name" 'it is missing'; fi
    name="under the user's mpirun"
    MINE=yes timeout -k 5 "$JOB_SECONDS" "$mpirun" -n 1 "$trireme" run --map 'printenv MINE OMPI_COMM_WORLD_RANK PMIX_RANK; :' \
        line -o plain </dev/null 2>err
    if [ "$(parts plain)" = yes ]; then pass "$name"; else fail "$name" "it sees: $(parts plain)"; fi
    name='a command that starts mpirun, with --cores'
    timeout -k 5 "$JOB_SECONDS" "$trireme" each "$mpirun --oversubscribe -n 2 echo {}" --cores 2 -o inner ::: a 2>err
    if [ "$(parts inner | xargs)" = 'a a' ]; then pass "$name"; else fail "$name" 'it has failed'; fi
    ;;
esac

if use_mpich; then
    mpi=MPICH
    on_one_host
    ! $has_hosts || on_other_hosts
fi
nothing_left 'after all'
finish
