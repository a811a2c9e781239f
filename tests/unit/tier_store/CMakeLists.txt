# Real remote stores are tested in tests/lifecycle/test_tier_admin.py and test_tier_reads.py.
firn_test(tier_store_test SOURCES format_test.cpp PRIVATE_OF tier_store)
