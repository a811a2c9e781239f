# One node: opens its drives, starts and stops its servers, and runs the offline commands.
firn_library(node
  SOURCES
    background_jobs.cpp
    cluster.cpp
    controller.cpp
    drives/drive_changes.cpp
    drives/drive_conditions.cpp
    drives/drive_conditions.h
    drives/drive_indexes.cpp
    drives/drive_indexes.h
    drives/drive_plan.cpp
    drives/drive_table.cpp
    drives/drives.cpp
    drives/local_drives.cpp
    drives/metadata_copies.cpp
    drives/missing_drives.cpp
    drives/missing_drives.h
    drives/mount_points.cpp
    drives/mount_points.h
    drives/node_plan.cpp
    drives/replace_drive.cpp
    drives/replace_drive.h
    drives/space_budget.cpp
    drives/start_space.cpp
    drives/start_space.h
    events.cpp
    group_members.cpp
    group_members.h
    local_machine.cpp
    map_startup.cpp
    map_startup.h
    metadata_options.cpp
    metadata_options.h
    node.cpp
    numbers/assignment.cpp
    numbers/number_files.cpp
    numbers/number_files.h
    numbers/own_number.cpp
    offline/access.cpp
    offline/become_cluster.cpp
    offline/changeover.cpp
    offline/force_membership.cpp
    offline/recovery.cpp
    offline/restore.cpp
    offline/restore_mark.cpp
    offline/restore_mark.h
    packing/orphan_packs.cpp
    packing/orphan_packs.h
    packing/pack_job.cpp
    packing/pack_recovery.cpp
    packing/pack_recovery.h
    packing/pack_recovery_job.cpp
    packing/pack_rests.cpp
    packing/pack_rests.h
    packing/pack_writer.cpp
    packing/pack_writer.h
    peers.cpp
    peers.h
    peers/formation.cpp
    peers/heartbeat_exchange.cpp
    peers/shard_links.cpp
    planned_stop.cpp
    rebalance.cpp
    rebalance.h
    resources/cgroup_limits.cpp
    resources/open_files.cpp
    resources/resource_limits.cpp
    resources/resource_plan.cpp
    root_credential.cpp
    run_state.cpp
    services.cpp
    startup.cpp
  HEADERS
    include/firn/node/background_jobs.h
    include/firn/node/cluster.h
    include/firn/node/controller.h
    include/firn/node/drives/drive_changes.h
    include/firn/node/drives/drive_plan.h
    include/firn/node/drives/drive_table.h
    include/firn/node/drives/drives.h
    include/firn/node/drives/local_drives.h
    include/firn/node/drives/metadata_copies.h
    include/firn/node/drives/node_plan.h
    include/firn/node/drives/space_budget.h
    include/firn/node/events.h
    include/firn/node/local_machine.h
    include/firn/node/node.h
    include/firn/node/numbers/assignment.h
    include/firn/node/numbers/own_number.h
    include/firn/node/offline/access.h
    include/firn/node/offline/become_cluster.h
    include/firn/node/offline/changeover.h
    include/firn/node/offline/force_membership.h
    include/firn/node/offline/recovery.h
    include/firn/node/offline/restore.h
    include/firn/node/options.h
    include/firn/node/packing.h
    include/firn/node/peers/cluster_options.h
    include/firn/node/peers/formation.h
    include/firn/node/peers/heartbeat_exchange.h
    include/firn/node/peers/shard_links.h
    include/firn/node/planned_stop.h
    include/firn/node/resources/cgroup_limits.h
    include/firn/node/resources/open_files.h
    include/firn/node/resources/resource_limits.h
    include/firn/node/resources/resource_plan.h
    include/firn/node/root_credential.h
    include/firn/node/run_state.h
    include/firn/node/services.h
    include/firn/node/startup.h
    include/firn/node/stop_state.h
  DEPS base config erasure metadata metadata_client metadata_transport objects volume volume_client volume_remote
       placement jobs maintenance cluster
  PUBLIC_LINKS Boost::json
  PCH_FROM services)
set_source_files_properties(peers.cpp PROPERTIES COMPILE_DEFINITIONS FIRN_VERSION="${PROJECT_VERSION}")

# `firn` links the offline operations. A batch that also had the running node would make it load gRPC at every start.
set_target_properties(firn_node PROPERTIES UNITY_BUILD_MODE GROUP)
get_target_property(sources firn_node SOURCES)
set_source_files_properties(${sources} PROPERTIES UNITY_GROUP running)
list(FILTER sources INCLUDE REGEX
  "^(offline/.*|drives/(drives|drive_plan|mount_points|node_plan|space_budget)|local_machine|metadata_options|root_credential)\\.cpp$")
set_source_files_properties(${sources} PROPERTIES UNITY_GROUP offline)
