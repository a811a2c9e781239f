# The IAM policy language. No I/O.
firn_library(policy
  SOURCES
    built_in.cpp
    condition.cpp
    condition.h
    parse.cpp
    pattern.cpp
    pattern.h
    policy.cpp
    s3_actions.h
    statement.h
  HEADERS
    include/firn/policy/policy.h
  DEPS base
  LINKS Boost::json
  PCH_FROM services)
