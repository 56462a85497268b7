#!/bin/sh
# This test is among the longest, and make starts scripts in their order but programs last.
# shellcheck source=tests/support/ports.sh
. "${srcdir:-.}/tests/support/ports.sh"
exec "${builddir:-.}/tests/cluster/chaos"
