# Commits, releases and purges run against real servers in tests/tables/test_guard.py.
firn_test(iceberg_pins_test SOURCES pins_test.cpp PRIVATE_OF iceberg_pins)
