AC_PREREQ([2.69])
AC_INIT([trireme], [0.7.0], [], [trireme])
AC_CONFIG_SRCDIR([jobs/trireme.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects silent-rules tar-pax dist-xz no-dist-gzip -Wall])
AM_SILENT_RULES([yes])
AM_MAINTAINER_MODE([enable])
AC_USE_SYSTEM_EXTENSIONS
AC_PROG_CC
AC_COMPILE_IFELSE([AC_LANG_SOURCE([[#if __GNUC__ < 16 && __clang_major__ < 22
#error too old
#endif]])], [], [
  AC_MSG_ERROR([$CC is older than GCC 16 and Clang 22: load a newer compiler's module, or name one with CC= (for mpicc, with OMPI_CC or MPICH_CC in the environment)])])
AC_PROG_CXX dnl optional: only the module for Parquet needs it

AM_PROG_AR
LT_INIT([disable-static dlopen])
PKG_PROG_PKG_CONFIG([0.29])
PKG_INSTALLDIR
AC_SYS_LARGEFILE
AM_CONDITIONAL([CROSS_COMPILING], [test "x$cross_compiling" = xyes])
AC_CONFIG_FILES([Makefile])
AS_CASE([$prefix], [*' '*], [
  AC_MSG_ERROR([libtool cannot install into a path that contains a space: install to another prefix and then move the tree])])

# What the project stands on.
PKG_CHECK_MODULES([HWLOC], [hwloc >= 2.0])
PKG_CHECK_MODULES([ZLIB], [zlib])
dnl A compiler that is MPI's own (CC=mpicc, Cray's cc) knows where it is.
AC_CHECK_FUNC([MPI_Init], [MPI_CFLAGS= MPI_LIBS=], [
  PKG_CHECK_MODULES([MPI], [ompi-c], [], [
    PKG_CHECK_MODULES([MPI], [mpich], [], [
      AC_MSG_ERROR([no MPI found: install libopenmpi-dev, or configure with CC=mpicc])])])])
AC_SEARCH_LIBS([dlopen], [dl], [], [AC_MSG_ERROR([dlopen is missing])])
AC_SEARCH_LIBS([pthread_create], [pthread], [], [AC_MSG_ERROR([POSIX threads are missing])])
AC_SEARCH_LIBS([log], [m])

TRM_LIBRARY([libzstd], [zstd 1.4 or later], [read and write zstd],
  [trm_libraries=zstd trm_header=zstd.h trm_headers='zstd_*.h' trm_packages=libzstd trm_stems='LIBZSTD ZSTD'],
  [@%:@include <zstd.h>], [_Static_assert(ZSTD_VERSION_NUMBER >= 10400, "too old"); return !ZSTD_versionNumber();],
  [required])

# runtime/base/jansson_loader.c loads it, so only tests link it.
TRM_LIBRARY([jansson], [Jansson 2.11 or later], [read JSON],
  [trm_libraries=jansson trm_header=jansson.h trm_headers=jansson_config.h trm_packages=jansson trm_stems=JANSSON],
  [@%:@include <jansson.h>], [_Static_assert(JANSSON_VERSION_HEX >= 0x020b00, "too old"); return !json_array();],
  [required])

# Optional: codecs. Without its library, a file in xz or bzip2 is refused.
TRM_LIBRARY([libdeflate], [libdeflate], [compress faster],
  [trm_libraries=deflate trm_header=libdeflate.h trm_packages=libdeflate trm_stems=LIBDEFLATE],
  [@%:@include <libdeflate.h>], [return !libdeflate_alloc_decompressor();])

# Before 2.32 its code for aarch64 can call a good file corrupt (intel/isa-l issue 316).
AS_CASE([$host_cpu], [aarch64*|arm64*], [libisal_minor=32], [libisal_minor=30])
TRM_LIBRARY([libisal], [ISA-L 2.$libisal_minor or later], [read gzip faster],
  [trm_libraries=isal trm_header=isa-l.h trm_headers=isa-l trm_packages=libisal trm_stems='LIBISAL ISAL ISA_L ISAMINL'],
  [@%:@include <isa-l.h>],
  [_Static_assert(ISAL_VERSION >= ISAL_MAKE_VERSION(2, $libisal_minor, 0), "too old"); isal_inflate_init(0);])

TRM_LIBRARY([liblzma], [liblzma 5.2 or later], [read xz],
  [trm_libraries=lzma trm_header=lzma.h trm_headers=lzma trm_packages=liblzma trm_stems='LIBLZMA XZ'],
  [@%:@include <lzma.h>], [_Static_assert(LZMA_VERSION >= 50020000, "too old"); return !lzma_version_number();])

TRM_LIBRARY([libbz2], [libbz2], [read bzip2],
  [trm_libraries=bz2 trm_header=bzlib.h trm_packages=bzip2 trm_stems='LIBBZ2 BZIP2'],
  [@%:@include <bzlib.h>], [return BZ2_bzDecompress(0);])

# Optional: Hyperscan, or its fork Vectorscan. grep loads it when an input is large enough, so nothing links it.
TRM_LIBRARY([libhs], [Hyperscan or Vectorscan 5.4 or later], [grep with Hyperscan],
  [trm_libraries=hs trm_header=hs.h trm_headers='hs_*.h' trm_packages=libhs trm_stems='HYPERSCAN VECTORSCAN' trm_user=module],
  [@%:@include <hs.h>], [_Static_assert(HS_MAJOR == 5 && HS_MINOR >= 4, "another version"); return !hs_version();])
AC_ARG_VAR([LIBHS_DIR], [the directory from which grep loads libhs, if not where it was found])
AS_IF([test $have_libhs = 1], [LIBHS_CFLAGS="$LIBHS_CFLAGS -DLIBHS_DIR=\\\"${LIBHS_DIR:-$libdir_libhs}\\\""])

# Optional: modules that read file formats. Only they are linked with these libraries.
TRM_LIBRARY([hdf5], [HDF5 1.10.3 or later], [read HDF5 and NetCDF-4],
  [trm_libraries=hdf5 trm_header=hdf5.h trm_headers='H5*.h' trm_packages='hdf5-serial hdf5' trm_stems=HDF5 trm_user=module
   trm_tools='h5cc h5pcc' trm_tool_args=-show trm_test_cflags=$MPI_CFLAGS],
  [@%:@include <hdf5.h>], [_Static_assert(H5_VERSION_GE(1, 10, 3), "too old"); return H5open();])

TRM_LIBRARY([netcdf], [NetCDF 4.6 or later], [read classic NetCDF],
  [trm_libraries=netcdf trm_header=netcdf.h trm_headers='netcdf_*.h' trm_packages=netcdf trm_stems='NETCDF NETCDF_C' trm_user=module
   trm_tools=nc-config trm_tool_args='--cflags --libs'],
  [@%:@include <netcdf.h>
   @%:@include <netcdf_meta.h>],
  [_Static_assert(NC_VERSION_MAJOR * 100 + NC_VERSION_MINOR >= 406, "too old"); return !nc_inq_libvers();])

AC_LANG_PUSH([C++])
cxx_standard=-std=c++23
TRM_LIBRARY([parquet], [libparquet 25 or later with a C++23 compiler], [read Parquet],
  [trm_libraries='parquet arrow' trm_header=parquet/types.h trm_packages=parquet trm_stems='PARQUET ARROW' trm_user=c++-module
   trm_test_cflags=$cxx_standard],
  [@%:@include <parquet/parquet_version.h>
   @%:@include <parquet/types.h>],
  [static_assert(PARQUET_VERSION_MAJOR >= 25, "too old");
   return parquet::TypeToString(parquet::Type::INT32).empty();])
AS_IF([test $have_parquet = 1], [PARQUET_CFLAGS="$PARQUET_CFLAGS $cxx_standard"])
AC_LANG_POP([C++])

# Optional: headers alone, for what the launcher of Open MPI 5 tells its ranks of each other's deaths.
PKG_CHECK_MODULES([PMIX], [pmix >= 4], [AC_DEFINE([HAVE_PMIX], [1], [headers of PMIx are there])], [PMIX_CFLAGS=])

# Tests only.
PKG_CHECK_MODULES([CMOCKA], [cmocka], [have_cmocka=yes], [have_cmocka=no])
AM_CONDITIONAL([HAVE_CMOCKA], [test $have_cmocka = yes])
# MPICH beside Open MPI: a job is run with each of them.
PKG_CHECK_MODULES([MPICH], [mpich], [have_mpich=yes], [have_mpich=no])
AM_CONDITIONAL([HAVE_MPICH], [test $have_mpich = yes && test "x$MPI_LIBS" != "x$MPICH_LIBS"])

# Ways to build.
dnl No vectors of two numbers: gcc makes one of each key's two halves, and moving them between the
dnl units costs more than it saves in the loops that a pair passes.
TRM_CFLAGS="-std=gnu23 -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith -Wundef -Wvla -Wno-unused-parameter -fvisibility=hidden -fno-strict-aliasing -fno-tree-slp-vectorize"
TRM_PLAIN_FLAGS="-Wall -Wextra -Wno-unused-parameter -fvisibility=hidden" # for C and C++, never instrumented
TRM_LDFLAGS=""
dnl GCC's {0} clears only a union's first member and no padding, but records are compared and summed by their bytes.
dnl Clang clears all of it, and lacks the option. Debian 12's Valgrind cannot read Clang's DWARF 5.
AC_COMPILE_IFELSE([AC_LANG_SOURCE([[#ifdef __clang__
#error clang
#endif]])], [TRM_CFLAGS="$TRM_CFLAGS -fzero-init-padding-bits=all"], [CFLAGS="$CFLAGS -fdebug-default-version=4"])
AC_ARG_ENABLE([werror], [AS_HELP_STRING([--enable-werror], [warnings are errors (CI)])])
dnl Skylake and Cascade Lake decode a loop again and again if a jump touches a 32-byte boundary (Intel's JCC erratum).
plain_cflags=$CFLAGS
for flag in -mbranches-within-32B-boundaries -Wa,-mbranches-within-32B-boundaries; do
  CFLAGS="$plain_cflags -Werror $flag"
  AC_COMPILE_IFELSE([AC_LANG_SOURCE([int nothing;])], [JUMP_CFLAGS=$flag])
done
CFLAGS=$plain_cflags
AS_IF([test "x$enable_asan" = xyes], [JUMP_CFLAGS=]) # it only slows that build
AC_SUBST([JUMP_CFLAGS])
AS_IF([test "x$enable_werror" = xyes], [TRM_CFLAGS="$TRM_CFLAGS -Werror" TRM_PLAIN_FLAGS="$TRM_PLAIN_FLAGS -Werror"])
sanitizers=none
m4_define([TRM_SANITIZER], [
  AC_ARG_ENABLE([$1], [AS_HELP_STRING([--enable-$1], [build with -fsanitize=$2])])
  AS_IF([test "x$enable_$1" = xyes], [
    TRM_CFLAGS="$TRM_CFLAGS -fsanitize=$2 -fno-omit-frame-pointer -fno-sanitize-recover=all"
    TRM_LDFLAGS="$TRM_LDFLAGS -fsanitize=$2"
    AS_IF([test $sanitizers = none], [sanitizers=$2], [sanitizers="$sanitizers $2"])
    AC_DEFINE([TRM_SANITIZED], [1], [built with a sanitizer: no limits on address space])])])
TRM_SANITIZER([asan], [address])
TRM_SANITIZER([ubsan], [undefined])
TRM_SANITIZER([tsan], [thread])
AC_ARG_ENABLE([coverage], [AS_HELP_STRING([--enable-coverage], [build with gcov's counters])])
AS_IF([test "x$enable_coverage" = xyes], [
  TRM_CFLAGS="$TRM_CFLAGS --coverage -O0"
  TRM_LDFLAGS="$TRM_LDFLAGS --coverage"])
AC_ARG_ENABLE([fuzz], [AS_HELP_STRING([--enable-fuzz], [build the fuzz targets (needs clang)])])
AM_CONDITIONAL([FUZZ], [test "x$enable_fuzz" = xyes])
AS_IF([test "x$enable_fuzz" = xyes], [TRM_CFLAGS="$TRM_CFLAGS -fsanitize=fuzzer-no-link"])
AC_SUBST([TRM_CFLAGS])
AC_SUBST([TRM_PLAIN_FLAGS])
AC_SUBST([TRM_LDFLAGS])

# The Python package goes where the interpreter looks below the prefix, or else to a directory for any version.
AC_ARG_VAR([PYTHON], [the interpreter for which the Python package is installed])
AC_PATH_PROG([PYTHON], [python3], [:])
AS_IF([! $PYTHON -c 'import sys; sys.exit(sys.version_info < (3, 9))'], [PYTHON=:])
AS_IF([test "x$prefix" = xNONE], [python_prefix=$ac_default_prefix], [python_prefix=$prefix])
python_site=$($PYTHON -c 'import site; print(*site.getsitepackages(), site.getusersitepackages(), sep="\n")' |
  sed -n "s|^$python_prefix/lib/||p" | head -n 1)
AC_SUBST([pythonsitedir], ["\${prefix}/lib/${python_site:-python3/site-packages}"])
AS_IF([test "$PYTHON" = :], [python_state="none: the package needs Python 3.9 or later, and cloudpickle"],
  [$PYTHON -c 'import cloudpickle' 2>&AS_MESSAGE_LOG_FD], [python_state="$PYTHON, with cloudpickle"],
  [python_state="$PYTHON lacks cloudpickle, which the package needs: $PYTHON -m pip install cloudpickle"])

# The module file names the environment modules of the build.
AC_SUBST([build_modules], [$(echo "$LOADEDMODULES" | tr : '\n' | grep -Ev '^trireme(/|$)' | xargs)])
AC_OUTPUT

cat <<SUMMARY

  trireme $PACKAGE_VERSION
    compiler        $CC $CFLAGS
    MPI             ${MPI_LIBS:-the compiler's own}
    modules         ${build_modules:-none}
    tests           cmocka: $have_cmocka, fuzz: ${enable_fuzz:-no}
    sanitizers      $sanitizers
    coverage        ${enable_coverage:-no}
    prefix          $prefix
    Python          $python_state
    Python package  $prefix/${pythonsitedir#*/}

  libraries$trm_summary

SUMMARY
