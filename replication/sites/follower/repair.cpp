#include "firn/replication/repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "control/local_buckets.h"
#include "control/site_view.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/replication/feed.h"
#include "firn/replication/peers.h"
#include "follower/resync.h"

namespace firn::replication {

using metadata::Binding;
using metadata::BoundBucket;
using metadata::EntryChange;
using metadata::Problem;
using metadata::Relation;

namespace {

constexpr std::chrono::milliseconds kBeginTimeout{10'000};

Task<std::optional<metadata::Entry>> read_entry(metadata::Client& client, BucketId bucket, std::string_view kind) {
  return client.read(metadata::GetEntry{.scope = bucket, .kind = std::string(kind)});
}

Task<metadata::Revision> change_entry(metadata::Client& client, BucketId bucket, EntryChange change) {
  return metadata::change_entries(client, {.scope = bucket, .changes = {std::move(change)}});
}

/// The sequence number after which changes may exist only in the replica. When in doubt it is too low, which keeps
/// more.
Result<std::optional<std::uint64_t>> fork_of(const follower::Copies& copies, const BoundBucket& source,
                                             follower::Resync resync) {
  const Binding& own = copies.replica.binding;
  const bool requested = resync.reason == follower::Resync::Reason::requested;
  const Relation relation = metadata::relate(copies.replica, source);
  if (metadata::outranks(own.terms.back(), source.binding.terms.back())) {
    return client_error(Errc::site_conflict, "the source has an older term than this site");
  }
  if (!requested && (relation.kind == Relation::Kind::ahead || relation.kind == Relation::Kind::diverged)) {
    return client_error(Errc::site_conflict, "the source does not have all changes of this site");
  }
  std::optional<std::uint64_t> fork;
  // No client has seen a bucket in its first sync.
  if (own.sync) return fork;
  const auto lower_to = [&fork](std::uint64_t sequence) { fork = std::min(fork.value_or(sequence), sequence); };
  if (relation.kind == Relation::Kind::forked || relation.kind == Relation::Kind::diverged) lower_to(relation.fork);
  const bool unexplained = !fork && own.problem.kind == Problem::Kind::diverged;
  if (resync.hash_differs || unexplained || relation.kind == Relation::Kind::ahead) {
    lower_to(own.terms.back().start.sequence);
  }
  if (copies.shadow && copies.shadow->binding.fork) lower_to(*copies.shadow->binding.fork);
  return fork;
}

Task<follower::Copies> find_replica(metadata::Client& client, const std::string& name) {
  const auto bucket = co_await client.find_bucket(name);
  if (bucket.code() == Errc::no_such_bucket) co_return client_error(Errc::no_such_bucket, "There is no bucket " + name);
  if (!bucket) co_return bucket.error();
  CO_TRY_LET(auto copies, co_await follower::read_copies(client, bucket->id));
  if (!copies) {
    co_return client_error(Errc::site_conflict,
                           fmt::format("Bucket {} is not a replica at this site. Run the command at a replica.", name));
  }
  co_return *std::move(copies);
}

/// Lets this site replicate a deleted bucket that its writer has restored. Returns that writer, if there is one.
Task<std::optional<std::string>> accept_restored_bucket(const Services& services, const std::string& name) {
  std::optional<std::string> writer;
  const auto bucket = co_await services.metadata.find_bucket(name);
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  if (bucket.code() != Errc::no_such_bucket || !membership) co_return writer;
  CO_TRY_LET(const auto records, co_await list_all_deleted(services.metadata));
  CO_TRY_LET(auto summaries, co_await read_summaries(services, *membership));
  const Views views = views_of(std::move(summaries));
  for (const DeletedRecord& record : records) {
    if (record.bucket.name != name) continue;
    const BoundBucket* copy = best_source(membership->set, views, {.name = name, .uuid = record.bucket.uuid}).bucket;
    if (copy == nullptr || metadata::is_deleted_by(*copy, record.bucket)) continue;
    CO_TRY(co_await forget_deleted(services.metadata, record));
    writer = copy->binding.terms.back().writer.name;
  }
  co_return writer;
}

}  // namespace

namespace follower {

Task<std::optional<VersionName>> read_skipped(metadata::Client& client, BucketId replica) {
  CO_TRY_LET(const auto entry, co_await read_entry(client, replica, kStuckKind));
  std::optional<VersionName> skipped;
  if (!entry) co_return skipped;
  CO_TRY_LET(StuckVersion stuck, metadata::decode_value<StuckVersion>(entry->value));
  if (stuck.skip) skipped = std::move(stuck.name);
  co_return skipped;
}

Task<> record_stuck(metadata::Client& client, BucketId replica, VersionName name) {
  CO_TRY_LET(const auto entry, co_await read_entry(client, replica, kStuckKind));
  if (entry) {
    const auto known = metadata::decode_value<StuckVersion>(entry->value);
    if (known && known->name == name) co_return Unit{};
  }
  const EntryChange change{.action = EntryChange::Action::put,
                           .kind = std::string(kStuckKind),
                           .value = metadata::encode_value(StuckVersion{.name = std::move(name)})};
  CO_TRY(co_await change_entry(client, replica, change));
  co_return Unit{};
}

Task<bool> must_refetch(metadata::Client& client, BucketId replica) {
  CO_TRY_LET(const auto entry, co_await read_entry(client, replica, kRefetchKind));
  const bool refetch = entry && entry->value == std::to_string(replica.value);
  co_return refetch;
}

Task<std::optional<Copies>> read_copies(metadata::Client& client, BucketId replica) {
  metadata::GetBinding query{.bucket = replica};
  auto own = co_await client.read(query);
  std::optional<Copies> copies;
  if (!own && own.code() != Errc::no_such_bucket) co_return own.error();
  if (!own || !*own || (*own)->binding.role != Binding::Role::replica) co_return copies;
  copies.emplace().replica = **std::move(own);
  query.bucket = copies->replica.binding.counterpart;
  if (query.bucket == BucketId{}) co_return copies;
  CO_TRY_LET(auto shadow, co_await client.read(query));
  if (shadow && shadow->binding.role == Binding::Role::shadow) copies->shadow = std::move(shadow);
  co_return copies;
}

Task<BoundBucket> begin_resync(const Services& services, const Copies& copies, const Member& source, Resync resync) {
  const Binding& own = copies.replica.binding;
  const BeginSync request{.bucket = {.name = own.name, .uuid = own.uuid}};
  const CallOptions options{.timeout = kBeginTimeout};
  CO_TRY_LET(metadata::SyncStart start, co_await services.peers.call(source, request, options));
  if (start.uuid != own.uuid || start.terms.empty())
    co_return error(Errc::bad_digest, "the start of a scan is invalid");
  // The summary that led here may be stale, so the state that will be scanned decides.
  const BoundBucket theirs{.binding = {.name = own.name, .uuid = own.uuid, .self = source.id, .terms = start.terms},
                           .head = start.position};
  CO_TRY_LET(auto fork, fork_of(copies, theirs, resync));
  if (resync.keeps_all && !own.sync) fork = 0;
  if (!own.sync) {
    // The shadow will replace the replica, and only the changes after the fork are kept aside.
    const Relation::Kind relation = metadata::relate(copies.replica, theirs).kind;
    CO_TRY(FIRN_INVARIANT(fork || relation == Relation::Kind::equal || relation == Relation::Kind::behind));
    const auto earlier_fork = copies.shadow ? copies.shadow->binding.fork : std::nullopt;
    CO_TRY(FIRN_INVARIANT(!earlier_fork || (fork && *fork <= *earlier_fork)));
  }
  CO_TRY_LET(BoundBucket shadow,
             co_await metadata::create_shadow(services.metadata, own.bucket, std::move(start), fork));
  constexpr std::string_view kReasons[]{"its change log was trimmed", "it has a newer term", "an operator requested it",
                                        "this site's metadata was recovered",
                                        "it skipped versions while this site was full"};
  log::warn("bucket {}: resync from site {} started, because {}{}", own.name, source.name,
            kReasons[static_cast<std::size_t>(resync.reason)], fork ? "; this site's own changes are kept aside" : "");
  if (own.problem.kind != Problem::Kind::none) {
    const metadata::ChangeBinding clear{.bucket = own.bucket, .problem = Problem{}};
    CO_TRY(co_await services.metadata.execute(clear));
  }
  co_return shadow;
}

}  // namespace follower

Task<VersionName> skip_stuck_version(const Services& services, std::string bucket) {
  CO_TRY_LET(const follower::Copies copies, co_await find_replica(services.metadata, bucket));
  const Binding& own = copies.replica.binding;
  CO_TRY_LET(const auto entry, co_await read_entry(services.metadata, own.bucket, follower::kStuckKind));
  if (!entry || own.problem.kind != Problem::Kind::unreadable) {
    co_return client_error(Errc::site_conflict,
                           fmt::format("Bucket {} is not stuck at an unreadable version.", bucket));
  }
  CO_TRY_LET(auto stuck, metadata::decode_value<follower::StuckVersion>(entry->value));
  stuck.skip = true;
  const EntryChange change{.action = EntryChange::Action::put,
                           .kind = std::string(follower::kStuckKind),
                           .value = metadata::encode_value(stuck),
                           .expected = entry->revision};
  const auto changed = co_await change_entry(services.metadata, own.bucket, change);
  if (changed.code() == Errc::revision_mismatch) {
    co_return client_error(Errc::site_conflict, "The stuck version has changed. Check the status, and try again.");
  }
  if (!changed) co_return changed.error();
  log::warn("bucket {}: an operator skips version {} of {}", bucket, metadata::to_string(stuck.name.version),
            stuck.name.key);
  co_return std::move(stuck.name);
}

Task<StartedResync> start_resync(const Services& services, std::string bucket, bool refetch) {
  CO_TRY_LET(auto restorer, co_await accept_restored_bucket(services, bucket));
  if (restorer) {
    StartedResync first_sync{.source = *std::move(restorer)};
    co_return first_sync;
  }
  CO_TRY_LET(const follower::Copies copies, co_await find_replica(services.metadata, bucket));
  CO_TRY_LET(const auto membership, co_await read_membership(services.metadata));
  const Binding& own = copies.replica.binding;
  const metadata::SiteRef& writer = own.fence ? own.fence->writer : own.terms.back().writer;
  const Member* source = membership ? membership->set.find(writer.id) : nullptr;
  if (!source || writer.id == own.self) {
    co_return client_error(Errc::site_conflict, fmt::format("No other site writes bucket {}.", bucket));
  }
  const EntryChange change{.action = EntryChange::Action::put,
                           .kind = std::string(follower::kRefetchKind),
                           .value = refetch ? std::to_string(own.bucket.value) : std::string()};
  CO_TRY(co_await change_entry(services.metadata, own.bucket, change));
  const follower::Resync resync{.reason = follower::Resync::Reason::requested};
  const auto shadow = co_await follower::begin_resync(services, copies, *source, resync);
  if (!shadow) {
    const Error& failure = shadow.error();
    co_return client_error(failure.code, fmt::format("Cannot resync bucket {} from site {}: {}", bucket, source->name,
                                                     follower::describe(failure)));
  }
  StartedResync started{.source = source->name, .keeps_own_changes = shadow->binding.fork.has_value()};
  co_return started;
}

}  // namespace firn::replication
