# Sends spans to an OpenTelemetry collector.
firn_library(tracing
  SOURCES
    exporter.cpp
    otlp_json.cpp
    otlp_json.h
  HEADERS
    include/firn/tracing/exporter.h
  DEPS base jobs outbound
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
