#include "firn/replication/identities.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "control/local_buckets.h"
#include "control/site_view.h"
#include "firn/base/aead.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/sleep.h"
#include "firn/base/try.h"
#include "firn/identity/replication.h"
#include "firn/replication/calls.h"
#include "firn/replication/peers.h"
#include "transport/envelope.h"

namespace firn::replication {
namespace {

using namespace std::chrono_literals;
using identity::Replication;
using identity::Standing;
using std::chrono::steady_clock;

constexpr std::chrono::seconds kConflictRetry = 30s;
/// The job copies from the home twice a second. That is cheaper than a first copy from another site.
constexpr std::chrono::milliseconds kJobWaitMax = 1500ms, kJobPoll = 50ms;
/// Enough for half a megabyte on a slow link.
constexpr std::chrono::seconds kTransferTimeout = 15s;

// Members are sent by position (wire.h): append only.

struct SealedDelta {
  bool is_home = false;  ///< By the responding site's knowledge. If false, it accepts no further changes.
  std::string sealed;
};

struct ReadIdentities {
  static constexpr std::string_view kCall = "identities";
  using Response = SealedDelta;
  identity::Cursor cursor;
};

struct Revocations {
  std::vector<identity::MissedRevocation> missed;
};

struct ReplayRevocations {
  static constexpr std::string_view kCall = "revocations";
  using Response = Unit;
  std::string sealed;
};

struct IdentityFacts {
  Standing standing;
  std::vector<std::string> blocked_keys;
};

struct InspectIdentities {
  static constexpr std::string_view kCall = "identity-status";
  using Response = IdentityFacts;
};

struct Mark {
  Uuid history;
  identity::Version version;
};

bool shares_identities(const Member& site) { return site.all_buckets && !site.removed; }
bool is_home(const Membership& membership) { return membership.set.home.site == membership.self; }
bool is_manager(const identity::Source& source) { return source.history != Uuid{} && source.manager == Uuid{}; }

// --- secrets on the link, which may be plain HTTP ---

Result<std::string> identity_link_key(const Membership& membership, const Member& peer) {
  TRY_LET(const std::string key, shared_key(membership, peer));
  return hmac_sha256(key, "firn site identities");
}

template <class Message>
Result<Message> open_message(std::string_view key, std::string_view call, std::string_view sealed) {
  const std::optional<std::string> bytes = aead_open(key, call, sealed);
  Message message;
  if (!bytes || !decode_call(*bytes, message)) return error(Errc::bad_digest, "the site sent invalid identities");
  return message;
}

class PeerDirectory final : public identity::Upstream {
 public:
  PeerDirectory(Peers& peers, const Member& peer, std::string key) : peers_(peers), peer_(peer), key_(std::move(key)) {}

  /// As of its first response: a site that has given way by then has sent all its changes.
  bool claims_home() const { return claims_home_.value_or(true); }

  Task<identity::Delta> read(identity::Cursor cursor) override {
    const ReadIdentities request{std::move(cursor)};
    const CallOptions options{.timeout = kTransferTimeout};
    CO_TRY_LET(const SealedDelta response, co_await peers_.call(peer_, request, options));
    if (!claims_home_) claims_home_ = response.is_home;
    co_return open_message<identity::Delta>(key_, ReadIdentities::kCall, response.sealed);
  }

  Task<> replay(std::vector<identity::MissedRevocation> missed) override {
    const Revocations message{std::move(missed)};
    const ReplayRevocations request{aead_seal(key_, ReplayRevocations::kCall, encode_call(message))};
    const CallOptions options{.timeout = kTransferTimeout};
    co_return co_await peers_.call(peer_, request, options);
  }

 private:
  Peers& peers_;
  const Member& peer_;
  const std::string key_;
  std::optional<bool> claims_home_;
};

/// Returns whether the peer takes itself for the home.
Task<bool> pull_from(const Services& services, const Membership& membership, const Member& peer) {
  CO_TRY_LET(std::string key, identity_link_key(membership, peer));
  PeerDirectory upstream(services.peers, peer, std::move(key));
  const identity::UpstreamSite site{peer.id, peer.name, peer.id == membership.set.home.site};
  CO_TRY(co_await services.identities.pull(site, upstream));
  co_return upstream.claims_home();
}

Task<> manage(const Services& services, const Membership& membership, bool takes_over) {
  identity::Management management{.term = membership.set.home.term, .takes_over = takes_over};
  for (const Member& site : membership.set.members) {
    (shares_identities(site) ? management.readers : management.former).push_back(site.id);
  }
  return services.identities.manage(std::move(management));
}

/// The home accepts changes only once it has all those of the site that managed the identities before.
Task<> lead(const Services& services, const Membership& membership) {
  CO_TRY_LET(const Standing standing, co_await services.identities.standing());
  const bool takes_over = standing.source.manager != Uuid{};
  const Member* const previous = membership.set.find(standing.source.manager);
  if (previous != nullptr && previous->id != membership.self && shares_identities(*previous)) {
    CO_TRY_LET(const bool still_leads, co_await pull_from(services, membership, *previous));
    if (still_leads) co_return Unit{};
  }
  CO_TRY(co_await manage(services, membership, takes_over));
  if (takes_over) log::info("this site now manages users, keys and policies");
  co_return Unit{};
}

// --- serving ---

Result<> check_caller(const Caller& caller) {
  if (shares_identities(caller.peer) && shares_identities(caller.membership.own())) return {};
  return client_error(Errc::access_denied, "only sites that take all buckets share identities");
}

Task<SealedDelta> serve_read(const Services& services, const Caller& caller, const ReadIdentities& request) {
  CO_TRY(check_caller(caller));
  // The caller is noted as a reader before it gets the token key.
  if (is_home(caller.membership)) CO_TRY(co_await manage(services, caller.membership, false));
  CO_TRY_LET(const identity::Delta delta, co_await services.identities.read(request.cursor));
  CO_TRY_LET(const std::string key, identity_link_key(caller.membership, caller.peer));
  co_return SealedDelta{is_home(caller.membership), aead_seal(key, ReadIdentities::kCall, encode_call(delta))};
}

Task<> serve_replay(const Services& services, const Caller& caller, const ReplayRevocations& request) {
  CO_TRY(check_caller(caller));
  CO_TRY_LET(const std::string key, identity_link_key(caller.membership, caller.peer));
  CO_TRY_LET(Revocations message, open_message<Revocations>(key, ReplayRevocations::kCall, request.sealed));
  const std::size_t count = message.missed.size();
  CO_TRY(co_await services.identities.replay(std::move(message.missed)));
  log::warn("repeated {} revocations of users, keys or policies that site {} knew of", count, caller.peer.name);
  co_return Unit{};
}

Task<IdentityFacts> inspect_here(const Services& services) {
  IdentityFacts facts;
  CO_TRY_LET(facts.standing, co_await services.identities.standing());
  CO_TRY_LET(facts.blocked_keys, co_await services.identities.blocked_keys());
  co_return facts;
}

Task<IdentityFacts> serve_identity_inspection(const Services& services, const Caller& caller,
                                              const InspectIdentities&) {
  CO_TRY_LET(IdentityFacts facts, co_await inspect_here(services));
  if (!shares_identities(caller.peer)) facts.blocked_keys.clear();
  co_return facts;
}

// --- status ---

Task<> inspect_identities(const Services& services, bool is_self, const Member& site,
                          std::optional<IdentityFacts>& into) {
  const InspectIdentities request;
  Task<IdentityFacts> asked = is_self ? inspect_here(services) : services.peers.call(site, request);
  if (Result<IdentityFacts> facts = co_await std::move(asked)) into = *std::move(facts);
  co_return Unit{};
}

void judge_identity_copy(const Standing& copy, const identity::Source& home, IdentityStatus& row) {
  const identity::Source& own = copy.source;
  if (own.history != home.history) {
    row.state = own.manager == Uuid{} && copy.has_identities ? "conflict" : "syncing";
  } else if (own.manager == Uuid{} || own.version.term != home.version.term) {
    row.state = "syncing";
  } else {
    row.lag_changes = home.version.sequence - std::min(home.version.sequence, own.version.sequence);
    row.state = *row.lag_changes == 0 ? "in_sync" : "behind";
  }
}

Task<bool> has_reached(const Replication& identities, const Mark& mark) {
  CO_TRY_LET(const Standing standing, co_await identities.standing());
  const identity::Source& own = standing.source;
  co_return own.history != mark.history || own.version >= mark.version ||
      (is_manager(own) && own.version.term == mark.version.term);
}

}  // namespace

Task<std::size_t> IdentityPass::run(const Membership& membership) {
  const Member* const home = membership.set.find(membership.set.home.site);
  // A removed site stays read-only until it is detached, as its buckets do.
  if (membership.own().removed || home == nullptr) co_return std::size_t{0};
  if (!membership.own().all_buckets) {
    CO_TRY(co_await services_.identities.leave());
  } else if (is_home(membership)) {
    CO_TRY(co_await lead(services_, membership));
  } else if (shares_identities(*home)) {
    CO_TRY(co_await follow(membership, *home));
  }
  co_return std::size_t{0};
}

Task<> IdentityPass::follow(const Membership& membership, const Member& home) {
  CO_TRY_LET(const Standing standing, co_await services_.identities.standing());
  if (conflict_ && conflict_->position == standing.position && steady_clock::now() < conflict_->until) {
    co_return conflict_->failure;
  }
  conflict_.reset();
  const Result<bool> pulled = co_await pull_from(services_, membership, home);
  if (pulled.code() == Errc::site_conflict) {
    conflict_ = Conflict{pulled.error(), standing.position, steady_clock::now() + kConflictRetry};
  }
  // The loss of contact is reported elsewhere.
  if (pulled || pulled.code() == Errc::site_unreachable) co_return Unit{};
  co_return pulled.error();
}

Task<std::string> identity_mark(const Services& services) {
  CO_TRY_LET(const Standing standing, co_await services.identities.standing());
  if (standing.source.history == Uuid{}) co_return std::string();
  co_return encode_call(Mark{standing.source.history, standing.source.version});
}

Task<> require_identity(const Services& services, const Member& source, std::string mark) {
  Mark wanted;
  if (!decode_call(mark, wanted)) co_return error(Errc::bad_digest, "the site sent an invalid identity mark");
  if (wanted.history == Uuid{} || !shares_identities(source)) co_return Unit{};
  CO_TRY_LET(bool reached, co_await has_reached(services.identities, wanted));
  if (reached) co_return Unit{};
  CO_TRY_LET(const Membership membership, co_await require_membership(services.metadata));
  if (!shares_identities(membership.own())) co_return Unit{};
  CO_TRY_LET(const Standing standing, co_await services.identities.standing());
  for (auto waited = 0ms; !reached && standing.source.peer != source.id && waited < kJobWaitMax; waited += kJobPoll) {
    co_await async_sleep(kJobPoll);
    CO_TRY_LET(reached, co_await has_reached(services.identities, wanted));
  }
  if (reached) co_return Unit{};
  // It fails if a concurrent copy wins, which serves as well.
  const Result<bool> pulled = co_await pull_from(services, membership, source);
  CO_TRY_LET(reached, co_await has_reached(services.identities, wanted));
  if (reached) co_return Unit{};
  if (pulled.code() == Errc::cancelled) co_return pulled.error();
  const std::string reason = pulled ? "" : ": " + problem_text(pulled.error());
  co_return client_error(Errc::replica_not_ready, "waiting for newer users, keys and policies" + reason);
}

Task<> check_no_own_identities(const Services& services, const Member& invited) {
  if (!invited.all_buckets) co_return Unit{};
  CO_TRY_LET(const Standing standing, co_await services.identities.standing());
  // A site that was removed, and is added again, still has the identities of the set.
  if (!standing.has_identities || standing.source.history != Uuid{}) co_return Unit{};
  co_return client_error(Errc::site_conflict,
                         "it has accounts, users, roles, policies or keys of its own, which this site's would replace; "
                         "delete them there, or name buckets with --bucket");
}

Task<> expect_identities(const Services& services, const Member& inviter) {
  return services.identities.expect_copy({.id = inviter.id, .name = inviter.name});
}

Task<> take_over_identities(const Services& services, const Membership& membership, std::vector<Member> peers) {
  if (!is_home(membership) || !shares_identities(membership.own())) co_return Unit{};
  for (const Member& peer : peers) {
    if (!shares_identities(peer)) continue;
    if (const Result<bool> pulled = co_await pull_from(services, membership, peer); !pulled) {
      log::warn("cannot copy the identities of site {}: {}", peer.name, problem_text(pulled.error()));
    }
  }
  co_return co_await manage(services, membership, true);
}

Task<IdentityRole> read_identity_role(const Services& services, const Membership& membership, const Member& peer) {
  const InspectIdentities request;
  CO_TRY_LET(const IdentityFacts facts, co_await services.peers.call(peer, request));
  CO_TRY_LET(const Standing own, co_await services.identities.standing());
  const identity::Source& theirs = facts.standing.source;
  if (theirs.history == Uuid{} || theirs.history != own.source.history) {
    if (theirs.manager != Uuid{} || !facts.standing.has_identities) co_return IdentityRole::none;
    co_return client_error(Errc::site_conflict, "The site " + peer.name +
                                                    " has users, keys or policies of its own. See `firn site status`.");
  }
  if (theirs.manager == membership.self) co_return IdentityRole::copy;
  const bool has_taken_over = is_manager(theirs) && theirs.version.term >= membership.set.home.term;
  co_return has_taken_over ? IdentityRole::manager : IdentityRole::none;
}

Task<std::vector<IdentityStatus>> read_identity_status(const Services& services, const Membership& membership,
                                                       std::vector<Uuid> reachable) {
  std::vector<Member> sites = membership.set.members;
  std::erase_if(sites, [](const Member& site) { return site.removed; });
  std::vector<std::optional<IdentityFacts>> facts(sites.size());
  std::vector<Task<>> tasks;
  for (std::size_t i = 0; i < sites.size(); ++i) {
    if (std::ranges::find(reachable, sites[i].id) == reachable.end()) continue;
    tasks.push_back(inspect_identities(services, sites[i].id == membership.self, sites[i], facts[i]));
  }
  CO_TRY(co_await run_all(services.runtime, std::move(tasks)));
  const auto home =
      static_cast<std::size_t>(std::ranges::find(sites, membership.set.home.site, &Member::id) - sites.begin());
  const IdentityFacts* const at_home = home < sites.size() && facts[home] ? &*facts[home] : nullptr;
  std::vector<IdentityStatus> rows;
  for (std::size_t i = 0; i < sites.size(); ++i) {
    IdentityStatus& row = rows.emplace_back(IdentityStatus{.site = sites[i].name, .state = "unknown"});
    const std::optional<IdentityFacts>& own = facts[i];
    if (own) row.blocked_keys = own->blocked_keys;
    if (!sites[i].all_buckets) {
      row.state = "separate";
    } else if (own && at_home != nullptr && !is_manager(at_home->standing.source)) {
      row.state = "syncing";
    } else if (own && i == home) {
      row.state = "manager";
    } else if (own && at_home != nullptr) {
      judge_identity_copy(own->standing, at_home->standing.source, row);
    }
  }
  co_return rows;
}

Task<> block_key(const Services& services, std::string access_key, bool is_blocked) {
  return services.identities.set_blocked(std::move(access_key), is_blocked);
}

Task<> detach_identities(const Services& services) { return services.identities.leave(); }

void serve_identities(Calls& calls, const Services& services) {
  calls.serve<ReadIdentities>(services, serve_read);
  calls.serve<ReplayRevocations>(services, serve_replay);
  calls.serve<InspectIdentities>(services, serve_identity_inspection);
}

}  // namespace firn::replication
