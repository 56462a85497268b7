# shellcheck shell=sh disable=SC2034,SC2086
# The search behind TRM_LIBRARY (trm_library.m4). configure sources this file.
#
# A prefix such as conda's also holds an MPI and a zlib, which -I, -L or a run path would put before the build's own.
# So the compiler sees only symbolic links to the wanted files, in build-links/NAME. At run time:
#
#   - libtrireme finds a library by a link in build-links/run, which is installed. The loader would look beside the
#     link for that library's dependencies, so this suits only libraries that have none.
#   - A module has the library's directory as its run path. The loader keeps what libtrireme has loaded before.

# trm_begin NAME: resets the settings.
trm_begin() {
    trm_name=$1
    trm_libraries=   # as for -l; the first is looked for
    trm_header=      # below the include directory
    trm_headers=     # a pattern for the library's other headers
    trm_packages=    # for pkg-config, the best first
    trm_stems=       # X of the variables X_ROOT, X_DIR, X_HOME and EBROOTX
    trm_tools=       # programs that print the library's flags ...
    trm_tool_args=   # ... if given these
    trm_test_cflags= # what else the test program needs
    trm_user=core    # or module, or c++-module, which needs the prefix's libstdc++ and so sees the whole prefix
}

trm_multiarch=$($CC -print-multiarch 2>/dev/null)

trm_is_system_dir() {
    case ${1#/usr} in /include | /lib | /lib64 | "/lib/$trm_multiarch") return 0 ;; esac
    return 1
}

# trm_values OPTION FLAG...: prints what follows OPTION in each flag that begins with it.
trm_values() (
    option=$1
    shift
    for flag; do
        case $flag in "$option"?*) echo "${flag#"$option"}" ;; esac
    done
)

# trm_dir_with FILES DIRECTORY...: prints the first directory that holds one of FILES.
trm_dir_with() (
    files=$1
    shift
    for dir; do
        for file in $files; do
            if [ -e "$dir/$file" ]; then cd "$dir" && pwd && exit; fi
        done
    done
    exit 1
)

# Naming the system's directories would move them before those of the site's MPI.
trm_without_system_dirs() (
    for flag; do
        case $flag in -[IL]*) trm_is_system_dir "${flag#-?}" && continue ;; esac
        printf '%s ' "$flag"
    done
)

trm_own_libs() { printf -- '-l%s ' $trm_libraries; }

# Prints the directory from which $trm_libs takes the library.
trm_locate() (
    first=${trm_libraries%% *}
    case " $trm_libs " in *" -l$first "*) ;; *) exit 1 ;; esac
    dirs="$(trm_values -L $trm_libs $LDFLAGS) $(echo "$LIBRARY_PATH" | tr : ' ')"
    compilers=$(realpath "$(dirname "$($CC -print-file-name=lib$first.so)")")
    trm_dir_with "lib$first.so lib$first.a" $dirs "$compilers"
)

# Links the library's headers into build-links, and prints the flags that replace $trm_cflags.
trm_link_headers() (
    dirs=$(trm_values -I $trm_cflags)
    if dir=$(trm_dir_with $trm_header $dirs); then
        find "$dir/" -mindepth 1 -maxdepth 1 \( -name $trm_header -o -name "$trm_headers" \) \
            -exec ln -s -t build-links/$trm_name {} +
        printf '%s' "-I$PWD/build-links/$trm_name"
    fi
    echo " $trm_cflags" | sed 's/ -I/ -idirafter /g'
)

# The same for its shared objects and $trm_libs.
trm_link_objects() (
    for library in $trm_libraries; do ln -s "$trm_libdir/lib$library.so" build-links/$trm_name; done
    echo "-L$PWD/build-links/$trm_name $(trm_own_libs)"
)

trm_link_for_loader() (
    mkdir -p build-links/run
    for library in $trm_libraries; do
        soname=$($OBJDUMP -p "$trm_libdir/lib$library.so" | sed -n 's/^ *SONAME *//p')
        ln -s "$trm_libdir/${soname:-lib$library.so}" build-links/run
    done
)

# Prints the linker's flags for a module's run path.
trm_run_path() {
    { echo "$trm_libdir" && trm_values -L $trm_libs; } | awk '/^\// && !seen[$0]++ { printf " -Wl,-rpath,%s", $0 }'
}

trm_flags_work() (
    CPPFLAGS="$trm_cflags $CPPFLAGS $trm_test_cflags" LIBS="$trm_libs $LIBS"
    LDFLAGS="$LDFLAGS -Wl,--allow-shlib-undefined" # as for a shared object
    trm_program_links
)

# trm_try ORIGIN CFLAGS LIBS: tries one candidate, and sets the results of trm_find.
trm_try() {
    trm_cflags=$(trm_without_system_dirs $2) trm_libs=$(trm_without_system_dirs $3)
    trm_libdir=$(trm_locate)
    trm_object=$trm_libdir/lib${trm_libraries%% *}.so
    if [ ! -e "$trm_object" ]; then
        trm_kind=other # static, or under another name
    elif trm_is_system_dir "$(dirname "$(realpath "$trm_object")")"; then
        trm_kind=system
    else
        trm_kind=site
    fi

    trm_rpath=
    if [ $trm_user != core ] && [ $trm_kind != system ]; then trm_rpath=$(trm_run_path); fi

    rm -rf build-links/$trm_name
    if [ $trm_user = c++-module ]; then
        trm_cflags=$(echo " $trm_cflags" | sed 's/ -I/ -isystem /g') # warnings in its headers are not ours
    elif [ $trm_kind = site ]; then
        mkdir -p build-links/$trm_name
        trm_cflags=$(trm_link_headers)
        [ $trm_keeps_libs = yes ] || trm_libs=$(trm_link_objects)
    fi
    trm_libs=$trm_libs$trm_rpath

    trm_flags_work || return 1
    if [ $trm_user = core ] && [ $trm_kind = site ]; then trm_link_for_loader; fi
    trm_result="${trm_libdir:-yes} ($1)"
}

# trm_try_packages ORIGIN [VARIABLE=VALUE...]: the variables are for pkg-config.
trm_try_packages() {
    trm_origin=$1
    shift
    for trm_package in $trm_packages; do
        trm_libs=$(env "$@" ${PKG_CONFIG:-false} --libs $trm_package) || continue
        trm_try "$trm_origin" "$(env "$@" $PKG_CONFIG --cflags $trm_package)" "$trm_libs" && return
    done
    return 1
}

# trm_try_prefix ORIGIN PREFIX: the files must be there, or the compiler would take the system's without a word.
trm_try_prefix() {
    case $2 in \~/*) set -- "$1" "$HOME/${2#??}" ;; esac # the shell leaves --with-NAME=~/DIR alone
    trm_prefix=$(cd "$2" && pwd) || return 1
    case $trm_prefix in *' '*) echo "libtool cannot use a path with a space: $trm_prefix" >&2 && return 1 ;; esac
    trm_libdirs="$trm_prefix/lib64 $trm_prefix/lib $trm_prefix/lib/$trm_multiarch"
    if trm_libdir=$(trm_dir_with lib${trm_libraries%% *}.so $trm_libdirs) &&
        trm_includedir=$(trm_dir_with $trm_header $trm_prefix/include $trm_prefix/include/${trm_libraries%% *}); then
        trm_try "$1" -I$trm_includedir "-L$trm_libdir $(trm_own_libs)" && return
    else
        echo "$trm_prefix lacks include/$trm_header or lib/lib${trm_libraries%% *}.so" >&2
    fi
    trm_try_packages "$1" PKG_CONFIG_PATH= PKG_CONFIG_LIBDIR="$(printf '%s/pkgconfig:' $trm_libdirs)"
}

trm_try_variables() {
    for trm_stem in $trm_stems; do
        for trm_variable in ${trm_stem}_ROOT ${trm_stem}_DIR ${trm_stem}_HOME EBROOT$trm_stem; do
            trm_value=$(printenv $trm_variable)
            [ -n "$trm_value" ] || continue
            trm_try_prefix $trm_variable "$trm_value" && return
            trm_ignored="$trm_ignored $trm_variable=$trm_value"
        done
    done
    return 1
}

trm_try_tools() {
    for trm_tool in $trm_tools; do
        trm_path=$(command -v $trm_tool) || continue
        trm_try_prefix $trm_tool "${trm_path%/*}/.." && return
        trm_words=$($trm_tool $trm_tool_args | tr ' ' '\n')
        trm_try $trm_tool "$(echo "$trm_words" | grep ^-I)" "$(echo "$trm_words" | grep ^-L) $(trm_own_libs)" && return
    done
    return 1
}

# trm_try_flags CFLAGS LIBS: the user's. If one is empty, pkg-config may supply it.
trm_try_flags() {
    for trm_flag in $2; do
        case $trm_flag in -L*) continue ;; esac
        case " $(trm_own_libs)" in *" $trm_flag "*) ;; *) trm_keeps_libs=yes ;; esac
    done
    for trm_package in $trm_packages; do
        set -- "${1:-$($PKG_CONFIG --cflags $trm_package)}" "${2:-$($PKG_CONFIG --libs $trm_package)}"
    done
    trm_try 'the given flags' "$1" "${2:-$(trm_own_libs)}"
}

# trm_find WITH CFLAGS LIBS: WITH is no, yes, check or a prefix. Succeeds if the library was found, and sets:
#   trm_cflags, trm_libs, trm_libdir   empty after a failure
#   trm_result                         for the summary
#   trm_asked                          where the user asked for the library; empty if it may be missing
#   trm_ignored                        the variables that name a prefix without it
trm_find() {
    trm_asked='' trm_ignored='' trm_result=no trm_keeps_libs=no
    case $1:$2$3 in
    no:*) trm_result="no (--without-$trm_name)" ;;
    yes: | check: | :)
        [ "$1" != yes ] || trm_asked='in the usual places'
        trm_try_variables && return
        trm_try_packages pkg-config && return
        trm_try "the compiler's paths" '' "$(trm_own_libs)" && return
        trm_try_tools && return
        ;;
    yes:* | check:* | :*)
        trm_asked="with the flags '$2 $3'"
        trm_try_flags "$2" "$3" && return
        ;;
    *)
        trm_asked="in $1"
        trm_try_prefix --with-$trm_name "$1" && return
        ;;
    esac
    trm_cflags='' trm_libs='' trm_libdir=''
    return 1
}
