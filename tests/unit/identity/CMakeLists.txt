firn_test(identity_test
  SOURCES directory_test.cpp invariants_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF identity metadata)
