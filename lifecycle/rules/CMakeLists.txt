# Lifecycle rules and their evaluation.
firn_library(lifecycle_rules
  SOURCES
    evaluation.cpp
    rules.cpp
  HEADERS
    include/firn/lifecycle/evaluation.h
    include/firn/lifecycle/rules.h
  DEPS base metadata_client)
