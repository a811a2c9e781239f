# The audit log and its targets.
firn_library(audit
  SOURCES
    skeleton.cpp
  HEADERS
    include/firn/audit/audit_log.h
  DEPS base event_rules events gateway
  LINKS Boost::json
  PCH_FROM services)
