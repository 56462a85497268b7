#!/bin/sh
# This test is among the longest, and make starts scripts in their order but programs last.
exec "${builddir:-.}/tests/cluster/chaos"
