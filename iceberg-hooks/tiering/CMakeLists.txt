# Applies lifecycle rules to tables.
firn_library(iceberg_tiering
  SOURCES
    foreign_tables.cpp
    foreign_tables.h
    snapshot_ages.cpp
    snapshot_ages.h
    survey.cpp
    survey.h
    table_advisor.cpp
    tiering.cpp
    transition_rules.cpp
    transition_rules.h
  HEADERS
    include/firn/iceberg/table_advisor.h
    include/firn/iceberg/tiering.h
  DEPS base iceberg_access iceberg_cleanup iceberg_format iceberg_model iceberg_pins lifecycle lifecycle_rules
       metadata_client objects tier_mover
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
