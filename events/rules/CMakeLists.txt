# Notification configurations and their filters.
firn_library(event_rules
  SOURCES
    rules.cpp
  HEADERS
    include/firn/events/rules.h
  DEPS base metadata_client)
