firn_test(changelog_test
  SOURCES consumers_test.cpp dispatcher_test.cpp follower_test.cpp history.cpp history.h log_test.cpp registry_test.cpp
  SUPPORT gateway_fakes metadata_test_support
  PRIVATE_OF changelog metadata)
