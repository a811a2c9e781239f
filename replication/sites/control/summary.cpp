// Serves this site's summary and its inspections, and reads the summaries of the peers.
#include "firn/replication/summary.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "control/inspection.h"
#include "control/local_buckets.h"
#include "control/peer_rights.h"
#include "control/site_view.h"
#include "firn/hash/checksum.h"
#include "firn/metadata/replay.h"
#include "firn/objects/names.h"
#include "firn/replication/calls.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using metadata::DeletedBucket;

/// A former writer must learn of its successor, also after its removal or a change of its bucket list.
bool may_see(const Member& caller, const std::string& name, const std::vector<metadata::Term>& terms) {
  if (caller.takes(name)) return true;
  return std::ranges::any_of(terms, [&caller](const metadata::Term& term) { return term.writer.id == caller.id; });
}

template <class Message>
void add_to_digest(std::uint64_t& digest, const Message& message) {
  digest = xxh3(as_bytes(metadata::wire::encode(message)), digest);
}

/// Leaves out what the caller may not see, and the shards that it has.
void narrow(Summary& summary, const Member& caller, const std::vector<std::uint64_t>& known) {
  std::erase_if(summary.buckets,
                [&](const BoundBucket& each) { return !may_see(caller, each.binding.name, each.binding.terms); });
  std::erase_if(summary.deleted, [&](const DeletedBucket& each) { return !may_see(caller, each.name, each.terms); });
  std::erase_if(summary.pending, [&](const std::string& name) { return !caller.takes(name); });
  summary.digests.assign(kSummaryShards + 1, 0);
  for (const BoundBucket& bucket : summary.buckets) add_to_digest(summary.digests[shard_of(bucket)], bucket);
  add_to_digest(summary.digests.back(), summary.set);
  for (const DeletedBucket& bucket : summary.deleted) add_to_digest(summary.digests.back(), bucket);
  if (known.size() != summary.digests.size()) return;
  std::erase_if(summary.buckets,
                [&](const BoundBucket& each) { return known[shard_of(each)] == summary.digests[shard_of(each)]; });
}

Task<Summary> serve_summary(const Services& services, const Caller& caller, const ReadSummary& request) {
  CO_TRY_LET(Summary summary, co_await summarize(services, caller.membership, request.with_pending));
  const std::function<Result<>()> work = [&]() -> Result<> {
    narrow(summary, caller.peer, request.known);
    return {};
  };
  CO_TRY(co_await run_blocking(services.runtime, work));
  co_return summary;
}

Task<BucketFacts> inspect(metadata::Client& client, const BucketQuestion& question) {
  BucketFacts facts;
  CO_TRY_LET(Occupant occupant, co_await find_occupant(client, question.name));
  if (!occupant.bound || occupant.bound->binding.uuid != question.uuid) {
    facts.name_taken = occupant.bound || occupant.has_contents;
    if (occupant.bound) facts.occupant = occupant.bound->binding.uuid;
    co_return facts;
  }
  facts.copy = std::move(occupant.bound);
  CO_TRY_LET(const metadata::BucketUsage usage, co_await client.usage(facts.copy->binding.bucket));
  facts.versions = usage.objects + usage.noncurrent_versions + usage.delete_markers;
  facts.bytes = usage.bytes + usage.noncurrent_bytes;
  if (question.position) {
    const metadata::LocatePosition query{.bucket = facts.copy->binding.bucket, .position = *question.position};
    CO_TRY_LET(const metadata::LocatedPosition located, co_await client.read(query));
    facts.diverged = located.kind == metadata::LocatedPosition::Kind::diverged;
    facts.next_ms = located.next_ms;
  }
  facts.now_ms = system_clock_source().now_unix_ms();
  co_return facts;
}

Task<Inspection> serve_inspection(const Services& services, const Caller& caller, const InspectBuckets& request) {
  if (request.buckets.size() > kQuestionsMax) co_return client_error(Errc::invalid_argument, "too many buckets");
  for (const BucketQuestion& question : request.buckets) {
    if (caller.peer.takes(question.name)) continue;
    co_return client_error(Errc::access_denied, "the calling site does not take this bucket");
  }
  co_return co_await inspect_buckets(services, request);
}

Task<> read_summary(const Services& services, Uuid set, ReadSummary request, PeerSummary& into) {
  into.summary = co_await services.peers.call(into.peer, request);
  if (!into.summary) co_return Unit{};
  if (auto checked = check_summary(*into.summary, set); !checked) into.summary = std::move(checked).error();
  if (into.summary) drop_foreign_buckets(*into.summary, into.peer);
  co_return Unit{};
}

}  // namespace

Task<Summary> summarize(const Services& services, const Membership& membership, bool with_pending) {
  Summary summary{.set = membership.set};
  if (with_pending) {
    CO_TRY_LET(LocalBuckets local, co_await list_local_buckets(services.metadata));
    CO_TRY_LET(const auto pending, co_await select_pending(services.metadata, membership, local.unbound));
    for (const metadata::Bucket& bucket : pending) summary.pending.push_back(bucket.name);
    summary.buckets = std::move(local.bound);
  } else {
    CO_TRY_LET(summary.buckets, co_await list_bindings(services.metadata));
  }
  CO_TRY(co_await mark_incomplete(services.metadata, summary.buckets));
  CO_TRY_LET(auto records, co_await list_deleted(services.metadata));
  for (DeletedRecord& record : records) summary.deleted.push_back(std::move(record.bucket));
  summary.now_ms = system_clock_source().now_unix_ms();
  co_return summary;
}

Result<> check_summary(const Summary& summary, const Uuid& set) {
  const auto is_bucket = [](const BoundBucket& each) {
    return !each.binding.terms.empty() && each.binding.role < metadata::Binding::Role::retired &&
           objects::check_bucket_name(each.binding.name);
  };
  const auto is_record = [](const DeletedBucket& each) { return !each.terms.empty(); };
  if (summary.set.id == set && check_site_set(summary.set) && summary.digests.size() == kSummaryShards + 1 &&
      std::ranges::all_of(summary.buckets, is_bucket) && std::ranges::all_of(summary.deleted, is_record)) {
    return {};
  }
  return client_error(Errc::bad_digest, "the site sent an invalid summary");
}

Task<std::vector<PeerSummary>> read_summaries(const Services& services, const Membership& membership,
                                              bool with_pending) {
  std::vector<PeerSummary> summaries;
  for (Member& peer : membership.peers()) summaries.push_back({std::move(peer), Errc::cancelled});
  std::vector<Task<>> tasks;
  tasks.reserve(summaries.size());
  for (PeerSummary& each : summaries) {
    tasks.push_back(read_summary(services, membership.set.id, {.with_pending = with_pending}, each));
  }
  CO_TRY(co_await run_all(services.runtime, std::move(tasks)));
  co_return summaries;
}

Task<Inspection> inspect_buckets(const Services& services, const InspectBuckets& request) {
  Inspection inspection;
  for (const BucketQuestion& question : request.buckets) {
    auto facts = co_await inspect(services.metadata, question);
    if (!facts && facts.code() != Errc::no_such_bucket) co_return facts.error();
    inspection.buckets.push_back(facts.value_or({}));
  }
  co_return inspection;
}

void serve_summaries(Calls& calls, const Services& services) {
  calls.serve<ReadSummary>(services, serve_summary);
  calls.serve<InspectBuckets>(services, serve_inspection);
}

}  // namespace firn::replication
