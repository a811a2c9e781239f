# Moves versions to tiers and back.
firn_library(tier_mover
  SOURCES
    mover.cpp
  HEADERS
    include/firn/tiers/mover.h
  DEPS base hash jobs metadata_client objects tier_store
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
