#!/bin/sh
# Each version of workers/input/byte_search.h, with every pattern of matches. The one for NEON needs Debian's
# gcc-aarch64-linux-gnu, libc6-dev-arm64-cross and qemu-user.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat >"$work/search.c" <<'END'
#include "workers/input/byte_search.h"
int main(void)
{
    char text[2 * TRM_SEARCH_BYTES];
    for (uint32_t matches = 0; matches < 1u << TRM_SEARCH_BYTES; matches++) {
        char *at = text + matches % 13, byte = (char)(matches % 257);
        for (unsigned i = 0; i < TRM_SEARCH_BYTES; i++)
            at[i] = matches >> i & 1 ? byte : byte ^ 1 << (i + matches) % 8;
        if (trm_search_all(at, byte) != matches)
            return 1;
    }
    return 0;
}
END

# check RUNNER COMPILER…
check() {
    runner=$1
    shift
    "$@" -O2 -I"${srcdir:-.}" "$work/search.c" -o "$work/search"
    "$runner" "$work/search"
    echo "ok: $*"
}
check env cc
check env cc -U__SSE2__ -U__AARCH64EL__
if command -v aarch64-linux-gnu-gcc && command -v qemu-aarch64; then
    check qemu-aarch64 aarch64-linux-gnu-gcc -static
else
    echo 'skipped: NEON needs a cross compiler and qemu-user'
fi
