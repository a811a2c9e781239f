# The view that a maintenance job has of a table: its catalog, its files and the scheduler.
firn_library(iceberg_access
  SOURCES
    table_files.cpp
    table_rights.cpp
  HEADERS
    include/firn/iceberg/charged.h
    include/firn/iceberg/table_access.h
    include/firn/iceberg/table_files.h
    include/firn/iceberg/table_job.h
    include/firn/iceberg/table_rights.h
    include/firn/iceberg/wording.h
  DEPS base iceberg_format iceberg_model iceberg_pins metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
