# Background work on stored data: garbage collection, repair and checks.
firn_library(maintenance
  SOURCES
    backup_holds.cpp
    fsck.cpp
    kept_packs.cpp
    maintenance.cpp
    maintenance_job.h
    orphan_sweeper.cpp
    orphan_sweeper.h
    owed_shards.cpp
    reclaimer.cpp
    reclaimer.h
    repairer.cpp
    repairer.h
    unreadable_objects.cpp
    verify.cpp
  HEADERS
    include/firn/maintenance/backup_holds.h
    include/firn/maintenance/fsck.h
    include/firn/maintenance/kept_packs.h
    include/firn/maintenance/maintenance.h
    include/firn/maintenance/needed.h
    include/firn/maintenance/owed_shards.h
    include/firn/maintenance/unreadable_objects.h
    include/firn/maintenance/verify.h
  DEPS base erasure metadata_client volume_client placement jobs
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
