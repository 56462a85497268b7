# shellcheck shell=sh
# For the scripts that start ranks, in a build with sanitizers: what they find goes to files
# $work/sanitizer.PID, whoever has eaten the process's words and status. Sourced with srcdir and work
# set; without sanitizers it changes nothing.
#
# Crashes of kernels are provoked, so they stay what they are. MPI's own leaks are forgiven:
# tests/support/mpi_leaks.supp.
sanitizer_options="log_path=$work/sanitizer"
sanitizer_options="$sanitizer_options:handle_segv=0:handle_sigbus=0:handle_sigfpe=0:handle_sigill=0"
# They guess the size of a plugin's thread-local block from its address, and the leak check crashes on a wrong guess.
sanitizer_options="$sanitizer_options:intercept_tls_get_addr=0"
export ASAN_OPTIONS="$sanitizer_options${ASAN_OPTIONS:+:$ASAN_OPTIONS}"
export UBSAN_OPTIONS="$sanitizer_options:print_stacktrace=1${UBSAN_OPTIONS:+:$UBSAN_OPTIONS}"
export TSAN_OPTIONS="$sanitizer_options:ignore_noninstrumented_modules=1${TSAN_OPTIONS:+:$TSAN_OPTIONS}"
export LSAN_OPTIONS="suppressions=$srcdir/tests/support/mpi_leaks.supp:print_suppressions=0${LSAN_OPTIONS:+:$LSAN_OPTIONS}"

# For tests that have no meaning in such a build.
sanitized=0
! grep -q '^#define TRM_SANITIZED' "${builddir:-.}/config.h" || sanitized=1
# libpciaccess leaks its table of names, and is unloaded before a suppression could name it.
[ $sanitized = 0 ] || export HWLOC_PLUGINS_BLACKLIST="hwloc_pci${HWLOC_PLUGINS_BLACKLIST:+,$HWLOC_PLUGINS_BLACKLIST}"

# The sanitizers load the system's libstdc++. If that is too old for libparquet, the module would get a C library of its
# own, where they cannot follow.
if [ $sanitized = 1 ] && [ -e "${builddir:-.}/formats/.libs/parquet.so" ]; then
    mkdir "$work/libstdc++"
    ldd "${builddir:-.}/formats/.libs/parquet.so" | awk '/libstdc|libgcc_s/ { print $3 }' | xargs ln -s -t "$work/libstdc++"
    export LD_LIBRARY_PATH="$work/libstdc++${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
fi

# sanitizers_found: shows what they have found, if anything.
sanitizers_found() {
    set -- "$work"/sanitizer.*
    [ -e "$1" ] || return 1
    head -n 60 "$@"
}
