# Applies lifecycle rules to tables.
firn_library(iceberg_tiering
  SOURCES
    table_advisor.cpp
  HEADERS
    include/firn/iceberg/table_advisor.h
  DEPS base iceberg_access iceberg_cleanup iceberg_format iceberg_model iceberg_pins lifecycle lifecycle_rules
       metadata_client objects tier_mover
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
