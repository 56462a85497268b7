# tests/python/: the Python package, with pytest.
cluster_scripts += tests/python/pytest.sh
EXTRA_DIST += tests/python/conftest.py tests/python/test_executor.py tests/python/test_install.py
EXTRA_DIST += tests/python/test_map.py tests/python/test_mapreduce.py tests/python/test_resuming.py
EXTRA_DIST += tests/python/test_interpreters.py
EXTRA_DIST += tests/python/test_link.py tests/python/test_rules.py tests/python/test_settings.py tests/python/test_warm.py
cluster_scripts += tests/cluster/python_hosts.sh
