# The house itself: the floors, the planted bugs, the installed library.
dist_check_SCRIPTS += tests/house/floors.sh
TESTS += tests/house/floors.sh
dist_check_SCRIPTS += tests/house/mutations.sh
TESTS += tests/house/mutations.sh
dist_check_SCRIPTS += tests/house/help.sh
TESTS += tests/house/help.sh
dist_check_SCRIPTS += tests/house/links.sh
TESTS += tests/house/links.sh
dist_check_SCRIPTS += tests/house/installed.sh
TESTS += tests/house/installed.sh
dist_check_SCRIPTS += tests/house/glibc.sh tests/house/distributions.sh
TESTS += tests/house/glibc.sh tests/house/distributions.sh
