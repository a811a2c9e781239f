firn_library(iceberg_pins
  SOURCES
    commit_pins.cpp
    commit_pins.h
    file_walk.cpp
    file_walk.h
    own_objects.cpp
    pending_tables.cpp
    pending_tables.h
    pin_batches.h
    pin_owners.cpp
    pins.cpp
    purge.cpp
    purge.h
    reachable_set.cpp
    read_object.cpp
    release.cpp
    release.h
    release_queue.cpp
    release_queue.h
    removal_cache.h
    s3_path.cpp
    stale_deletes.cpp
    stale_deletes.h
    warehouse_files.cpp
    warehouse_files.h
  HEADERS
    include/firn/iceberg/other_formats.h
    include/firn/iceberg/own_objects.h
    include/firn/iceberg/pin_owners.h
    include/firn/iceberg/pins.h
    include/firn/iceberg/reachable_set.h
    include/firn/iceberg/read_object.h
    include/firn/iceberg/s3_path.h
  DEPS base hash iceberg_format iceberg_model jobs metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
