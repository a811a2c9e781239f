# Notification configurations and event targets, as they are validated and stored.
firn_library(event_rules
  SOURCES
    configuration.cpp
    rules.cpp
    target.cpp
  HEADERS
    include/firn/events/configuration.h
    include/firn/events/rules.h
    include/firn/events/target.h
  DEPS base metadata_client
  LINKS Boost::json  # Only to match the precompiled headers.
  PCH_FROM services)
