firn_test(policy_test
  SOURCES language_test.cpp random_test.cpp reference.cpp reference.h
  DEPS identity policy
  LINKS Boost::json)
