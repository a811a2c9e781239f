# Decides when and where maintenance jobs run, and serves the commands of `firn table`.
firn_library(iceberg_scheduler
  SOURCES
    advice.cpp
    advice.h
    commands/configure.cpp
    commands/contents.cpp
    commands/list.cpp
    commands/requests.cpp
    commands/running_job.h
    commands/show.cpp
    contents/file_statistics.cpp
    contents/file_statistics.h
    contents/partition_fields.cpp
    contents/partition_fields.h
    context.h
    dispatcher.cpp
    dispatcher.h
    due_times.cpp
    due_times.h
    growth.cpp
    growth.h
    job_kinds.cpp
    job_kinds.h
    policy.cpp
    policy.h
    records.cpp
    records.h
    remote_poller.cpp
    remote_poller.h
    run_control.cpp
    run_control.h
    scheduler.cpp
    site_duties.cpp
    site_duties.h
    space.cpp
    space.h
    sweep.cpp
    sweep.h
    table_key.cpp
    table_key.h
    table_metrics.cpp
    table_metrics.h
    table_run.cpp
    table_run.h
    tables.cpp
    tables.h
    commands/failing.cpp
    commands/system_times.cpp
  HEADERS
    include/firn/iceberg/scheduler.h
    include/firn/iceberg/table_commands.h
  DEPS base config gateway iceberg_access iceberg_catalog iceberg_cleanup iceberg_compaction iceberg_filter iceberg_pins
       iceberg_planning iceberg_remote iceberg_tiering jobs metadata_client objects
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
