#include "control/bucket_pass.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "control/consumers.h"
#include "control/local_buckets.h"
#include "firn/base/log.h"
#include "firn/gateway/journal.h"

namespace firn::replication {
namespace {

using metadata::Binding;
using metadata::BoundBucket;
using metadata::DeletedBucket;
using RelationKind = metadata::Relation::Kind;

/// A peer may be creating its replica while its summary does not show the bucket yet.
constexpr std::chrono::milliseconds kDeletedAgeMin{60'000};
/// For each metadata group.
constexpr std::size_t kArchivedDeletionsMax = 1000;

Task<> fence(metadata::Client& client, const BoundBucket& own, metadata::Term term) {
  const metadata::ChangeBinding command{.bucket = own.binding.bucket, .fence = term};
  CO_TRY_LET(const BoundBucket after, co_await client.execute(command));
  if (is_writer(own) && !is_writer(after)) {
    log::warn("bucket {} is now read-only: site {} writes it in term {}", own.binding.name, term.writer.name,
              term.number);
  }
  co_return Unit{};
}

void follow(const Membership& membership, const Views& views, const BoundBucket& own, Followers& followers) {
  const Binding& binding = own.binding;
  const Source source = best_source(membership.set, views, binding);
  if (source.site == nullptr) return;
  // The source does not know yet that it was replaced.
  if (metadata::outranks(highest_term(binding, views), source.bucket->binding.terms.back())) return;
  const RelationKind relation = metadata::relate(own, *source.bucket).kind;
  if (relation == RelationKind::ahead && !is_writer(*source.bucket)) return;
  const bool has_shadow = binding.counterpart != BucketId{};
  if (relation != RelationKind::equal || binding.sync || has_shadow ||
      binding.problem.kind != metadata::Problem::Kind::none) {
    followers.follow(own, *source.site, *source.bucket);
  }
}

/// A later pass tries again while the bucket's journal needs its change log.
Task<> retire_replica(metadata::Client& client, const BoundBucket& own, const DeletedBucket& deleted) {
  const BucketId bucket = own.binding.bucket;
  CO_TRY_LET(gateway::Journal journal, co_await gateway::read_journal(client, bucket));
  if (journal.awaits_changes()) co_return Unit{};
  // The log of a deleted bucket is gone, so a replica that is behind never gets the rest.
  if (journal.is_configured() && own.head != deleted.last) {
    journal.configuration.bucket_id = bucket;
    const std::uint64_t missed = std::max(deleted.last.sequence, own.head.sequence + 1) - own.head.sequence;
    CO_TRY(co_await gateway::report_missed_end(client, journal.configuration, missed));
  }
  co_return co_await metadata::retire_deleted(client, bucket, deleted);
}

Task<> serve_replicas(const Services& services, const Membership& membership, const Views& views,
                      std::vector<BoundBucket> buckets, Followers& followers) {
  CO_TRY(co_await mark_incomplete(services.metadata, buckets));
  std::vector<Task<>> retirements;
  for (const BoundBucket& own : buckets) {
    if (is_shadow(own) || !membership.own().takes(own.binding.name)) continue;
    const DeletedBucket* deleted = valid_deletion(views, own.binding.uuid);
    if (deleted != nullptr && metadata::is_deleted_by(own, *deleted)) {
      retirements.push_back(retire_replica(services.metadata, own, *deleted));
    } else if (!is_writer(own)) {
      follow(membership, views, own, followers);
    }
  }
  co_return co_await run_all(services.runtime, std::move(retirements));
}

bool is_needed(const Membership& membership, const Views& views, const DeletedBucket& deleted) {
  return std::ranges::any_of(membership.set.members, [&](const Member& peer) {
    if (peer.id == membership.self || !peer.takes(deleted.name)) return false;
    const SiteView* view = find_view(views, peer.id);
    if (view == nullptr) return true;
    const BoundBucket* copy = view->copy(deleted.uuid);
    return copy != nullptr && !is_newer_than(*copy, deleted);
  });
}

Task<> archive_deletions(const Services& services, const Membership& membership, const Views& views,
                         metadata::GroupId group) {
  CO_TRY_LET(const auto records, co_await list_deleted(services.metadata, group));
  const UnixMs old_ms = system_clock_source().now_unix_ms() - kDeletedAgeMin.count();
  std::vector<Task<>> tasks;
  for (const DeletedRecord& record : records) {
    if (record.stored_ms > old_ms || is_needed(membership, views, record.bucket)) continue;
    tasks.push_back(move_deleted(services.metadata, record, Shelf::archived));
  }
  if (tasks.empty()) co_return Unit{};
  CO_TRY(co_await run_all(services.runtime, std::move(tasks)));
  CO_TRY_LET(auto archived, co_await list_deleted(services.metadata, group, Shelf::archived));
  std::ranges::sort(archived, std::greater{}, &DeletedRecord::stored_ms);
  std::vector<Task<>> removals;
  for (std::size_t i = kArchivedDeletionsMax; i < archived.size(); ++i) {
    removals.push_back(forget_deleted(services.metadata, archived[i]));
  }
  co_return co_await run_all(services.runtime, std::move(removals));
}

}  // namespace

Task<> fence_buckets(const Services& services, const std::vector<BoundBucket>& buckets, const Views& views) {
  std::vector<Task<>> tasks;
  for (const BoundBucket& own : buckets) {
    if (is_shadow(own)) continue;
    const metadata::Term& highest = highest_term(own.binding, views);
    if (metadata::outranks(highest, known_term(own.binding))) tasks.push_back(fence(services.metadata, own, highest));
  }
  return run_all(services.runtime, std::move(tasks));
}

Task<> mark_unchecked(const Services& services, const std::vector<BoundBucket>& buckets,
                      metadata::RecoveredBuckets& recovered) {
  const metadata::Problem problem{.kind = metadata::Problem::Kind::failing, .message = std::string(kUncheckedProblem)};
  std::vector<Task<>> tasks;
  for (const BoundBucket& own : buckets) {
    const Binding& binding = own.binding;
    if (binding.role != Binding::Role::replica || binding.counterpart != BucketId{} ||
        binding.problem.kind != metadata::Problem::Kind::none) {
      continue;
    }
    CO_TRY_LET(const bool unchecked, co_await recovered.contains(services.metadata, binding.bucket));
    const metadata::ChangeBinding command{.bucket = binding.bucket, .problem = problem};
    if (unchecked) tasks.push_back(propose(services.metadata, command));
  }
  co_return co_await run_all(services.runtime, std::move(tasks));
}

Task<std::size_t> reconcile_group(const Services& services, const Membership& membership, const Views& views,
                                  metadata::GroupId group, PassState state) {
  CO_TRY_LET(LocalBuckets local, co_await list_local_buckets(services.metadata, group));
  // A step that fails, as on full drives, must not keep the others from running.
  std::vector<Result<>> steps;
  steps.push_back(co_await mark_unchecked(services, local.bound, state.recovered));
  steps.push_back(co_await fence_buckets(services, local.bound, views));
  // Without its fence, a replica that replays an old switchover to this site would accept writes.
  if (steps.back()) steps.push_back(co_await serve_replicas(services, membership, views, local.bound, state.followers));
  const Result<bool> bound = co_await bind_pending(services, membership, local.unbound);
  if (bound.value_or(true)) {
    CO_TRY_LET(local.bound, co_await list_bindings(services.metadata, group));
  }
  steps.push_back(co_await keep_consumers(services, membership, views, group, local.bound));
  steps.push_back(co_await archive_deletions(services, membership, views, group));
  if (!bound) co_return bound.error();
  for (const Result<>& step : steps) CO_TRY(step);
  co_return local.bound.size() + local.unbound.size();
}

}  // namespace firn::replication
