# Moves and recalls run against real servers in tests/tables/test_tiering.py.
firn_test(iceberg_tiering_test SOURCES tiering_test.cpp PRIVATE_OF iceberg_tiering)
