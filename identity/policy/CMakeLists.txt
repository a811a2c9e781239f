# The IAM policy language. No I/O.
firn_library(policy
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/policy/policy.h
  DEPS base 
  LINKS Boost::json
  PCH_FROM services)
