# The server program. Everything but `main` is a library, so that unit tests see it.
firn_library(server
  SOURCES
    banner.cpp
    banner.h
    bucket_services.cpp
    bucket_services.h
    checked_settings.cpp
    checked_settings.h
    console_service.cpp
    console_service.h
    drive_room.cpp
    drive_room.h
    node_health.h
    own_node.cpp
    own_node.h
    part_options.cpp
    part_options.h
    replication_services.cpp
    replication_services.h
    security_services.cpp
    security_services.h
    server.cpp
    server.h
    trace_service.cpp
    trace_service.h
  DEPS base config erasure gateway cluster node admin iceberg_catalog iceberg_pins iceberg_scheduler iceberg_system
       iceberg_tiering tracing
       backup bucket_backup console audit changelog event_rules events federation iam_api identity import kms ldap lifecycle minio_admin push replication tier_mover tier_store
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
set_source_files_properties(banner.cpp console_service.cpp trace_service.cpp
  PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")

firn_tool(firnd
  SOURCES main.cpp ${PROJECT_SOURCE_DIR}/tools/cpu_check.cpp
  DEPS base config iceberg_tasks server tls)
