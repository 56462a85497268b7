# The house itself: the floors, the planted bugs, the installed library.
dist_check_SCRIPTS += tests/house/floors.sh
all_tests += tests/house/floors.sh
dist_check_SCRIPTS += tests/house/mutations.sh
all_tests += tests/house/mutations.sh
dist_check_SCRIPTS += tests/house/help.sh
all_tests += tests/house/help.sh
dist_check_SCRIPTS += tests/house/links.sh
all_tests += tests/house/links.sh
dist_check_SCRIPTS += tests/house/installed.sh
all_tests += tests/house/installed.sh
dist_check_SCRIPTS += tests/house/glibc.sh tests/house/distributions.sh
all_tests += tests/house/glibc.sh tests/house/distributions.sh
dist_check_SCRIPTS += tests/house/lint.sh
all_tests += tests/house/lint.sh
dist_check_SCRIPTS += tests/house/libraries.sh
all_tests += tests/house/libraries.sh
