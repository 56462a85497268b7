#!/bin/sh
# The names of a kernel and of its libraries resolve as in a plain program.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# The user's code in each case defines `long compute(void)`. These wrap it as a kernel and as a plain program.
cat >"$work/kernel.c" <<'END'
#include <trireme.h>
long compute(void);
static int map(trm_task *task, const trm_record *line) { return trm_emitf(task, "is", 2, "%ld", compute()), 0; }
TRM_JOB(names, .in = {{.map = map}});
END
cat >"$work/plain.c" <<'END'
#include <stdio.h>
long compute(void);
int main(void) { return printf("is\t%ld\n", compute()) < 0; }
END
cc="${CC:-cc} -Wno-implicit-function-declaration" # GCC 14 refuses these short sources otherwise, even with -w

need() { command -v "$1" >/dev/null || skip_case "there is no $1"; }
need_own_malloc() { [ $sanitized = 0 ] || skip_case 'a sanitizer must be loaded first'; }

library() { # NAME FLAGS…: makes libNAME.so of standard input
    name=$1
    shift
    cat >"$name.c"
    $cc -w -fPIC -shared "$name.c" -o "lib$name.so" -L. -Wl,-rpath,"$PWD" "$@"
}

link_both() { # FILES and FLAGS…: makes k.so and plain
    echo 1 >in
    $cc -w -fPIC -shared -I"$srcdir/jobs" "$work/kernel.c" "$@" -o k.so -L. -Wl,-rpath,"$PWD"
    $cc -w "$work/plain.c" "$@" -o plain -L. -Wl,-rpath,"$PWD"
}

code() { # FLAGS…: the same, of standard input
    cat >code.c
    link_both code.c "$@"
}

kernel_gives() { # NUMBER [OPTIONS…]
    number=$1
    shift
    prints "is\t$number\n" trireme test ./k.so in "$@"
    never_says 'already uses'
    prints "is\t$number\n" trireme run --strict ./k.so in -o - "$@"
    never_says 'already uses'
}

all_give() {
    prints "is\t$1\n" ./plain
    kernel_gives "$1"
}

advises_once() { [ "$(grep -c "defines.*'$1'.*already uses" "$work/err")" = 1 ] || wrong "no single line of advice names $1"; }

own_names() {
    code "$@" <<'END'
double gamma = 1.5;
int step = 20, y1[3] = {1, 2, 300}, *last = &y1[2];
long time = 4000, timezone = 50000;
int accept(double change) { return change < 0 ? 600000 : 0; }
int advance(int by) { return step += by; }
int error(void) { return 7000000; }
int (*const chosen[])(void) = {error};
long compute(void) { return 2 * gamma + advance(0) + *last + time + timezone + accept(-1) + chosen[step - 20](); }
END
}

case_functions_and_variables_are_the_kernels_own() {
    own_names -O2
    all_give 7654323
}

case_they_are_with_any_options_of_the_linker() {
    for flags in '-Wl,-z,now,-z,relro' '-fno-plt' '-Wl,--hash-style=sysv' '-Wl,-Bsymbolic-functions'; do
        own_names $flags
        prints 'is\t7654323\n' trireme test ./k.so in
    done
}

case_they_are_with_offsets_in_the_relocations_of_calls() { # as from ld -z mark-plt, which older linkers lack
    [ "$(uname -m)" = x86_64 ] || skip_case 'the option is for x86-64'
    own_names
    # shellcheck disable=SC2046
    set -- $(readelf -rW k.so | awk '/^Relocation section .\.rela\.plt/ { print $6, $8 }')
    for entry in $(seq "$2"); do
        printf '\100' | dd of=k.so bs=1 seek=$(($1 + 24 * entry - 8)) conv=notrunc status=none
    done
    readelf -rW k.so | grep -q 'JUMP_SLOT.* accept + 40$' || wrong 'the call has no addend'
    kernel_gives 7654323
}

case_a_pointer_far_into_an_array_is_too() {
    code <<'END'
char y0[1 << 26], *places[] = {y0 + (1 << 20), y0 + (1 << 22), y0 + (1 << 24), y0 + (1 << 26)};
long compute(void) { return ((places[0] - y0) + (places[1] - y0) + (places[2] - y0) + (places[3] - y0)) >> 20; }
END
    all_give 85
}

case_they_are_without_start_up_code() {
    own_names
    $cc -w -fPIC -shared -nostartfiles -I"$srcdir/jobs" "$work/kernel.c" code.c -o k.so
    kernel_gives 7654323
}

case_a_thread_local_variable_is_the_kernels_own() {
    [ "$(uname -m)" = x86_64 ] || skip_case 'only x86-64 has this'
    code <<'END'
__thread long before = 1, step = 41;
long compute(void) { return before + step; }
END
    all_give 42
}

case_libraries_and_constructors_see_the_right_names() {
    library solver <<'END'
int accept(double change); /* the program's, although the linker finds libc's */
int step = 2, early;
int advance(void) { return 10 * step; }
__attribute__((constructor)) static void begin(void) { early = advance() + accept(0); }
END
    code -lsolver <<'END'
extern int step, early;
static int late;
int accept(double change) { return 100; }
__attribute__((constructor)) static void begin(void) { late = step + 10 * accept(0); }
long compute(void) { return early + late; }
END
    all_give 1122
}

case_a_library_still_calls_the_function_that_a_variable_is_named_after() {
    echo 'long time(long *); int has_clock(void) { return time(0) > 0; }' | library clock
    echo 'long time = 6; long compute(void) { return time + has_clock(); }' | code -lclock
    kernel_gives 7
    echo 'long time(long *); long (*now)(long *) = time; int has_clock(void) { return now(0) > 0; }' | library clock
    kernel_gives 7
}

serial_mpi() {
    library serial <<'END'
static int is_begun;
int MPI_Init(int *argc, char ***argv) { return is_begun = 1, 0; }
int MPI_Comm_size(int world, int *size) { return *size = is_begun, 0; }
END
}

case_stand_ins_for_MPI_are_used() {
    serial_mpi
    echo 'long compute(void) { int size; MPI_Init(0, 0); MPI_Comm_size(0, &size); return size; }' | code -lserial
    all_give 1
}

# These two names are both json-c's and Jansson's. Older releases of json-c have no symbol versions.
json_c() {
    library json "$@" <<'END'
long json_object_get(long n) { return n + 1; }
void json_object_iter_next(long *at) { *at = 40; }
END
    echo 'long compute(void) { long at; json_object_iter_next(&at); return at + json_object_get(1); }' | code -ljson
}

case_a_kernel_keeps_its_own_json_library() {
    echo 'JSONC_0.14 { *; };' >versions
    json_c -Wl,--version-script=versions
    all_give 42
    json_c
    all_give 42
    echo 'long json_loadb(void) { return 42; } long compute(void) { return json_loadb(); }' | code
    all_give 42
}

case_a_program_keeps_its_json_c_in_any_order() {
    need_own_malloc
    json_c
    echo 'void json_object_iter_next(long *); long late(void) { long at; json_object_iter_next(&at); return at + 2; }' |
        library network -ljson
    echo 'long late(void); long compute(void) { return late(); }' >indirect.c
    for code in 'code.c -ljson' 'code.c json.c' 'indirect.c -lnetwork'; do
        $cc -w -I"$srcdir/jobs" "$work/kernel.c" -o program -L. -L"$builddir/.libs" -ltrireme $code \
            -Wl,-rpath,"$PWD:$builddir/.libs"
        prints 'is\t42\n' ./program in -o -
        exits 0 ./program in -o out --overwrite
        grep -q '"counters":{"map_' out/.trireme/report.html
    done
}

case_Fortran_shares_its_common_blocks_and_keeps_its_names() {
    need gfortran
    cat >model.f90 <<'END'
subroutine advance()
  common /gamma/ n
  n = n + 2
end
END
    cat >code.f90 <<'END'
integer(8) function compute()
  common /gamma/ n
  n = 40
  call advance()
  compute = n
end
END
    gfortran -fno-underscoring -fPIC -shared model.f90 -o libmodel.so
    gfortran -fno-underscoring -fPIC -c code.f90
    link_both code.o -lmodel -lgfortran
    all_give 42
}

case_streams_and_exceptions_work_beside_a_clash() {
    need c++
    cat >code.cpp <<'END'
#include <iostream>
#include <sstream>
#include <stdexcept>
int step = 40;
static std::string early = std::to_string(step + 2);
extern "C" long compute()
{
    long number = 0;
    try {
        throw std::runtime_error(early);
    } catch (const std::exception &error) {
        std::istringstream(error.what()) >> number;
    }
    std::cerr << "caught " << number << std::endl;
    return number;
}
END
    c++ -fPIC -c code.cpp
    link_both code.o -lstdc++
    all_give 42
}

static_cxx() {
    need c++
    need_own_malloc
    cat >code.cpp <<'END'
#include <cstdlib>
#include <exception>
#include <sstream>
#include <vector>
extern "C" long compute()
{
    double half = 0;
    std::stringstream text("20.5 ");
    text >> half;
    try {
        std::vector<int>().at(1) = 0;
    } catch (...) {
        text.str("");
        text << 2 * half + !!std::current_exception();
    }
    return std::atol(text.str().c_str());
}
END
    echo 1 >in
    $cc -fPIC -I"$srcdir/jobs" -c "$work/kernel.c"
    c++ -O1 -fPIC -shared -static-libstdc++ -static-libgcc kernel.o code.cpp -o k.so
}

case_a_static_cxx_library_works_beside_a_loaded_one() {
    static_cxx
    kernel_gives 42
    prints 'is\t42\n' env LD_PRELOAD=libstdc++.so.6 trireme run ./k.so in -o -
}

case_a_static_cxx_library_works_with_Parquet_input() {
    [ -e "$builddir/formats/.libs/parquet.so" ] || skip_case 'built without Parquet'
    static_cxx
    printf 'n\n1\n' >one.csv
    exits 0 trireme run convert --records csv --header one.csv -o 1.parquet
    for copy in $(seq 2 24); do cp 1.parquet "$copy.parquet"; done
    exits 0 trireme run ./k.so ./*.parquet --executors 4 --tasks 24 -o out
    prints '24\n' sh -c 'cat out/part-* | grep -c "^is.42$"'
}

# ---- What the kernel opens later ----

opens_plugin() { # MODE FLAGS…
    mode=$1
    shift
    code -DMODE="$mode" -DPLUGIN="\"$PWD/libplugin.so\"" -Wl,--no-as-needed "$@" -ldl <<'END'
#include <dlfcn.h>
int solve(void) { return -1; }
static long once(void)
{
    void *plugin = dlopen(PLUGIN, MODE);
    long result = ((long (*)(void))dlsym(plugin, "work"))();
    return dlclose(plugin), result;
}
static long early;
__attribute__((constructor)) static void begin(void) { early = once(); }
long compute(void) { return once() == early && once() == early ? early : -1; }
END
}

case_a_plugin_sees_the_kernels_libraries_and_keeps_its_own_names() {
    serial_mpi
    echo 'int block; int advance(void) { return 20; } int get(void) { return block; }' | library solver
    library plugin -lserial <<'END'
int block, early;
int solve(void) { return 300; }
__attribute__((constructor)) static void begin(void) { early = advance(); }
long work(void) { int size; block = 4000; MPI_Init(0, 0); MPI_Comm_size(0, &size); return size + early + solve() + get(); }
END
    for mode in RTLD_NOW RTLD_LAZY; do
        opens_plugin $mode -lsolver
        all_give 4321
    done
}

case_a_plugin_may_call_the_kernel() {
    echo 'long work(void) { return 43 + solve(); }' | library plugin
    opens_plugin RTLD_NOW -rdynamic
    all_give 42
}

case_embedded_Python_imports_its_modules() {
    need_own_malloc
    need_python numpy
    flags=$("$python" -c 'from sysconfig import get_config_var as v
print("-I%s -L%s -Wl,-rpath,%s -lpython%s" % (v("INCLUDEPY"), v("LIBDIR"), v("LIBDIR"), v("LDVERSION")))')
    echo '#include <Python.h>' | $cc -shared -x c - $flags -o /dev/null 2>/dev/null || skip_case 'no Python has headers'
    code $flags <<'END'
#include <Python.h>
long compute(void)
{
    Py_Initialize();
    PyObject *names = PyDict_New();
    if (!PyRun_String("import math, numpy\nn = math.isqrt(1600) + int(numpy.ones(2).sum())", Py_file_input, names, names))
        return PyErr_Print(), -1;
    return PyLong_AsLong(PyDict_GetItemString(names, "n"));
}
END
    all_give 42
}

# ---- The other direction ----

case_the_kernel_captures_no_call_of_Trireme() {
    code -ldl <<'END'
#include <dlfcn.h>
#define OWN(name) int name(void) { return -1; }
OWN(read) OWN(write) OWN(open) OWN(close) OWN(rename) OWN(poll) OWN(deflate) OWN(fsync)
long compute(void) { return dlopen(0, RTLD_NOW) ? 41 - write() : 0; }
END
    kernel_gives 42
}

case_the_kernel_captures_no_call_of_a_module_or_of_its_plugin() {
    library codec -ldl <<END
#include <dlfcn.h>
int decode(void) { return 1; }
int filter(void) { return ((int (*)(void))dlsym(dlopen("$PWD/libfilter.so", RTLD_LAZY), "apply"))(); }
END
    echo 'int level(void) { return 20; } int apply(void) { return level() * decode() * (getpid() > 0); }' | library filter -lcodec
    library module -I"$srcdir/jobs" -lcodec <<'END'
#include <stdio.h>
#include <trireme_format.h>
int scale = 300;
extern int option __attribute__((weak));
static const char *refuse(void **file, const char *path, trm_contents *contents)
{
    static char text[40];
    return sprintf(text, "the module has %d", decode() + filter() + scale + !!&option + (getpid() < 0)), text;
}
TRM_FILE_FORMAT(.open = refuse, .choose = (void *)refuse, .read = (void *)refuse, .close = (void *)refuse);
END
    echo 'int scale, option; int decode(void) { return 0; } int level(void) { return 0; }' | library solver
    code -Wl,--no-as-needed -lsolver -ldl <<'END'
#include <dlfcn.h>
int getpid(void) { return -1; }
long compute(void) { return !dlopen(0, RTLD_NOW); }
END
    cp in in.own
    exits 3 trireme test --file-format .own=./libmodule.so ./k.so in.own
    says 'the module has 321'
    exits 3 trireme run --file-format .own=./libmodule.so ./k.so in.own -o out
    says 'the module has 321'
}

# The supervisor loads this module before the kernel, and its calls are bound only when they are made.
case_the_kernel_captures_no_call_of_a_module_that_was_loaded_before_it() {
    need_python netCDF4
    [ -e "$builddir/formats/.libs/netcdf.so" ] || skip_case 'built without NetCDF'
    "$python" -c 'import netCDF4
with netCDF4.Dataset("in.nc", "w", format="NETCDF3_CLASSIC") as file:
    file.createDimension("x", 1)
    file.createVariable("v", "i4", "x")[:] = 7'
    code -ldl <<'END'
#include <dlfcn.h>
int nc_open(void) { return -1; }
int nc_inq_varname(void) { return -1; }
long compute(void) { return dlopen(0, RTLD_NOW) ? 42 : 0; }
END
    prints 'is\t42\n' trireme run ./k.so in.nc -o -
}

# ---- Allocators, profilers and sanitizers ----

# Its blocks have a mark, so that a block of the other allocator ends the process.
allocator() {
    library marked <<'END'
#include <stdlib.h>
#include <string.h>
#define MARK 0x6d61726b6564
void *__libc_memalign(size_t, size_t), __libc_free(void *);
void *memalign(size_t align, size_t bytes)
{
    size_t skip = align < 32 ? 32 : align;
    char *block = __libc_memalign(skip, skip + bytes);
    size_t *own = (size_t *)(block + skip);
    return own[-1] = MARK, own[-2] = bytes, own[-3] = skip, own;
}
void *aligned_alloc(size_t align, size_t bytes) { return memalign(align, bytes); }
int posix_memalign(void **out, size_t align, size_t bytes) { return *out = memalign(align, bytes), 0; }
void *malloc(size_t bytes) { return memalign(1, bytes); }
void *calloc(size_t count, size_t bytes) { return memset(memalign(1, count * bytes), 0, count * bytes); }
size_t malloc_usable_size(size_t *own) { return own ? own[-2] : 0; }
void free(void *block)
{
    size_t *own = block;
    if (own && own[-1] != MARK)
        abort();
    if (own)
        __libc_free((char *)own - own[-3]);
}
void *realloc(void *old, size_t bytes)
{
    size_t had = malloc_usable_size(old);
    void *block = memcpy(malloc(bytes), old, had < bytes ? had : bytes);
    return free(old), block;
}
END
}

allocates() {
    code -fno-builtin "$@" <<'END'
#include <stdlib.h>
#include <string.h>
int step = 42;
long compute(void) { return free(strdup("libc's")), free(reallocarray(aligned_alloc(64, 64), 1, 999)), step; }
END
}

case_a_preloaded_allocator_serves_a_kernel_with_a_clash() {
    need_own_malloc
    allocator
    allocates
    export LD_PRELOAD="$PWD/libmarked.so"
    all_give 42
}

case_a_linked_allocator_is_not_used_and_gets_advice() {
    allocator
    allocates -lmarked
    prints 'is\t42\n' trireme test ./k.so in
    advises_once free
    prints 'is\t42\n' trireme run --strict --ranks 2 ./k.so in -o -
    advises_once free
}

case_an_own_operator_new_is_used_unless_the_command_has_the_library_already() {
    need_own_malloc
    need c++
    cat >code.cpp <<'END'
#include <cstdlib>
#include <string>
static volatile long uses;
void *operator new(size_t bytes) { return uses = 1, (char *)malloc(bytes + 16) + 16; }
void operator delete(void *block) noexcept { free((char *)block - 16); }
void operator delete(void *block, size_t) noexcept { operator delete(block); }
extern "C" long compute()
{
    std::string text;
    text.reserve(100); // the library allocates, and this file deletes
    return uses > 0;
}
END
    c++ -std=c++17 -O2 -fPIC -c code.cpp # in later standards, the library's string is inlined
    link_both code.o -lstdc++
    all_give 1
    prints 'is\t0\n' env LD_PRELOAD=libstdc++.so.6 trireme test ./k.so in
    advises_once '_Z.*'
}

case_a_preloaded_profiler_comes_after_the_kernel_and_before_its_libraries() {
    need_own_malloc
    echo 'int solve(void) { return 1; } int check(void) { return 10; }' | library profiler
    echo 'int solve(void) { return 2; } int check(void) { return 20; }' | library solver
    echo 'int check(void) { return 30; } long compute(void) { return check() + solve(); }' | code -lsolver
    export LD_PRELOAD="$PWD/libprofiler.so"
    all_give 31
}

case_a_sanitizer_still_checks_a_kernel_with_a_clash() {
    need_own_malloc
    need gcc
    cc=gcc
    echo 'int accept(double change) { return change; }' | library solver
    code -g -fno-builtin -fsanitize=address,undefined -lsolver <<'END'
#include <stdlib.h>
#include <string.h>
int accept(double), step = 40;
long compute(void)
{
    char *block = malloc(4);
    memset(block, 0, getenv("OVERFLOW") ? 5 : 4);
    return free(block), step + accept(2);
}
END
    export ASAN_OPTIONS=exitcode=9:detect_leaks=0 UBSAN_OPTIONS=
    prints 'is\t42\n' trireme test ./k.so in
    never_says 'already uses'
    exits 9 env OVERFLOW=1 trireme test ./k.so in
    says heap-buffer-overflow
}

# ---- Variables that libc uses too ----

case_the_kernel_and_getopt_have_one_optind() {
    for first in 1 2; do
        code -DFIRST=$first <<'END'
int optind = FIRST;
long compute(void) { return optind = 1, getopt(3, (char *[]){"", "-a", "b", 0}, "a:"), optind; }
END
        [ $first = 2 ] || all_give 3
    done
    prints 'is\t3\n' trireme run --strict ./k.so in -o -
    advises_once optind
}

case_a_plugin_and_MPI_have_one_common_block() {
    mpi=$(ldd "$builddir/trireme" | awk '/libmpi.so.40/ { print $3 }')
    [ -n "$mpi" ] || skip_case 'it is built with the other MPI'
    library plugin -Wl,--no-as-needed "$mpi" -ldl <<'END'
#include <dlfcn.h>
int mpi_fortran_in_place_;
long work(void) { return &mpi_fortran_in_place_ == dlsym(dlopen("libmpi.so.40", RTLD_NOW), "mpi_fortran_in_place_"); }
END
    opens_plugin RTLD_NOW
    kernel_gives 1
}

case_an_own_zlib_is_used_or_refused() {
    need_own_malloc
    zlib=$(ldd "$builddir/trireme" | awk '/libz.so.1/ { print $3 }')
    [ -n "$zlib" ] || skip_case 'it does not link zlib'
    mkdir lib
    cp "$zlib" lib/libz.so.1
    echo 'char *zlibVersion(void); long compute(void) { return *zlibVersion() - 48; }' | code lib/libz.so.1 "-Wl,-rpath,$PWD/lib"
    kernel_gives 1
    version=$(readlink -f "$zlib" | sed 's/.*libz.so.1//')
    LC_ALL=C sed "s/1$version\x00/7$version\x00/g" "$zlib" >lib/libz.so.1
    ! cmp -s "$zlib" lib/libz.so.1 || skip_case 'zlib does not name its version'
    exits 3 trireme run ./k.so in -o refused
    says "links '.*/lib/libz.so.1', but would get .*LD_PRELOAD"
    (LD_PRELOAD=$PWD/lib/libz.so.1 && export LD_PRELOAD && kernel_gives 7)
}

case_a_library_that_must_be_preloaded_says_so() {
    echo '__attribute__((tls_model("initial-exec"))) __thread char heap[1 << 20]; long compute(void) { return *heap; }' | code
    exits 3 trireme run ./k.so in -o out
    says 'static TLS.*LD_PRELOAD'
}

case_an_environ_without_extern_is_still_that_of_libc() {
    echo 'char **environ; long compute(void) { return environ != 0; }' | code
    prints 'is\t1\n' trireme test ./k.so in
    advises_once environ
}

run_cases
