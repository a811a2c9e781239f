# Moves versions to tiers and back.
firn_library(tier_mover
  SOURCES
    contents.cpp contents.h
    deletion.cpp
    mover.cpp
    recovery.cpp
    repack.cpp
    restore.cpp
    services.h
    tier_job.cpp tier_job.h
    transition.cpp transition.h
    usage.cpp usage.h
    version_bytes.cpp version_bytes.h
    owners.cpp owners.h
  HEADERS
    include/firn/tiers/mover.h
  DEPS base hash jobs metadata_client objects tier_store
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
