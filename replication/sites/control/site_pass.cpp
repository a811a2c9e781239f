#include "control/site_pass.h"

#include <algorithm>
#include <functional>
#include <unordered_map>
#include <utility>

#include "control/contact.h"
#include "control/local_buckets.h"
#include "control/peer_rights.h"
#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/replication/feed.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using std::chrono::steady_clock;

/// How often a contact is stored while the peer's summary changes, and while it does not.
constexpr UnixMs kBusyContactMs = 5'000;
constexpr UnixMs kIdleContactMs = 60'000;
/// Each attempt to create a replica costs the source a command.
constexpr std::chrono::seconds kCreateRetry{5};
/// The source and the records of deletions are chosen again after this many buckets.
constexpr std::size_t kCreationsMax = 256;

/// Announces the archived deletions of buckets that a peer has again. Returns whether there were any.
Task<bool> announce_deletions(const Services& services, const Member& self, const SiteView& own, const Views& peers) {
  std::unordered_map<Uuid, const BoundBucket*> unknown;
  for (const auto& view : peers) {
    for (const BoundBucket& theirs : view->summary().buckets) {
      const Uuid& uuid = theirs.binding.uuid;
      if (own.copy(uuid) != nullptr || own.deleted(uuid) != nullptr || !self.takes(theirs.binding.name)) continue;
      unknown[uuid] = &theirs;
    }
  }
  if (unknown.empty()) co_return false;
  const Groups all;
  CO_TRY_LET(const auto archived, co_await list_deleted(services.metadata, all, Shelf::archived));
  std::vector<Task<>> tasks;
  for (const DeletedRecord& record : archived) {
    const auto copy = unknown.find(record.bucket.uuid);
    if (copy == unknown.end() || !was_restored_after(*copy->second, record.bucket)) continue;
    tasks.push_back(move_deleted(services.metadata, record, Shelf::announced));
  }
  const bool any = !tasks.empty();
  CO_TRY(co_await run_all(services.runtime, std::move(tasks)));
  co_return any;
}

}  // namespace

Task<std::size_t> SitePass::run(const Membership& membership) {
  const Views views = watch_.views();
  const Result<> merged = co_await merge(membership, views);
  CO_TRY_LET(Summary summary, co_await summarize(services_, membership));
  const auto own = std::make_shared<const SiteView>(membership.self, std::move(summary));
  const Result<bool> announced = co_await announce_deletions(services_, membership.own(), *own, views);
  if (announced && !*announced) start_creations(membership, views, own);
  CO_TRY(co_await store_contacts(membership, *own));
  CO_TRY(announced);
  CO_TRY(merged);
  co_return own->summary().buckets.size();
}

boost::asio::awaitable<void> SitePass::stop() {
  stopping_ = true;
  co_await wait_until(services_.runtime, [this] { return busy_sources_.empty(); });
}

Task<> SitePass::merge(const Membership& membership, const Views& views) {
  const std::function<Result<>(SiteSet&)> change = [&views](SiteSet& set) -> Result<> {
    for (const auto& view : views) merge_from_peer(set, view->site(), view->summary().set);
    return {};
  };
  CO_TRY_LET(const Membership merged, co_await change_site_set(services_.metadata, change));
  if (merged.own().removed && !membership.own().removed) {
    log::warn("this site was removed from its set; its replicas stay read-only until: firn site remove {}",
              merged.own().name);
  }
  co_return Unit{};
}

Task<> SitePass::store_contacts(const Membership& membership, const SiteView& own) {
  if (membership.own().removed) co_return Unit{};
  for (const Member& peer : membership.peers()) {
    const PeerWatch::Seen seen = watch_.last_seen(peer.id);
    PeerWatch::Seen& stored = stored_[peer.id];
    if (!seen.view || seen.time_ms == stored.time_ms) continue;
    const UnixMs period_ms = seen.view == stored.view ? kIdleContactMs : kBusyContactMs;
    if (seen.reachable && stored.reachable && seen.time_ms - stored.time_ms < period_ms) continue;
    CO_TRY(co_await store_contact(services_.metadata, peer.id, make_contact(seen.time_ms, *seen.view, own)));
    stored = seen;
  }
  co_return Unit{};
}

void SitePass::start_creations(const Membership& membership, const Views& peers,
                               const std::shared_ptr<const SiteView>& own) {
  std::erase_if(not_before_, [now = steady_clock::now()](const auto& each) { return each.second <= now; });
  Views all = peers;
  all.push_back(own);
  for (const auto& view : peers) {
    const Member* source = membership.set.find(view->site());
    if (source == nullptr || busy_sources_.contains(source->id)) continue;
    std::vector<Missing> missing;
    for (const BoundBucket& theirs : view->summary().buckets) {
      const metadata::Binding& binding = theirs.binding;
      if (own->copy(binding.uuid) != nullptr || not_before_.contains(binding.uuid)) continue;
      if (!membership.own().takes(binding.name) || valid_deletion(all, binding.uuid) != nullptr) continue;
      if (knows_lost_deletion(*own, theirs)) continue;
      if (best_source(membership.set, peers, binding).bucket != &theirs) continue;
      if (metadata::outranks(highest_term(binding, all), binding.terms.back())) continue;
      // The writer may have deleted the bucket while this source was no member. It must not return by itself.
      const SiteView* writer = find_view(all, binding.terms.back().writer.id);
      if (writer != nullptr && writer->copy(binding.uuid) == nullptr) continue;
      missing.push_back({binding.name, binding.uuid});
      not_before_[binding.uuid] = Time::max();
      if (missing.size() == kCreationsMax) break;
    }
    if (missing.empty()) continue;
    busy_sources_.insert(source->id);
    spawn_quiet(services_.runtime.io(0), create_all(*source, membership.self, std::move(missing)));
  }
}

boost::asio::awaitable<void> SitePass::create_all(Member source, Uuid self, std::vector<Missing> missing) {
  std::vector<Task<>> tasks;
  tasks.reserve(missing.size());
  for (Missing& each : missing) tasks.push_back(create(source, self, each));
  const Result<> created = co_await run_all(services_.runtime, std::move(tasks));
  if (!created && created.code() != Errc::cancelled) {
    log::warn("cannot create a replica from site {}: {}", source.name, problem_text(created.error()));
  }
  for (const Missing& each : missing) {
    not_before_[each.uuid] = each.failed ? steady_clock::now() + kCreateRetry : Time{};
  }
  busy_sources_.erase(source.id);
}

Task<> SitePass::create(const Member& source, Uuid self, Missing& missing) {
  if (stopping_) co_return Errc::cancelled;
  // The status reports a conflict. BeginSync would also move the consumer of a replica that exists by now.
  CO_TRY_LET(const Occupant occupant, co_await find_occupant(services_.metadata, missing.name));
  missing.failed = occupant.has_contents;
  if (occupant.bound || occupant.has_contents) co_return Unit{};
  const BeginSync request{.bucket = {.name = missing.name, .uuid = missing.uuid}};
  auto start = co_await services_.peers.call(source, request);
  // The remaining buckets would each wait for the same timeout.
  if (start.code() == Errc::site_unreachable) co_return Errc::cancelled;
  missing.failed = true;
  if (!start) co_return start.error();
  if (start->uuid != missing.uuid) co_return error(Errc::bad_digest, "the site began the sync of another bucket");
  CO_TRY(co_await metadata::create_replica(services_.metadata, missing.name, self, *std::move(start)));
  missing.failed = false;
  log::info("bucket {} is now a replica; syncing it from site {}", missing.name, source.name);
  co_return Unit{};
}

}  // namespace firn::replication
