# The rules of PutBucketReplication.
firn_library(push_rules
  SOURCES
    rules.cpp
  HEADERS
    include/firn/push/rules.h
  DEPS base metadata_client
  PCH_FROM base)
