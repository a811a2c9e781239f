# The configured tiers, and the objects in their remote stores.
firn_library(tier_store
  SOURCES
    remote_tiers.cpp
  HEADERS
    include/firn/tiers/remote_tiers.h
  DEPS base hash metadata_client objects outbound
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
