#include "control/consumers.h"

#include <algorithm>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "control/local_buckets.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/replay.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using metadata::Consumer;
using metadata::Position;
using Action = metadata::ConsumerChange::Action;
using RelationKind = metadata::Relation::Kind;
using ConsumersByBucket = std::unordered_map<BucketId, std::vector<Consumer>>;

Task<ConsumersByBucket> list_peer_consumers(metadata::Client& client, metadata::GroupId group) {
  ConsumersByBucket consumers;
  const BucketId scope = metadata::group_scope(group);
  CO_TRY_LET(const auto rows, co_await metadata::list_consumers(client, scope, metadata::kPeerConsumerPrefix));
  for (const metadata::ConsumerStatus& row : rows) consumers[row.consumer.bucket].push_back(row.consumer);
  co_return consumers;
}

/// The position up to which the peer no longer needs this log. Nothing if its copy has another history.
std::optional<Position> needless_through(const BoundBucket& own, const BoundBucket& theirs) {
  const RelationKind relation = metadata::relate(theirs, own).kind;
  if (relation == RelationKind::equal || relation == RelationKind::behind) return theirs.head;
  // A peer that is ahead of the writer has changes that the writer has lost. Its resync needs the consumer unmoved.
  if (!is_writer(own) && metadata::relate(own, theirs).kind == RelationKind::behind) return own.head;
  return std::nullopt;
}

Task<> advance(metadata::Client& client, Consumer consumer, Position target, bool scanning) {
  if (target != consumer.cursor) {
    const metadata::LocatePosition query{.bucket = consumer.bucket, .position = target};
    CO_TRY_LET(const metadata::LocatedPosition located, co_await client.read(query));
    if (located.kind != metadata::LocatedPosition::Kind::in_log) co_return Unit{};
  }
  consumer.cursor = target;
  consumer.scanning = scanning;
  const metadata::AdvanceConsumer command{.bucket = consumer.bucket, .consumer = consumer};
  const auto advanced = co_await client.execute(command);
  if (!advanced && advanced.code() != Errc::consumer_lost) co_return advanced.error();
  co_return Unit{};
}

/// Collects the commands for the consumers of one group.
struct Plan {
  metadata::Client& client;
  const Membership& membership;
  const Views& views;
  std::vector<Task<>> tasks;

  void visit(const BoundBucket& own, std::vector<Consumer> consumers) {
    metadata::ChangeConsumers command{.bucket = own.binding.bucket};
    for (const Member& peer : membership.set.members) {
      if (peer.id == membership.self || membership.own().removed || !peer.takes(own.binding.name)) continue;
      const std::string name = std::string(metadata::kPeerConsumerPrefix) + to_string(peer.id);
      const auto consumer = std::ranges::find(consumers, name, &Consumer::name);
      if (consumer == consumers.end()) {
        // It counts as scanning until a summary shows the peer's complete copy.
        command.consumers.push_back({.action = Action::add, .name = name, .scan = true, .holds_bytes = true});
        continue;
      }
      if (const SiteView* view = find_view(views, peer.id)) follow_peer(own, *view, *consumer, command);
      consumers.erase(consumer);
    }
    for (const Consumer& unused : consumers)
      command.consumers.push_back({.action = Action::remove, .name = unused.name});
    if (!command.consumers.empty()) tasks.push_back(propose(client, std::move(command)));
  }

  /// A summary may be older than a BeginSync. Its position is then below the cursor, and the consumer stays.
  void follow_peer(const BoundBucket& own, const SiteView& view, const Consumer& consumer,
                   metadata::ChangeConsumers& command) {
    const BoundBucket* shadow = view.shadow(own.binding.uuid);
    const BoundBucket* theirs = shadow != nullptr ? shadow : view.copy(own.binding.uuid);
    if (theirs == nullptr) return;
    const std::optional<Position> target = needless_through(own, *theirs);
    if (!target) return;
    if (consumer.lost) {
      command.consumers.emplace_back(metadata::restart_at_head(consumer)).scan = true;
      return;
    }
    const bool scanning = theirs->binding.sync.has_value();
    if (target->sequence > consumer.cursor.sequence || (*target == consumer.cursor && scanning != consumer.scanning)) {
      tasks.push_back(advance(client, consumer, *target, scanning));
    }
  }
};

}  // namespace

Task<> keep_consumers(const Services& services, const Membership& membership, const Views& views,
                      metadata::GroupId group, const std::vector<BoundBucket>& buckets) {
  CO_TRY_LET(ConsumersByBucket consumers, co_await list_peer_consumers(services.metadata, group));
  Plan plan{services.metadata, membership, views, {}};
  for (const BoundBucket& own : buckets) {
    if (!is_shadow(own) && !own.binding.sync) plan.visit(own, std::move(consumers[own.binding.bucket]));
  }
  co_return co_await run_all(services.runtime, std::move(plan.tasks));
}

Task<> enroll_buckets(const Services& services, const Membership& membership) {
  const Views none;
  for (metadata::GroupId group; group.value < services.metadata.groups(); ++group.value) {
    CO_TRY_LET(const LocalBuckets local, co_await list_local_buckets(services.metadata, group));
    CO_TRY(co_await bind_pending(services, membership, local.unbound));
    CO_TRY_LET(const auto bound, co_await list_bindings(services.metadata, group));
    CO_TRY(co_await keep_consumers(services, membership, none, group, bound));
  }
  co_return Unit{};
}

}  // namespace firn::replication
