# Delivers events to webhooks and Kafka. See docs/decisions/0052.
firn_library(events
  SOURCES
    forwarder.cpp
    kafka_producer.cpp
    kafka_producer.h
    kafka_sender.cpp
    message.cpp
    message.h
    notifier.cpp
    read_forwarders.cpp
    round.cpp
    round.h
    sender.h
    stream.cpp
    stream.h
    target_checks.cpp
    target_checks.h
    target_metrics.cpp
    target_metrics.h
    targets.cpp
    webhook_sender.cpp
  HEADERS
    include/firn/events/forwarder.h
    include/firn/events/notifier.h
    include/firn/events/read_forwarders.h
    include/firn/events/targets.h
  DEPS base changelog event_rules jobs metadata_client objects outbound tls
  LINKS RdKafka::rdkafka
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
