#pragma once

#include <gtest/gtest.h>

#include <any>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "changes/change_log.h"
#include "firn/base/digest.h"
#include "firn/metadata/replay.h"
#include "firn/metadata/tiers.h"
#include "machine.h"
#include "sites/bindings.h"
#include "tiers/tier_rows.h"
#include "typed/table.h"

namespace firn::metadata {

/// The metadata of one site with one bucket. Maps stand in for its drives and its tier.
class TestSite {
 public:
  explicit TestSite(std::uint8_t number) : self{gateway(number), "site" + std::to_string(number), "http://site"} {
    EXPECT_TRUE(machine.apply(PutClusterMap{six_drives(1, 1)}));
    lease_ = machine.apply_for<LeaseId>(RegisterGateway{gateway(1)}).value();
    bucket = machine.make_bucket("lake");
    EXPECT_TRUE(execute(ChangeTier{.tier = "cold"}));
  }

  template <class Command>
  Result<typename Command::Response> execute(const Command& command) {
    return typed<typename Command::Response>(machine.apply_for<TypedResponse>(encode_typed(command)));
  }
  template <class Query>
  Result<typename Query::Response> read(const Query& query) const {
    return typed<typename Query::Response>(run_typed(machine.state, query));
  }

  BoundBucket bound() const { return read(GetBinding{bucket}).value().value(); }
  Position head() const { return bound().head; }
  void bind_writer() { EXPECT_TRUE(execute(BindWriter{bucket, gateway(9), self})); }

  /// Makes the bucket a replica whose scan starts at the head of `source`.
  void bind_replica(TestSite& source, const std::string& name = "lake") {
    const ConsumerChange consumer{ConsumerChange::Action::restart, consumer_name(), true, true};
    EXPECT_TRUE(source.execute(ChangeConsumers{.bucket = source.bucket, .consumers = {consumer}}));
    const BoundBucket start = source.bound();
    Binding binding{.bucket = bucket,
                    .name = name,
                    .uuid = start.binding.uuid,
                    .self = self.id,
                    .terms = start.binding.terms,
                    .sync = SyncState{}};
    Transaction changes(machine.state);
    Progress progress = machine.progress();
    Sets sets = Sets::load(machine.state).value();
    Outcome outcome;
    Context context{changes, progress, sets, outcome, {1, progress.applied_index}, machine.now_ms, machine.now_ms};
    EXPECT_TRUE(restart_log(context, bucket, start.head, start.total_bytes));
    EXPECT_TRUE(store_binding(context, binding));
    machine.state.commit(changes);
  }

  /// Moves this site's consumer at `source` to its position, and trims that log.
  void acknowledge(TestSite& source) const {
    const ListConsumers query{.scope = source.bucket, .name_prefix = consumer_name()};
    Consumer consumer = source.read(query).value().rows.at(0).consumer;
    consumer.cursor = head();
    consumer.scanning = bound().binding.sync.has_value();
    EXPECT_TRUE(source.execute(AdvanceConsumer{source.bucket, consumer}));
    EXPECT_TRUE(source.execute(TrimChanges{source.bucket}));
  }

  std::vector<KeyedVersion> versions() const { return read(ScanVersions{.bucket = bucket}).value().rows; }

  BodyRef write_extent(const std::string& bytes) {
    const ExtentId id{lease_, extents_.size() + 1};
    extents_[id] = bytes;
    return extent_body(id, bytes.size());
  }
  PutObject put_of(const std::string& key, const std::string& bytes) {
    PutObject put = put_inline(bucket, key, bytes);
    if (!bytes.empty()) put.body = write_extent(bytes);
    return put;
  }

  /// Errc::source_changed if the record names bytes without a reference.
  Result<std::string> read_bytes(const Object& record) const {
    std::string bytes;
    if (record.is_remote()) {
      const Uuid& id = record.tiered->slices.at(0).object;
      if (load_tier_object(machine.state, id).value().value().references == 0) return Errc::source_changed;
      return tier_objects_.at(id);
    }
    TRY_LET(const FoundObject found, read(FindHeldBytes{bucket, record}));
    auto body = found.inline_bodies.begin();
    for (const Slice& slice : record.slices) {
      bytes += slice.is_inline() ? std::string(as_text((body++)->bytes)) : extents_.at(slice.extent);
    }
    return bytes;
  }

  void move_to_tier(const KeyedVersion& version) {
    Uuid id;
    id.bytes[1] = static_cast<std::uint8_t>(tier_objects_.size());
    id.bytes[2] = static_cast<std::uint8_t>(1 + (tier_objects_.size() >> 8));
    const std::uint64_t size = version.object.size_bytes;
    tier_objects_[id] = read_bytes(version.object).value();
    EXPECT_TRUE(execute(BeginTierUpload{.tier = "cold", .object = id, .payload_bytes = size}));
    const VersionMove move{expect_unchanged(version), {{id, size, 0, size}}};
    EXPECT_EQ(execute(MoveVersions{.bucket = bucket, .tier = "cold", .moves = {move}}).value().at(0), std::nullopt);
  }

  std::uint64_t held_bytes() { return execute(TrimChanges{bucket}).value().status.held_bytes; }

  Machine machine;
  SiteRef self;
  BucketId bucket;

 private:
  template <class Response>
  static Result<Response> typed(const Result<TypedResponse>& response) {
    if (!response) return response.error();
    return std::any_cast<Response>(response->value);
  }
  std::string consumer_name() const { return std::string(kPeerConsumerPrefix) + to_string(self.id); }

  LeaseId lease_;
  std::map<ExtentId, std::string> extents_;
  std::map<Uuid, std::string> tier_objects_;
};

}  // namespace firn::metadata
