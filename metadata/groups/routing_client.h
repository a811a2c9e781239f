#pragma once

#include <functional>
#include <vector>

#include "server/local_client.h"

namespace firn::metadata {

struct CreateReplica;

/// The client for several metadata groups (decision 0015). Routes each request to the group of its bucket, extent or
/// lease, sends names and configuration to group 0, and merges results from all groups.
///
/// Changing the cluster map returns once every group has it. So does reading it, which updates groups that are behind.
class RoutingClient final : public Client {
 public:
  /// By group; they must outlive it.
  explicit RoutingClient(std::vector<LocalClient*> groups) : groups_(std::move(groups)) {}

  std::uint16_t groups() const override { return static_cast<std::uint16_t>(groups_.size()); }
  Client& group(GroupId group) override { return *groups_.at(group.value); }

  Task<> barrier() override { return first().barrier(); }
  bool needs_barrier() const override { return first().needs_barrier(); }
  std::uint64_t generation(Watched watched) const override { return first().generation(watched); }

  std::uint32_t applied_feature_level() const override { return first().applied_feature_level(); }
  Task<Bucket> begin_request(std::string_view bucket, ReadToken& token) override;
  Task<FoundObject> find_object_after(ReadToken token, BucketId bucket, std::string_view key,
                                      bool with_bodies) override {
    return of(bucket).find_object_after(token, bucket, key, with_bodies);
  }

  /// Both need their level in group 0, which is raised last, as well as in their own group.
  Task<TypedResponse> execute_typed(TypedRequest command) override;
  Task<TypedResponse> read_typed(TypedRequest query) override;

  Task<Bucket> create_bucket(std::string name, std::string location) override {
    return create_bucket_with_entries(std::move(name), std::move(location), {});
  }
  Task<Bucket> create_bucket_with_entries(std::string name, std::string location,
                                          std::vector<InitialEntry> entries) override;
  Task<Bucket> find_bucket(std::string_view name) override;
  Task<> delete_bucket(std::string_view name) override;
  Task<std::vector<Bucket>> list_buckets(std::string start_after, std::string prefix, std::size_t limit) override;
  Task<BucketUsage> usage(BucketId bucket) override { return of(bucket).usage(bucket); }

  Task<FoundObject> find_object(BucketId bucket, std::string_view key, bool with_inline_bodies) override {
    return of(bucket).find_object(bucket, key, with_inline_bodies);
  }
  Task<Committed> put_object(PutObject put) override { return of(put.bucket).put_object(std::move(put)); }
  Task<std::vector<Deleted>> delete_objects(BucketId bucket, std::vector<DeleteObject> keys) override {
    return of(bucket).delete_objects(bucket, std::move(keys));
  }
  Task<Committed> rename_object(RenameObject rename) override {
    return of(rename.bucket).rename_object(std::move(rename));
  }
  Task<> put_tags(BucketId bucket, std::string key, NameValues tags) override {
    return of(bucket).put_tags(bucket, std::move(key), std::move(tags));
  }
  Task<ListPage> list_objects(ListQuery query) override { return of(query.bucket).list_objects(std::move(query)); }

  Task<Upload> create_upload(BucketId bucket, Upload upload) override {
    return of(bucket).create_upload(bucket, std::move(upload));
  }
  Task<Upload> find_upload(BucketId bucket, std::string_view key, const Uuid& upload) override {
    return of(bucket).find_upload(bucket, key, upload);
  }
  Task<Part> put_part(PutPart put) override { return of(put.bucket).put_part(std::move(put)); }
  Task<PartPage> list_parts(BucketId bucket, std::string_view key, const Uuid& upload, std::uint32_t part_number_marker,
                            std::uint32_t max_parts) override {
    return of(bucket).list_parts(bucket, key, upload, part_number_marker, max_parts);
  }
  Task<Completed> complete_upload(CompleteUpload complete) override {
    return of(complete.bucket).complete_upload(std::move(complete));
  }
  Task<> abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) override {
    return of(bucket).abort_upload(bucket, key, upload);
  }
  Task<UploadPage> list_uploads(UploadQuery query) override { return of(query.bucket).list_uploads(std::move(query)); }

  /// Group 0's leases. Use `group` for the others.
  Task<LeaseId> register_gateway(const Uuid& gateway) override { return first().register_gateway(gateway); }
  Task<LeaseId> rotate_lease(const Uuid& gateway, LeaseId closing) override {
    return first().rotate_lease(gateway, closing);
  }
  Task<MapRecord> cluster_map() override;
  Task<> put_cluster_map(MapRecord map) override;
  Task<std::string> find_config(std::string_view name) override { return first().find_config(name); }
  Task<> put_config(std::string name, std::string value) override {
    return first().put_config(std::move(name), std::move(value));
  }

  /// Group 0's free queue. Use `group` for the others.
  Task<std::vector<FreedExtent>> list_freed(std::uint64_t after, std::size_t limit) override {
    return first().list_freed(after, limit);
  }
  Task<> drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) override {
    return first().drop_freed(std::move(sequences), map_version);
  }
  Task<std::vector<bool>> needed(std::vector<ExtentId> extents) override;
  Task<std::vector<DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override;
  Task<> mark_missing(std::vector<DegradedExtent> extents) override;
  Task<> mark_good(std::vector<GoodShards> extents) override;
  Task<std::vector<DegradedExtent>> list_extents(SetId set, ExtentId after, std::size_t limit) override;
  Task<std::uint64_t> count_below_full_redundancy() override;

 private:
  using ListGroup = std::function<Task<std::vector<DegradedExtent>>(LocalClient&, std::size_t limit)>;
  /// Creates the bucket in `group`. Its id is 0 in group 0, which chooses one.
  using CreateInGroup = std::function<Task<Bucket>(LocalClient& group, const Bucket& bucket)>;

  LocalClient& first() const { return *groups_.front(); }
  LocalClient& of(BucketId bucket) const { return *groups_.at(group_of(bucket).value); }

  // routed_buckets.cpp
  /// The bucket a name was assigned to, if its group has it.
  Task<Bucket> find_assigned(const Bucket& assigned);
  Task<GroupId> emptiest_group();
  Task<Bucket> create_in_any_group(std::string name, std::string location, const CreateInGroup& create);
  Task<TypedResponse> create_replica(CreateReplica command);

  Task<> tell_groups(const MapRecord& map);
  Task<> tell(LocalClient& group, const MapRecord& map);
  /// Extents in the order of their ids, which is that of their groups first.
  Task<std::vector<DegradedExtent>> list_in_order(ExtentId after, std::size_t limit, ListGroup list);

  const std::vector<LocalClient*> groups_;
};

}  // namespace firn::metadata
