# The configured tiers, and the objects in their remote stores. See docs/internals/decisions/0051.
firn_library(tier_store
  SOURCES
    format.cpp
    format.h
    object_upload.cpp
    object_upload.h
    probe.cpp
    probe.h
    range_stream.cpp
    range_stream.h
    reader.cpp
    reader.h
    registry.cpp
    registry.h
    remote_tiers.cpp
    remote_versions.cpp
    remote_versions.h
    session.cpp
    session.h
    relocation.cpp
    relocation.h
    damage_log.h
  HEADERS
    include/firn/tiers/error_counters.h
    include/firn/tiers/remote_tiers.h
    include/firn/tiers/tier_settings.h
  DEPS base hash metadata_client objects outbound
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
