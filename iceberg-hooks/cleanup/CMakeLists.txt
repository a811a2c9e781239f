# Snapshot expiry, orphan removal and the trash.
firn_library(iceberg_cleanup
  SOURCES
    expiry.cpp
    expiry_records.cpp
    expiry_records.h
    foreign_files.cpp
    foreign_files.h
    live_files.cpp
    live_files.h
    long_term_points.cpp
    long_term_points.h
    old_metadata.cpp
    old_metadata.h
    orphans.cpp
    own_files.cpp
    own_files.h
    retention.cpp
    retention.h
    snapshot_walk.cpp
    snapshot_walk.h
    table_scope.cpp
    table_scope.h
    table_space.cpp
    trash.cpp
    trash.h
    trash_mover.cpp
    trash_mover.h
    trash_versions.cpp
    trash_versions.h
    undo.cpp
    undrop_check.cpp
  HEADERS
    include/firn/iceberg/cleanup.h
    include/firn/iceberg/table_space.h
  DEPS base iceberg_access iceberg_format iceberg_model iceberg_pins metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
