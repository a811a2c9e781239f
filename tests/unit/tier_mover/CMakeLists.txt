firn_test(tier_mover_test
  SOURCES tier_rows_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)
