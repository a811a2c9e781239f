# metadata_client: what gateways ask of the metadata tier. metadata: the tier itself, RocksDB behind a replicated log.

firn_library(metadata_client
  SOURCES
    src/backup_times.cpp
    src/checksum.cpp
    src/ciphertext.cpp
    src/consumers.cpp
    src/entries.cpp
    src/registry.cpp
    src/model.cpp
    src/former_names.cpp
    src/table_queue.cpp
    src/upload_bytes.cpp
    src/versions.cpp
    src/wire.cpp
    src/catch_up.cpp
    src/delta_protection.cpp
    src/dialect.cpp
    src/request_client.cpp
  HEADERS
    include/firn/metadata/backup_times.h
    include/firn/metadata/catalog.h
    include/firn/metadata/former_names.h
    include/firn/metadata/table_locations.h
    include/firn/metadata/checksum.h
    include/firn/metadata/ciphertext.h
    include/firn/metadata/client.h
    include/firn/metadata/encryption.h
    include/firn/metadata/entries.h
    include/firn/metadata/map_record.h
    include/firn/metadata/sealed.h
    include/firn/metadata/sealed_entries.h
    include/firn/metadata/registry.h
    include/firn/metadata/entry_value.h
    include/firn/metadata/groups.h
    include/firn/metadata/model.h
    include/firn/metadata/table_queue.h
    include/firn/metadata/typed.h
    include/firn/metadata/changes.h
    include/firn/metadata/consumers.h
    include/firn/metadata/counters.h
    include/firn/metadata/checked_change.h
    include/firn/metadata/delta_protection.h
    include/firn/metadata/dialect.h
    include/firn/metadata/import.h
    include/firn/metadata/replay.h
    include/firn/metadata/reserve_file.h
    include/firn/metadata/recovered_buckets.h
    include/firn/metadata/retired_buckets.h
    include/firn/metadata/shared_bytes.h
    include/firn/metadata/site_settings.h
    include/firn/metadata/sites.h
    include/firn/metadata/due_keys.h
    include/firn/metadata/packs.h
    include/firn/metadata/system_prefix.h
    include/firn/metadata/revisions.h
    include/firn/metadata/trash_keys.h
    include/firn/metadata/table_claims.h
    include/firn/metadata/tiers.h
    include/firn/metadata/upload_bytes.h
    include/firn/metadata/versions.h
    include/firn/metadata/watch.h
    include/firn/metadata/wire.h
    include/firn/metadata/catch_up.h
    include/firn/metadata/request_client.h
  DEPS base hash
  LINKS xxHash::headers
  PRIVATE_DIRS features
  PCH_FROM core)

# Generated code is outside code: its folder is a system directory, its sources are not held to our warnings.
set(proto_dir ${CMAKE_CURRENT_BINARY_DIR}/proto)
set(proto_sources)
foreach(proto record command)
  add_custom_command(
    OUTPUT ${proto_dir}/${proto}.pb.cc ${proto_dir}/${proto}.pb.h
    COMMAND protobuf::protoc --cpp_out=${proto_dir} -I ${CMAKE_CURRENT_SOURCE_DIR}/proto
            ${CMAKE_CURRENT_SOURCE_DIR}/proto/${proto}.proto
    DEPENDS proto/record.proto proto/command.proto
    VERBATIM)
  list(APPEND proto_sources ${proto_dir}/${proto}.pb.cc)
endforeach()
file(MAKE_DIRECTORY ${proto_dir})
add_library(metadata_proto STATIC ${proto_sources})
target_include_directories(metadata_proto SYSTEM PUBLIC ${proto_dir})
# Not the lite library: gRPC loads the full one, which has the same symbols and static state.
target_link_libraries(metadata_proto PUBLIC protobuf::libprotobuf)

# The nodes' service: messages and, by gRPC's own plugin, the stubs.
add_custom_command(
  OUTPUT ${proto_dir}/peer.pb.cc ${proto_dir}/peer.pb.h ${proto_dir}/peer.grpc.pb.cc ${proto_dir}/peer.grpc.pb.h
  COMMAND protobuf::protoc --cpp_out=${proto_dir} --grpc_out=${proto_dir}
          --plugin=protoc-gen-grpc=${FIRN_GRPC_PLUGIN} -I ${CMAKE_CURRENT_SOURCE_DIR}/proto
          ${CMAKE_CURRENT_SOURCE_DIR}/proto/peer.proto
  DEPENDS proto/peer.proto
  VERBATIM)
add_library(metadata_peer_proto STATIC ${proto_dir}/peer.pb.cc ${proto_dir}/peer.grpc.pb.cc)
target_include_directories(metadata_peer_proto SYSTEM PUBLIC ${proto_dir})
target_link_libraries(metadata_peer_proto PUBLIC grpc::grpc++ protobuf::libprotobuf)

firn_library(metadata_transport
  SOURCES
    transport/call_proof.cpp
    transport/call_proof.h
    transport/certificate_feed.cpp
    transport/certificate_feed.h
    transport/channel.cpp
    transport/channel.h
    transport/core.h
    transport/grpc_log.cpp
    transport/grpc_log.h
    transport/message_stream.cpp
    transport/message_stream.h
    transport/outgoing_snapshot.cpp
    transport/outgoing_snapshot.h
    transport/peer_channel.cpp
    transport/peer_channel.h
    transport/peer_listener.cpp
    transport/peer_listener.h
    transport/peer_service.cpp
    transport/peer_service.h
    transport/peer_transport.cpp
    transport/server_proof.h
    transport/snapshot_fetch.cpp
  HEADERS
    include/firn/metadata/peer_transport.h
  DEPS base tls metadata
  LINKS metadata_peer_proto grpc::grpc++
  PCH
    <chrono> <condition_variable> <cstdint> <deque> <map> <memory> <mutex> <set> <string> <vector>
    <boost/asio/awaitable.hpp> <boost/asio/co_spawn.hpp> <boost/asio/io_context.hpp> <boost/asio/post.hpp>
    <boost/asio/use_awaitable.hpp> <grpcpp/grpcpp.h>)

add_subdirectory(raft)

firn_library(metadata
  SOURCES
    apply/agreement.cpp
    apply/agreement.h
    apply/applier.cpp
    apply/applier.h
    apply/body.cpp
    apply/buckets.cpp
    apply/buckets.h
    apply/catalog.h
    apply/cluster.cpp
    apply/complete.cpp
    apply/context.h
    apply/entries.cpp
    apply/entries.h
    apply/extents.cpp
    apply/extents.h
    apply/fences.cpp
    apply/fences.h
    apply/leap.cpp
    apply/leap.h
    apply/log_entry.h
    apply/multipart.cpp
    apply/namespaces.cpp
    apply/objects.cpp
    apply/pins.cpp
    apply/repair.cpp
    apply/sets.cpp
    apply/sets.h
    apply/table_queue.cpp
    apply/table_queue.h
    apply/tables.cpp
    apply/transaction.cpp
    apply/transaction.h
    command/command.h
    command/decode.cpp
    command/encode.cpp
    command/version.h
    files/crash_point.h
    files/posix_file.cpp
    files/posix_file.h
    files/reserve.cpp
    files/reserve.h
    groups/agree.cpp
    groups/agree.h
    groups/force_groups.cpp
    groups/force_groups.h
    groups/group_backup.cpp
    groups/group_backup.h
    groups/group_map.cpp
    groups/group_map.h
    groups/group_transport.cpp
    groups/group_transport.h
    groups/groups_node.cpp
    groups/groups_node.h
    groups/on_drives.cpp
    groups/on_drives.h
    groups/routing_client.cpp
    groups/routing_client.h
    groups/routed_buckets.cpp
    log/drive_log.h
    log/join.cpp
    log/log_directory.h
    log/log_format.cpp
    log/log_format.h
    log/log_reader.cpp
    log/log_reader.h
    log/log_set.cpp
    log/log_set.h
    log/log_set_file.cpp
    log/log_sizes.cpp
    log/log_sizes.h
    log/posix_log_directory.cpp
    log/raft_entry.cpp
    log/raft_entry.h
    log/raft_log.cpp
    log/raft_log.h
    log/raft_proposals.cpp
    log/read_barriers.cpp
    log/read_barriers.h
    log/recovery.cpp
    log/recovery.h
    log/replicated_log.h
    log/single_node_log.cpp
    log/single_node_log.h
    query/catalog.cpp
    query/catalog.h
    query/table_claims.cpp
    query/table_claims.h
    query/table_locations.cpp
    query/table_locations.h
    query/check.cpp
    query/check.h
    query/check_scoped.cpp
    query/checker.h
    query/cluster.cpp
    query/entries.cpp
    query/object_rows.h
    query/objects.cpp
    query/page.cpp
    query/page.h
    query/query.h
    query/unreadable.cpp
    query/unreadable.h
    query/uploads.cpp
    rows/bytes.h
    rows/key_values.cpp
    rows/key_values.h
    rows/keys.cpp
    rows/keys.h
    rows/map_codec.cpp
    rows/proto_codec.cpp
    rows/proto_codec.h
    rows/record.cpp
    rows/record.h
    rows/rows.cpp
    rows/rows.h
    rows/rows_inline.h
    rows/scoped.cpp
    rows/scoped.h
    rows/seal.cpp
    rows/seal.h
    server/backup.cpp
    server/backup.h
    server/backup_repair.cpp
    server/backup_repair.h
    server/bucket_table.cpp
    server/bucket_table.h
    server/cluster_clock.cpp
    server/cluster_clock.h
    server/cluster_message.h
    server/cluster_node.cpp
    server/cluster_node.h
    server/cluster_snapshots.cpp
    server/force_membership.cpp
    server/gatekeeper.h
    server/local_client.cpp
    server/local_client.h
    server/local_node.cpp
    server/local_node.h
    server/copies.cpp
    server/copies.h
    server/maintenance.cpp
    server/maintenance.h
    server/membership.cpp
    server/membership.h
    server/object_census.cpp
    server/object_census.h
    server/apply_batch.cpp
    server/apply_batch.h
    server/barrier_wait.cpp
    server/barrier_wait.h
    server/command_proposal.cpp
    server/command_proposal.h
    server/propose.h
    server/replica.cpp
    server/replica.h
    server/state_snapshot.cpp
    server/state_snapshot.h
    server/stopped_log.h
    server/unreadable.cpp
    store/commit_gate.cpp
    store/commit_gate.h
    store/mirror_file.cpp
    store/mirror_file_system.cpp
    store/mirror_file_system.h
    store/mirror_join.cpp
    store/posix_state_directory.cpp
    store/rocks_options.cpp
    store/rocks_options.h
    store/rocks_reader.cpp
    store/rocks_store.cpp
    store/rocks_store.h
    store/state_directory.h
    store/state_guard.cpp
    store/state_guard.h
    store/state_mirror.cpp
    store/state_mirror.h
    store/waitless_reads.h
    typed/define.h
    typed/table.cpp
    typed/table.h
    server/allowance.cpp
    server/allowance.h
    store/reclaim.cpp
    store/reclaim.h
  HEADERS
    include/firn/metadata/node.h
    include/firn/metadata/transport.h
    include/firn/metadata/unreadable.h
    include/firn/metadata/upload_id.h
  DEPS base hash metadata_client
  LINKS metadata_proto raft::raft RocksDB::rocksdb
  PRIVATE_DIRS features
  PCH_FROM core)

add_subdirectory(features/changes)
add_subdirectory(features/import)
add_subdirectory(features/lifecycle)
add_subdirectory(features/packs)
add_subdirectory(features/replay)
add_subdirectory(features/site_settings)
add_subdirectory(features/sites)
add_subdirectory(features/tiers)
add_subdirectory(features/versions)
