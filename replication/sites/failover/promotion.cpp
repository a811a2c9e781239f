#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "control/local_buckets.h"
#include "control/site_view.h"
#include "failover/selection.h"
#include "firn/base/gather.h"
#include "firn/base/log.h"
#include "firn/base/retry.h"
#include "firn/base/sleep.h"
#include "firn/metadata/former_replicas.h"
#include "firn/replication/failover.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

using namespace std::chrono_literals;
using metadata::BoundBucket;
using metadata::Term;
using Role = metadata::Binding::Role;

/// Leaves time to begin the terms within 30 seconds of the request.
constexpr std::chrono::seconds kCatchUpMax = 20s;
constexpr std::chrono::milliseconds kPollInterval = 100ms;
constexpr std::size_t kTermsPerCall = 1000;
/// A follower may apply another term between the read of a binding and the command.
constexpr int kPromotionAttemptsMax = 3;

struct NewTerm {
  Uuid bucket;
  Term term;
};

/// Tells a peer of the terms that the caller has begun, sooner than its summary would.
struct AnnounceTerms {
  static constexpr std::string_view kCall = "terms";
  using Response = Unit;
  std::vector<NewTerm> terms;
  Home home;
};

Task<> change_binding(metadata::Client& client, metadata::ChangeBinding command) {
  const auto changed = co_await client.execute(std::move(command));
  if (!changed && changed.code() != Errc::no_such_bucket) co_return changed.error();
  co_return Unit{};
}

/// Returns whether the bucket's maintenance was paused.
Task<bool> end_pause(metadata::Client& client, BucketId bucket) {
  const metadata::GetBinding binding{bucket};
  CO_TRY_LET(const auto bound, co_await client.read(binding));
  const bool promoted = bound && bound->binding.maintenance_paused;
  const metadata::ChangeBinding change{.bucket = bucket, .maintenance_paused = false};
  if (promoted) CO_TRY(co_await change_binding(client, change));
  const metadata::GetEntry mark{.scope = bucket, .kind = std::string(metadata::kDetachedKind)};
  CO_TRY_LET(const auto detached, co_await client.read(mark));
  if (!detached) co_return promoted;
  metadata::ChangeEntries removal{.scope = bucket};
  removal.changes.push_back({.action = metadata::EntryChange::Action::remove, .kind = mark.kind});
  CO_TRY(co_await client.execute(std::move(removal)));
  co_return true;
}

Task<> accept_terms(const Services& services, const Caller& caller, const AnnounceTerms& announced) {
  std::map<Uuid, const Term*> terms;
  for (const NewTerm& each : announced.terms) {
    if (each.term.writer.id == caller.peer.id) terms[each.bucket] = &each.term;
  }
  CO_TRY_LET(const BoundBuckets own, co_await select_buckets(services.metadata, std::string()));
  std::vector<Task<>> fences;
  for (const BoundBucket& bound : own) {
    const auto found = terms.find(bound.binding.uuid);
    if (found == terms.end() || !caller.peer.takes(bound.binding.name)) continue;
    if (!metadata::outranks(*found->second, highest_term(bound.binding))) continue;
    fences.push_back(change_binding(services.metadata, {.bucket = bound.binding.bucket, .fence = *found->second}));
  }
  if (!fences.empty()) log::warn("site {} was promoted to writer of {} buckets", caller.peer.name, fences.size());
  CO_TRY(co_await run_in_batches(services.runtime, std::move(fences)));
  if (announced.home.site != caller.peer.id || !caller.peer.all_buckets) co_return Unit{};
  const std::function<Result<>(SiteSet&)> adopt = [&announced](SiteSet& set) {
    if (announced.home.term > set.home.term) set.home = announced.home;
    return Unit{};
  };
  CO_TRY(co_await change_site_set(services.metadata, adopt));
  co_return Unit{};
}

/// The changes of `theirs` that a replica can still fetch.
std::uint64_t changes_ahead(const BoundBucket& own, const BoundBucket& theirs) {
  const bool complete = !theirs.binding.sync && theirs.binding.role != Role::shadow;
  if (!complete || metadata::relate(own, theirs).kind != metadata::Relation::Kind::behind) return 0;
  return theirs.head.sequence - std::min(theirs.head.sequence, own.head.sequence);
}

/// After a fork, the count includes all changes since the fork, and the bytes are an estimate.
KnownLag lag_behind(const BoundBucket& own, const BoundBucket& theirs) {
  const metadata::Relation relation = metadata::relate(own, theirs);
  const std::uint64_t common = relation.kind >= metadata::Relation::Kind::forked ? relation.fork : own.head.sequence;
  return {.changes = theirs.head.sequence - std::min(theirs.head.sequence, common),
          .bytes = theirs.total_bytes - std::min(theirs.total_bytes, own.total_bytes)};
}

class Promoter {
 public:
  Promoter(const Services& services, Membership membership, std::string bucket)
      : services_(services), membership_(std::move(membership)), bucket_(std::move(bucket)) {}

  Task<Promotion> run(bool force) {
    const auto deadline = std::chrono::steady_clock::now() + kCatchUpMax;
    CO_TRY_LET(own_, co_await select_followed(services_.metadata, membership_.own(), bucket_));
    CO_TRY(co_await read_peers());
    CO_TRY_LET(const auto deletions, co_await list_deleted(services_.metadata));
    for (const DeletedRecord& record : deletions) deleted_.insert(record.bucket.uuid);
    while (true) {
      CO_TRY_LET(own_, co_await select_followed(services_.metadata, membership_.own(), bucket_));
      if (!force || !is_catching_up() || std::chrono::steady_clock::now() >= deadline) break;
      co_await async_sleep(kPollInterval);
    }
    Promotion report = describe();
    if (!force) co_return report;
    if (!bucket_.empty() && !report.syncing.empty()) {
      co_return client_error(Errc::site_conflict, "The first sync of " + bucket_ + " has not finished.");
    }
    std::vector<Task<>> commands;
    for (const BoundBucket& bound : own_) commands.push_back(begin_term(bound.binding));
    CO_TRY(co_await run_in_batches(services_.runtime, std::move(commands)));
    // Full drives must not stop a failover.
    const Result<> confirmed = co_await confirm_deletions();
    if (!confirmed) log::warn("cannot confirm the deletions of buckets: {}", problem_text(confirmed.error()));
    if (bucket_.empty()) CO_TRY(co_await take_home());
    if (!report.buckets.empty()) log::warn("forced promotion: this site now writes {} buckets", report.buckets.size());
    CO_TRY(co_await announce(report));
    if (bucket_.empty()) CO_TRY(co_await take_over_identities(services_, membership_, reachable_peers()));
    co_return report;
  }

 private:
  struct Peer {
    PeerSummary reply;
    std::map<Uuid, const BoundBucket*> buckets = {};  ///< Empty if it is unreachable.
    Contact contact = {};
  };

  Task<> read_peers() {
    CO_TRY_LET(std::vector<PeerSummary> replies, co_await read_summaries(services_, membership_));
    peers_.reserve(replies.size());
    for (PeerSummary& reply : replies) {
      Peer& peer = peers_.emplace_back(Peer{.reply = std::move(reply)});
      if (peer.reply.summary) {
        peer.buckets = index_by_uuid(*peer.reply.summary);
        peer.contact.last_ms = system_clock_source().now_unix_ms();
      } else {
        CO_TRY_LET(peer.contact, co_await read_contact(services_.metadata, peer.reply.peer.id));
      }
    }
    co_return Unit{};
  }

  std::vector<Member> reachable_peers() const {
    std::vector<Member> reachable;
    for (const Peer& peer : peers_) {
      if (peer.reply.summary) reachable.push_back(peer.reply.peer);
    }
    return reachable;
  }

  /// The followers pull from the most advanced site in reach by themselves.
  bool is_catching_up() const {
    return std::ranges::any_of(own_, [this](const BoundBucket& own) {
      if (own.binding.role == Role::writer || own.binding.sync) return false;
      if (own.binding.problem.kind > metadata::Problem::Kind::failing) return false;
      return std::ranges::any_of(peers_, [&own](const Peer& peer) {
        const auto theirs = peer.buckets.find(own.binding.uuid);
        return peer.reply.summary && theirs != peer.buckets.end() && changes_ahead(own, *theirs->second) != 0;
      });
    });
  }

  PromotedBucket describe(const BoundBucket& own) const {
    PromotedBucket row{.name = own.binding.name,
                       .writer = highest_term(own.binding).writer.name,
                       .last_change_ms = own.head_ms,
                       .holes = own.binding.holes};
    for (const Peer& peer : peers_) {
      const auto found = peer.buckets.find(own.binding.uuid);
      const KnownLag lag = found != peer.buckets.end() ? lag_behind(own, *found->second)
                                                       : last_known_lag(peer.contact, own).value_or(KnownLag{});
      if (lag.changes <= row.missing_changes) continue;
      row.missing_changes = lag.changes;
      row.missing_bytes = lag.bytes;
      row.ahead_site = peer.reply.peer.name;
    }
    return row;
  }

  Promotion describe() const {
    Promotion report{.site = membership_.own().name};
    std::set<std::string> incomplete;
    std::set<Uuid> writers;
    for (const Peer& peer : peers_) {
      for (const auto& [uuid, theirs] : peer.buckets) {
        if (deleted_.contains(uuid)) continue;
        if (bucket_.empty() && membership_.own().takes(theirs->binding.name)) incomplete.insert(theirs->binding.name);
      }
    }
    for (const BoundBucket& own : own_) {
      if (own.binding.sync) {
        incomplete.insert(own.binding.name);
        continue;
      }
      incomplete.erase(own.binding.name);
      if (own.binding.role == Role::writer) {
        ++report.already_writable;
      } else {
        report.buckets.push_back(describe(own));
        writers.insert(highest_term(own.binding).writer.id);
      }
    }
    report.syncing.assign(incomplete.begin(), incomplete.end());
    for (const Peer& peer : peers_) {
      report.peers.push_back({.name = peer.reply.peer.name,
                              .reachable = peer.reply.summary.has_value(),
                              .is_writer = writers.contains(peer.reply.peer.id),
                              .last_contact_ms = peer.contact.last_ms});
    }
    return report;
  }

  /// The new term must also outrank those that only a peer has heard of.
  Task<> store_fence(const metadata::Binding& binding) {
    const Term* highest = &highest_term(binding);
    for (const Peer& peer : peers_) {
      const auto theirs = peer.buckets.find(binding.uuid);
      if (theirs == peer.buckets.end()) continue;
      const Term& term = highest_term(theirs->second->binding);
      if (metadata::outranks(term, *highest)) highest = &term;
    }
    if (highest == &highest_term(binding)) co_return Unit{};
    const metadata::ChangeBinding command{.bucket = binding.bucket, .fence = *highest};
    co_return co_await change_binding(services_.metadata, command);
  }

  Task<> begin_term(metadata::Binding binding) {
    if (binding.role == Role::writer || binding.sync) co_return Unit{};
    CO_TRY(co_await store_fence(binding));
    for (Retry retry(kPromotionAttemptsMax);;) {
      const metadata::BeginTerm command{.bucket = binding.bucket,
                                        .kind = Term::Kind::promotion,
                                        .writer = membership_.own().ref(),
                                        .expected_term = binding.terms.back().number};
      const auto begun = co_await services_.metadata.execute(command);
      if (begun || begun.code() == Errc::no_such_bucket) co_return Unit{};
      if (!retry.again_on(begun, Errc::site_conflict, Errc::ambiguous)) co_return begun.error();
      // By name, because a resync may have replaced the bucket.
      CO_TRY_LET(const BoundBuckets current, co_await select_buckets(services_.metadata, binding.name));
      binding = current.front().binding;
      if (binding.role == Role::writer) co_return Unit{};
    }
  }

  /// The buckets that this site knows as deleted get a term too. It outranks a former writer that has restored them.
  Task<> confirm_deletions() {
    CO_TRY_LET(auto records, co_await list_all_deleted(services_.metadata));
    std::set<Uuid> existing;
    for (const BoundBucket& own : own_) existing.insert(own.binding.uuid);
    std::vector<Task<>> tasks;
    for (DeletedRecord& record : records) {
      metadata::DeletedBucket& deleted = record.bucket;
      const auto lives_on = [&deleted](const Peer& peer) {
        const auto theirs = peer.buckets.find(deleted.uuid);
        return theirs != peer.buckets.end() && !was_restored_after(*theirs->second, deleted);
      };
      const bool selected = (bucket_.empty() || bucket_ == deleted.name) && membership_.own().takes(deleted.name);
      if (!selected || existing.contains(deleted.uuid) || deleted.terms.back().writer.id == membership_.self ||
          std::ranges::any_of(peers_, lives_on)) {
        continue;
      }
      deleted.terms.push_back({.number = deleted.terms.back().number + 1,
                               .writer = membership_.own().ref(),
                               .kind = Term::Kind::promotion,
                               .start = deleted.last,
                               .start_ms = system_clock_source().now_unix_ms()});
      if (deleted.terms.size() > metadata::kTermsMax) deleted.terms.erase(deleted.terms.begin());
      ++deleted.last.sequence;
      tasks.push_back(move_deleted(services_.metadata, record, Shelf::announced));
    }
    co_return co_await run_all(services_.runtime, std::move(tasks));
  }

  /// The new home outranks those of all sites in reach.
  Task<> take_home() {
    const std::function<Result<>(SiteSet&)> merge = [this](SiteSet& set) {
      for (const Peer& peer : peers_) {
        if (!peer.reply.summary) continue;
        const Home& home = peer.reply.summary->set.home;
        if (home.term > set.home.term && set.find(home.site) != nullptr) set.home = home;
      }
      return Unit{};
    };
    CO_TRY_LET(membership_, co_await change_site_set(services_.metadata, merge));
    if (membership_.set.home.site == membership_.self) co_return Unit{};
    CO_TRY(co_await move_home(services_.metadata, membership_.self));
    CO_TRY_LET(membership_, co_await require_membership(services_.metadata));
    co_return Unit{};
  }

  Task<> announce_to(const Peer& peer) {
    if (!peer.reply.summary) co_return Errc::site_unreachable;
    AnnounceTerms request{.home = membership_.set.home};
    const CallOptions options{.timeout = 5s};
    for (const BoundBucket& own : own_) {
      if (own.binding.role != Role::writer || !peer.reply.peer.takes(own.binding.name)) continue;
      request.terms.push_back({own.binding.uuid, own.binding.terms.back()});
      if (request.terms.size() < kTermsPerCall) continue;
      CO_TRY(co_await services_.peers.call(peer.reply.peer, request, options));
      request.terms.clear();
    }
    co_return co_await services_.peers.call(peer.reply.peer, request, options);
  }

  /// A peer that is not informed now reads the terms from this site's summary later.
  Task<> announce(Promotion& report) {
    CO_TRY_LET(own_, co_await select_followed(services_.metadata, membership_.own(), bucket_));
    std::vector<Task<>> calls;
    for (const Peer& peer : peers_) calls.push_back(announce_to(peer));
    const auto results = co_await gather(services_.runtime, std::move(calls));
    for (std::size_t i = 0; i < results.size(); ++i) report.peers[i].informed = results[i].has_value();
    co_return Unit{};
  }

  const Services& services_;
  Membership membership_;
  const std::string bucket_;
  std::vector<Peer> peers_;
  BoundBuckets own_;
  std::set<Uuid> deleted_;
};

}  // namespace

Task<Promotion> promote(const Services& services, std::string bucket, bool force) {
  CO_TRY_LET(Membership membership, co_await require_membership(services.metadata));
  if (membership.own().removed) co_return client_error(Errc::site_conflict, "This site was removed from its set.");
  Promoter promoter(services, std::move(membership), std::move(bucket));
  co_return co_await promoter.run(force);
}

Task<std::vector<std::string>> resume_maintenance(const Services& services, std::string bucket) {
  constexpr std::size_t kPage = 1000;
  if (!bucket.empty()) CO_TRY(co_await services.metadata.find_bucket(bucket));
  std::vector<std::string> resumed;
  for (std::string after;;) {
    CO_TRY_LET(const auto page, co_await services.metadata.list_buckets(after, bucket, kPage));
    std::vector<Task<bool>> tasks;
    for (const metadata::Bucket& each : page) {
      if (bucket.empty() || each.name == bucket) tasks.push_back(end_pause(services.metadata, each.id));
    }
    // A bucket sorts before the others that its name is a prefix of.
    const auto results = co_await gather(services.runtime, std::move(tasks));
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (!results[i] && results[i].code() != Errc::no_such_bucket) co_return results[i].error();
      if (results[i].value_or(false)) resumed.push_back(page[i].name);
    }
    if (page.size() < kPage || !bucket.empty()) break;
    after = page.back().name;
  }
  if (!resumed.empty()) log::info("table maintenance resumed in {} buckets", resumed.size());
  co_return resumed;
}

void serve_promotion(Calls& calls, const Services& services) { calls.serve<AnnounceTerms>(services, accept_terms); }

}  // namespace firn::replication
