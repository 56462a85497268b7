# TRM_LIBRARY(NAME, TITLE, PURPOSE, SETTINGS, PROLOGUE, BODY[, required])
#
# Looks for a library, with which the program of PROLOGUE and BODY must link in the current language.
# SETTINGS are the shell assignments that trm_library.sh describes. With X for NAME in capitals, it provides:
#
#   --with-NAME[=PREFIX], --without-NAME
#   HAVE_X             1 or 0 in config.h, and a conditional for automake
#   X_CFLAGS, X_LIBS   the user's flags before, and the build's afterwards
#   $have_NAME         1 or 0
#   $libdir_NAME       the library's directory, if it is known
#   $trm_summary       one more line
#
# A required library has no HAVE_X, and configure stops without it.
AC_DEFUN([TRM_LIBRARY], [AC_REQUIRE([_TRM_LIBRARY_SETUP])dnl
m4_pushdef([trm_X], m4_toupper([$1]))dnl
AC_ARG_WITH([$1], [AS_HELP_STRING([--with-$1@<:@=PREFIX@:>@], [$3 @<:@]m4_default([$7], [default: if found])[@:>@])], [], [with_$1=check])
AC_ARG_VAR(trm_X[_CFLAGS], [compiler flags for $1, in place of a search])
AC_ARG_VAR(trm_X[_LIBS], [linker flags for $1, in place of a search])
trm_program_links() {
  AC_LINK_IFELSE([AC_LANG_PROGRAM([$5], [$6])], [trm_status=0], [trm_status=1])
  return $trm_status
}
trm_begin $1
$4
m4_ifval([$7], [AS_IF([test "x$with_$1" = xno], [
  AC_MSG_ERROR([$2 is required to $3: leave out --without-$1])])])
AC_MSG_CHECKING([for $2])
have_$1=0
trm_find "$with_$1" "$trm_X[]_CFLAGS" "$trm_X[]_LIBS" 2>&AS_MESSAGE_LOG_FD && have_$1=1
AC_MSG_RESULT([$trm_result])
AS_IF([test -n "$trm_ignored"], [AC_MSG_WARN([ignoring$trm_ignored: no usable $2 is there])])
m4_ifval([$7], [trm_asked=${trm_asked:-in the usual places}])
AS_IF([test $have_$1 = 0 && test -n "$trm_asked"], [
  AC_MSG_ERROR([no usable $2 was found $trm_asked (see config.log): give the prefix of its headers and shared library as --with-$1=PREFIX, or m4_ifval([$7], [install its development package], [use --without-$1])])])
trm_X[]_CFLAGS=$trm_cflags trm_X[]_LIBS=$trm_libs libdir_$1=$trm_libdir
trm_summary="$trm_summary$as_nl$(printf '    %-15s %-26s %s' $1 "$3" "$trm_result")"
m4_ifval([$7], [], [
  AC_DEFINE_UNQUOTED([HAVE_]trm_X, [$have_$1], [$1 is there: 1, or 0])
  AM_CONDITIONAL([HAVE_]trm_X, [test $have_$1 = 1])])
m4_popdef([trm_X])])

AC_DEFUN([_TRM_LIBRARY_SETUP], [AC_REQUIRE([PKG_PROG_PKG_CONFIG])dnl
AC_CHECK_TOOL([OBJDUMP], [objdump], [false])
AC_SUBST([CONFIG_STATUS_DEPENDENCIES], ['$(top_srcdir)/m4/trm_library.sh'])
. "$srcdir/m4/trm_library.sh"
trm_summary=
rm -rf build-links
AC_CONFIG_COMMANDS_PRE([
  AM_CONDITIONAL([HAVE_RUN_LINKS], [test -d build-links/run])
  AS_IF([test -d build-links/run], [AC_SUBST([uninstalled_run_path], [-Wl,-rpath,$PWD/build-links/run])])])])
