# The rules of PutBucketReplication.
firn_library(push_rules
  SOURCES
    rules.cpp
  HEADERS
    include/firn/push/rules.h
  DEPS base metadata_client
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
