firn_test(lifecycle_test
  SOURCES evaluation_test.cpp expiry_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF lifecycle metadata)
