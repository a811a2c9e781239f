# Notification configurations and event targets, as they are validated and stored, and the JSON of an event.
firn_library(event_rules
  SOURCES
    configuration.cpp
    minio_record.cpp
    record.cpp
    rules.cpp
    target.cpp
  HEADERS
    include/firn/events/configuration.h
    include/firn/events/read_events.h
    include/firn/events/record.h
    include/firn/events/rules.h
    include/firn/events/target.h
  DEPS base metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
