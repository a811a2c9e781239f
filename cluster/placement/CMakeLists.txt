# The cluster map and its changes, as pure functions: no I/O.
firn_library(placement
  SOURCES
    balance.cpp
    map_change.cpp
    map_growth.cpp
    map_lookup.cpp
    map_reuse.cpp
    placement.cpp
  HEADERS
    include/firn/placement/balance.h
    include/firn/placement/map_change.h
    include/firn/placement/map_lookup.h
    include/firn/placement/placement.h
  DEPS base erasure metadata_client volume_client
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
