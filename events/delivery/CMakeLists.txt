# Delivers events to webhooks and Kafka.
firn_library(events
  SOURCES
    notifier.cpp
  HEADERS
    include/firn/events/notifier.h
  DEPS base changelog event_rules jobs metadata_client objects outbound
  LINKS RdKafka::rdkafka
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
