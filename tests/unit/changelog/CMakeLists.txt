firn_test(changelog_test
  SOURCES follower_test.cpp history.cpp history.h log_test.cpp
  SUPPORT gateway_fakes metadata_test_support
  PRIVATE_OF changelog metadata)
