# The audit log and its targets.
firn_library(audit
  SOURCES
    audit_log.cpp
  HEADERS
    include/firn/audit/audit_log.h
  DEPS base event_rules events gateway
  LINKS Boost::json
  PCH_FROM services)
