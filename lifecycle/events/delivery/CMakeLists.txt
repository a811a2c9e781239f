# Delivers events to webhooks, Kafka and Redis. See docs/internals/decisions/0052 and 0113.
firn_library(events
  SOURCES
    broker_connection.cpp
    broker_connection.h
    forwarder.cpp
    kafka_producer.cpp
    kafka_producer.h
    message.cpp
    message.h
    notifier.cpp
    producer.h
    producer_sender.cpp
    read_forwarders.cpp
    redis/redis_producer.cpp
    redis/redis_producer.h
    redis/resp.cpp
    redis/resp.h
    round.cpp
    round.h
    sender.cpp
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
  LINKS Hiredis::hiredis OpenSSL::SSL RdKafka::rdkafka
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
