# Enforces lifecycle rules.
firn_library(lifecycle
  SOURCES
    engine.cpp
  HEADERS
    include/firn/lifecycle/engine.h
    include/firn/lifecycle/table_advisor.h
  DEPS base changelog jobs lifecycle_rules metadata_client objects tier_mover
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
