firn_test(sites_test
  SOURCES sites_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)
