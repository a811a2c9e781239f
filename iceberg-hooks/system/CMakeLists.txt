# The audit table and the buckets' journal tables.
firn_library(iceberg_system
  SOURCES
    audit_buffer.cpp
    audit_buffer.h
    audit_ledger.cpp
    audit_ledger.h
    audit_recovery.cpp
    audit_recovery.h
    audit_rows.cpp
    audit_rows.h
    audit_spool.cpp
    audit_spool.h
    audit_table.cpp
    audit_table.h
    context.h
    journal_rows.cpp
    journal_rows.h
    journals.cpp
    journals.h
    row_expiry.cpp
    row_expiry.h
    rows.h
    snapshots.cpp
    snapshots.h
    system_tables.cpp
    table_definition.cpp
    table_definition.h
    table_writer.cpp
    table_writer.h
  HEADERS
    include/firn/iceberg/system_tables.h
  DEPS base gateway iceberg_access iceberg_catalog iceberg_format iceberg_model iceberg_scheduler iceberg_tasks
       iceberg_worker identity jobs metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
