# The admin API and the node's status.
firn_library(admin
  SOURCES
    admin_api.cpp
    cluster_probe.cpp
    on_demand_jobs.cpp
    on_demand_jobs.h
    route.cpp
    route.h
    route_table.cpp
    route_table.h
    routes/background_jobs.cpp
    routes/backup.cpp
    routes/decommission.cpp
    routes/drives.cpp
    routes/event_targets.cpp
    routes/feature_level.cpp
    routes/feature_level.h
    routes/imports.cpp
    routes/job_runs.cpp
    routes/lifecycle.cpp
    routes/remote_catalogs.cpp
    routes/replication_targets.cpp
    routes/scrub.cpp
    routes/site_failover.cpp
    routes/site_repair.cpp
    routes/site_verify.cpp
    routes/sites.cpp
    routes/status.cpp
    routes/tables.cpp
    routes/tiers.cpp
    routes/usage.cpp
    routes/verify.cpp
    status/drives.cpp
    status/drives.h
    status/membership.cpp
    status/membership.h
    status/rebalance.cpp
    status/rebalance.h
    status/repair.cpp
    status/repair.h
    status/status.cpp
    status/status.h
    status_metrics.cpp
    status_watch.cpp
  HEADERS
    include/firn/admin/admin_api.h
    include/firn/admin/cluster_probe.h
    include/firn/admin/count_schedule.h
    include/firn/admin/mounted_services.h
    include/firn/admin/status_metrics.h
    include/firn/admin/status_watch.h
  DEPS base config gateway metadata metadata_client volume_client placement jobs maintenance cluster node iceberg_model iceberg_remote
       iceberg_scheduler events identity import kms lifecycle minio_admin policy push replication tier_mover tier_store
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
