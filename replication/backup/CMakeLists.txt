# Backups of buckets in other S3 stores. See docs/internals/decisions/0111.
firn_library(bucket_backup
  SOURCES
    backups.cpp
    format/archive.cpp
    format/archive.h
    format/index.cpp
    format/index.h
    format/point.cpp
    format/point.h
    reader/bucket_settings.cpp
    reader/bucket_settings.h
    reader/object_restorer.cpp
    reader/object_restorer.h
    reader/restore.cpp
    reader/restore.h
    reader/run_context.h
    reader/table_restorer.cpp
    reader/table_restorer.h
    reader/table_walk.cpp
    reader/table_walk.h
    reader/verification.cpp
    reader/verification.h
    runs.cpp
    writer/admission.cpp
    writer/admission.h
    writer/comparison.cpp
    writer/comparison.h
    writer/delivery.h
    writer/log_pass.cpp
    writer/log_pass.h
    writer/progress.cpp
    writer/progress.h
    writer/step.cpp
    writer/step.h
    writer/target_bucket.cpp
    writer/target_bucket.h
    writer/work_list.cpp
    writer/work_list.h
  HEADERS
    include/firn/bucket_backup/backups.h
    include/firn/bucket_backup/listed_point.h
    include/firn/bucket_backup/runs.h
    include/firn/bucket_backup/settings.h
  DEPS base hash changelog gateway iceberg_catalog iceberg_format iceberg_model iceberg_pins iceberg_scheduler import jobs
       lifecycle_rules metadata_client objects outbound push push_rules
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
