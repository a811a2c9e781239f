# TLS and real catalogs are tested in tests/tables/test_remote_catalogs.py.
firn_test(outbound_test SOURCES outbound_test.cpp session_cache_test.cpp PRIVATE_OF outbound)
