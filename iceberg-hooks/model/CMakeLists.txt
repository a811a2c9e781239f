# Table and view metadata as JSON documents. No I/O.
firn_library(iceberg_model
  SOURCES
    document.cpp
    document.h
    expired_history.cpp
    future_times.cpp
    hold_property.cpp
    json_shape.cpp
    metadata_file.cpp
    partition_periods.cpp
    partitioning.cpp
    partitioning.h
    primitive_columns.cpp
    restore_points.cpp
    schema.cpp
    schema.h
    snapshot_history.cpp
    snapshot_index.cpp
    table_document.cpp
    table_document.h
    table_editor.cpp
    table_editor.h
    table_metadata.cpp
    view_metadata.cpp
    writer_positions.cpp
  HEADERS
    include/firn/iceberg/expired_history.h
    include/firn/iceberg/future_times.h
    include/firn/iceberg/hold_property.h
    include/firn/iceberg/json_shape.h
    include/firn/iceberg/metadata_file.h
    include/firn/iceberg/partition_periods.h
    include/firn/iceberg/primitive_columns.h
    include/firn/iceberg/restore_points.h
    include/firn/iceberg/shared_location.h
    include/firn/iceberg/snapshot_history.h
    include/firn/iceberg/snapshot_index.h
    include/firn/iceberg/table_metadata.h
    include/firn/iceberg/view_metadata.h
    include/firn/iceberg/writer_positions.h
  DEPS base config iceberg_format
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
