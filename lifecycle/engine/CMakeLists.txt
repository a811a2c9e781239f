# Enforces lifecycle rules.
firn_library(lifecycle
  SOURCES
    engine.cpp
    expiry_job.cpp
    forecast.cpp
    forecast.h
    index_job.cpp
    key_plan.cpp
    key_plan.h
    pace.h
    services.cpp
    services.h
    table_watch.cpp
    table_watch.h
    transition_job.cpp
  HEADERS
    include/firn/lifecycle/engine.h
    include/firn/lifecycle/table_advisor.h
  DEPS base changelog jobs lifecycle_rules metadata_client objects tier_mover
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
