#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "firn/metadata/client.h"

namespace firn::metadata {

/// Queries with the results of Client's functions of the same name. Unlike those, they can take a ReadToken.
struct FindUpload {
  using Response = Upload;
  BucketId bucket;
  std::string key;
  Uuid upload;
};
struct ListParts {
  using Response = PartPage;
  BucketId bucket;
  std::string key;
  Uuid upload;
  std::uint32_t part_number_marker = 0, max_parts = 0;
};
struct ListUploads : UploadQuery {
  using Response = UploadPage;
};
struct GetUsage {
  using Response = BucketUsage;
  BucketId bucket;
};

/// The metadata tier as one request sees it (docs/internals/decisions/0105). Its reads of a group share one barrier:
/// they see every write that was acknowledged before that barrier began, and every command that has returned on this
/// node. Bucket lookups, and the reads that only jobs need, still take a barrier each.
///
/// Never poll through it: call `expire` first, or use the node's client.
///
/// Threads: the request's coroutine.
class RequestClient final : public Client {
 public:
  /// `node` must outlive this. `token` names the groups whose barrier the request has already passed.
  explicit RequestClient(Client& node, ReadToken token = {});

  ReadToken token() const { return token_; }
  /// The token, after a barrier of the bucket's group unless it covers that group.
  Task<ReadToken> token_for(BucketId bucket);
  /// Adds a barrier that began after the last `expire`.
  void add(ReadToken token);
  /// The next read of each group takes a new barrier. A typed command that fails has the same effect.
  void expire() {
    token_ = {};
    ++expirations_;
  }
  std::uint64_t expirations() const { return expirations_; }

  Task<> barrier() override { return cover(GroupId{}); }
  Task<TypedResponse> execute_typed(TypedRequest command) override;
  Task<TypedResponse> read_typed(TypedRequest query) override;
  Task<BucketUsage> usage(BucketId bucket) override;
  Task<FoundObject> find_object(BucketId bucket, std::string_view key, bool with_bodies) override;
  Task<ListPage> list_objects(ListQuery query) override;
  Task<Upload> find_upload(BucketId bucket, std::string_view key, const Uuid& upload) override;
  Task<PartPage> list_parts(BucketId bucket, std::string_view key, const Uuid& upload, std::uint32_t part_number_marker,
                            std::uint32_t max_parts) override;
  Task<UploadPage> list_uploads(UploadQuery query) override;

  // The rest is forwarded unchanged.
  std::uint16_t groups() const override { return node_.groups(); }
  Client& group(GroupId group) override { return node_.group(group); }
  bool needs_barrier() const override { return needs_barrier_; }
  std::uint64_t generation(Watched watched) const override { return node_.generation(watched); }
  std::uint32_t applied_feature_level() const override { return node_.applied_feature_level(); }
  Task<Bucket> begin_request(std::string_view bucket, ReadToken& token) override {
    return node_.begin_request(bucket, token);
  }
  Task<Bucket> create_bucket_with_entries(std::string name, std::string location,
                                          std::vector<InitialEntry> entries) override {
    return node_.create_bucket_with_entries(std::move(name), std::move(location), std::move(entries));
  }
  Task<Bucket> create_bucket(std::string name, std::string location) override {
    return node_.create_bucket(std::move(name), std::move(location));
  }
  Task<Bucket> find_bucket(std::string_view name) override { return node_.find_bucket(name); }
  Task<> delete_bucket(std::string_view name) override { return node_.delete_bucket(name); }
  Task<std::vector<Bucket>> list_buckets(std::string start_after, std::string prefix, std::size_t limit) override {
    return node_.list_buckets(std::move(start_after), std::move(prefix), limit);
  }
  Task<Committed> put_object(PutObject put) override { return node_.put_object(std::move(put)); }
  Task<std::vector<Deleted>> delete_objects(BucketId bucket, std::vector<DeleteObject> keys) override {
    return node_.delete_objects(bucket, std::move(keys));
  }
  Task<Committed> rename_object(RenameObject rename) override { return node_.rename_object(std::move(rename)); }
  Task<> put_tags(BucketId bucket, std::string key, NameValues tags) override {
    return node_.put_tags(bucket, std::move(key), std::move(tags));
  }
  Task<Upload> create_upload(BucketId bucket, Upload upload) override {
    return node_.create_upload(bucket, std::move(upload));
  }
  Task<Part> put_part(PutPart put) override { return node_.put_part(std::move(put)); }
  Task<Completed> complete_upload(CompleteUpload complete) override {
    return node_.complete_upload(std::move(complete));
  }
  Task<> abort_upload(BucketId bucket, std::string_view key, const Uuid& upload) override {
    return node_.abort_upload(bucket, key, upload);
  }
  Task<LeaseId> register_gateway(const Uuid& gateway) override { return node_.register_gateway(gateway); }
  Task<LeaseId> rotate_lease(const Uuid& gateway, LeaseId closing) override {
    return node_.rotate_lease(gateway, closing);
  }
  Task<MapRecord> cluster_map() override { return node_.cluster_map(); }
  Task<> put_cluster_map(MapRecord map) override { return node_.put_cluster_map(std::move(map)); }
  Task<std::string> find_config(std::string_view name) override { return node_.find_config(name); }
  Task<> put_config(std::string name, std::string value) override {
    return node_.put_config(std::move(name), std::move(value));
  }
  Task<std::vector<FreedExtent>> list_freed(std::uint64_t after, std::size_t limit) override {
    return node_.list_freed(after, limit);
  }
  Task<> drop_freed(std::vector<std::uint64_t> sequences, std::uint64_t map_version) override {
    return node_.drop_freed(std::move(sequences), map_version);
  }
  Task<std::vector<bool>> needed(std::vector<ExtentId> extents) override { return node_.needed(std::move(extents)); }
  Task<std::vector<DegradedExtent>> list_degraded(ExtentId after, std::size_t limit) override {
    return node_.list_degraded(after, limit);
  }
  Task<> mark_missing(std::vector<DegradedExtent> extents) override { return node_.mark_missing(std::move(extents)); }
  Task<> mark_good(std::vector<GoodShards> extents) override { return node_.mark_good(std::move(extents)); }
  Task<std::vector<DegradedExtent>> list_extents(SetId set, ExtentId after, std::size_t limit) override {
    return node_.list_extents(set, after, limit);
  }
  Task<std::uint64_t> count_below_full_redundancy() override { return node_.count_below_full_redundancy(); }

 private:
  Task<> cover(GroupId group);

  Client& node_;
  const bool needs_barrier_;
  ReadToken token_;
  std::uint64_t expirations_ = 0;
};

}  // namespace firn::metadata
