firn_test_support(metadata_typed_state
  SOURCES map_state.cpp map_state.h typed_state.cpp typed_state.h
  PRIVATE_OF metadata)

firn_test_support(metadata_test_support
  SOURCES batch_replay.cpp batch_replay.h crash.cpp crash.h machine.cpp machine.h reference.cpp reference.h test_node.cpp test_node.h
  SUPPORT metadata_typed_state temp_directory
  PRIVATE_OF metadata)

firn_test(metadata_apply_test
  SOURCES agree_test.cpp apply_batch_test.cpp assigned_buckets_test.cpp checksums_test.cpp leap_test.cpp map_row_test.cpp marks_test.cpp model_test.cpp read_ahead_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_typed_test
  SOURCES catalog_test.cpp entries_test.cpp guard_test.cpp test_cluster.cpp test_cluster.h typed_cluster_test.cpp
    typed_format_test.cpp typed_machine.h
  SUPPORT gateway_fakes metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_unreadable_test
  SOURCES unreadable_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_node_test
  SOURCES client_test.cpp gatekeeper_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_drives_test
  SOURCES drives_test.cpp renewed_drives_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_crash_test
  SOURCES crash_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_mirror_test
  SOURCES mirror_test.cpp rocks_store_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_scan_test
  SOURCES scan_faults_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

firn_test(metadata_log_test
  SOURCES log_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)

add_subdirectory(transport)

firn_test(metadata_cluster_test
  SOURCES cluster_drives_test.cpp cluster_memory_test.cpp cluster_size_test.cpp cluster_test.cpp forced_membership_test.cpp read_barrier_test.cpp test_cluster.cpp test_cluster.h
  SUPPORT metadata_test_support
  PRIVATE_OF metadata
  TIMEOUT 600)

firn_test(metadata_rest_test
  SOURCES rest_test.cpp test_cluster.cpp test_cluster.h
  SUPPORT metadata_test_support
  PRIVATE_OF metadata
  TIMEOUT 600)

firn_test(metadata_groups_test
  SOURCES forced_groups_test.cpp groups_test.cpp test_cluster.cpp test_cluster.h
  SUPPORT metadata_test_support
  PRIVATE_OF metadata
  TIMEOUT 600)

firn_test(metadata_raft_parts_test OWN_BINARY
  SOURCES cluster_clock_test.cpp log_kept_test.cpp raft_members_test.cpp raft_parts_test.cpp
  SUPPORT metadata_test_support
  PRIVATE_OF metadata)
