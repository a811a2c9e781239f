# The admin API and the node's status.
firn_library(admin
  SOURCES
    admin.cpp
    admin_growth.cpp
    admin_jobs.cpp
    admin_status.cpp
    admin_status.h
    cluster_probe.cpp
    jobs.cpp
    status_metrics.cpp
    status_watch.cpp
  HEADERS
    include/firn/admin/admin.h
    include/firn/admin/cluster_probe.h
    include/firn/admin/count_schedule.h
    include/firn/admin/jobs.h
    include/firn/admin/status_metrics.h
    include/firn/admin/status_watch.h
  DEPS base config gateway metadata metadata_client volume_client placement maintenance cluster node
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
