# One node: opens its drives, starts and stops its servers, and runs the offline commands.
firn_library(node
  SOURCES
    cluster.cpp
    drives/drive_indexes.cpp
    drives/drive_plan.cpp
    drives/drives.cpp
    drives/mount_points.cpp
    drives/mount_points.h
    drives/node_plan.cpp
    drives/replace_drive.cpp
    drives/replace_drive.h
    drives/space_budget.cpp
    drives/space_budget.h
    local_machine.cpp
    metadata_options.cpp
    metadata_options.h
    offline/access.cpp
    offline/become_cluster.cpp
    offline/changeover.cpp
    offline/force_membership.cpp
    offline/restore.cpp
    offline/restore_mark.cpp
    offline/restore_mark.h
    resources/cgroup_limits.cpp
    resources/open_files.cpp
    resources/resource_limits.cpp
    resources/resource_plan.cpp
    root_credential.cpp
    startup.cpp
    storage.cpp
    storage_cluster.cpp
    storage_growth.cpp
  HEADERS
    include/firn/node/cluster.h
    include/firn/node/drives/drive_plan.h
    include/firn/node/drives/drives.h
    include/firn/node/drives/node_plan.h
    include/firn/node/local_machine.h
    include/firn/node/offline/access.h
    include/firn/node/offline/become_cluster.h
    include/firn/node/offline/changeover.h
    include/firn/node/offline/force_membership.h
    include/firn/node/offline/restore.h
    include/firn/node/resources/cgroup_limits.h
    include/firn/node/resources/open_files.h
    include/firn/node/resources/resource_limits.h
    include/firn/node/resources/resource_plan.h
    include/firn/node/root_credential.h
    include/firn/node/startup.h
    include/firn/node/storage.h
  DEPS base config erasure metadata metadata_client metadata_transport objects volume volume_client volume_remote
       placement maintenance cluster
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
