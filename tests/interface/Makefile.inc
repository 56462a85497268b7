# tests/interface/: what kernels, programs and scripts written for a release rely on.
# releases/ has frozen copies of the last release's headers, and a list of what it offered.
interface_scripts = tests/interface/released.sh tests/interface/languages.sh
dist_check_SCRIPTS += $(interface_scripts)
all_tests += $(interface_scripts)
EXTRA_DIST += tests/interface/compile.sh tests/interface/surface.py tests/interface/releases
EXTRA_DIST += tests/interface/public_layout.c tests/interface/interface2_job.c
EXTRA_DIST += tests/interface/program.cpp tests/interface/unit_test.cpp tests/interface/own_format.cpp
