firn_test(sites_test
  SOURCES sites_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(site_set_test
  SOURCES delta_test.cpp site_set_test.cpp
  PRIVATE_OF replication)
