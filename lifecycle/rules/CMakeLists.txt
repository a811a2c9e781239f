# Lifecycle rules and their evaluation.
firn_library(lifecycle_rules
  SOURCES
    rules.cpp
  HEADERS
    include/firn/lifecycle/rules.h
  DEPS base metadata_client)
