// Both sides of `firn site add`.
//
// The inviter asks twice: first for the checks, then for the commit. It stores its own set before the commit and the
// new member after it. So an interrupted pairing leaves the invited site in this set or in none, and can be repeated.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "control/contact.h"
#include "control/join.h"
#include "control/local_buckets.h"
#include "control/site_view.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/replication/identities.h"
#include "firn/replication/peers.h"
#include "firn/replication/site_admin.h"

namespace firn::replication {
namespace {

constexpr std::string_view kFirstSiteName = "site-1";
constexpr std::uint32_t kSiteLevel = 2;

template <class... Args>
Error pairing_conflict(fmt::format_string<Args...> format, Args&&... args) {
  return client_error(Errc::site_conflict, fmt::format(format, std::forward<Args>(args)...));
}

bool has_same_settings(const Member& a, const Member& b) {
  return a.url == b.url && a.ca_pem == b.ca_pem && a.all_buckets == b.all_buckets && a.buckets == b.buckets &&
         a.bytes_per_second == b.bytes_per_second;
}

// --- the inviter ---

Result<Membership> found_set(const AddSite& request) {
  if (request.own_url.empty()) {
    return client_error(Errc::invalid_argument, "give --own-url: the URL at which the other site reaches this one");
  }
  TRY_LET(KeyPair keys, generate_key_pair());
  const Member own{.id = random_uuid(),
                   .name = request.own_name.empty() ? std::string(kFirstSiteName) : request.own_name,
                   .url = request.own_url,
                   .ca_pem = request.own_ca_pem,
                   .public_key = std::move(keys.public_key)};
  TRY(check_member(own));
  return Membership{.set = {.id = random_uuid(), .members = {own}, .home = {.site = own.id, .term = 1}},
                    .self = own.id,
                    .private_key = std::move(keys.private_key)};
}

Result<> check_inviter(const Membership& membership, const AddSite& request) {
  const Member& own = membership.own();
  if (own.removed)
    return pairing_conflict("this site was removed from its set; first run: firn site remove {}", own.name);
  if (const Member* home = membership.set.find(membership.set.home.site); home != nullptr && home->id != own.id) {
    return pairing_conflict("sites are added at the home site, {} at {}", home->name, home->url);
  }
  if (!own.all_buckets) return pairing_conflict("first run: firn site set {} --all-buckets", own.name);
  if (!request.own_name.empty() && request.own_name != own.name) {
    return pairing_conflict("this site is already named {}; leave out --own-name", own.name);
  }
  if ((!request.own_url.empty() && request.own_url != own.url) ||
      (!request.own_ca_pem.empty() && request.own_ca_pem != own.ca_pem)) {
    return pairing_conflict("this site has the URL {} or another CA; change that with: firn site set {}", own.url,
                            own.name);
  }
  if (request.site.name == own.name) return pairing_conflict("the name {} is in use by this site", own.name);
  return {};
}

Task<> check_named_buckets(metadata::Client& client, const Member& site) {
  for (const std::string& name : site.buckets) {
    const auto bucket = co_await client.find_bucket(name);
    if (bucket.code() == Errc::no_such_bucket)
      co_return client_error(Errc::no_such_bucket, "there is no bucket " + name);
    if (!bucket) co_return bucket.error();
    CO_TRY_LET(const bool local_only, co_await is_local_only(client, bucket->id));
    if (local_only) co_return pairing_conflict("bucket {} is local to this site, and cannot be replicated", name);
  }
  co_return Unit{};
}

Task<> check_occupied_names(metadata::Client& client, const Member& site, const std::vector<OccupiedName>& occupied) {
  for (const OccupiedName& theirs : occupied) {
    const auto bucket = co_await client.find_bucket(theirs.name);
    if (bucket.code() == Errc::no_such_bucket) continue;
    if (!bucket) co_return bucket.error();
    const metadata::GetBinding query{.bucket = bucket->id};
    CO_TRY_LET(const auto bound, co_await client.read(query));
    CO_TRY_LET(const bool local_only, co_await is_local_only(client, bucket->id));
    if (bound ? bound->binding.uuid == theirs.uuid : local_only) continue;
    const std::string detach =
        fmt::format("detach it there (firn site remove {} --bucket {}), then ", site.name, theirs.name);
    co_return pairing_conflict(
        "bucket {} exists at {} with other contents or settings; {}delete it there, or name other "
        "buckets with --bucket",
        theirs.name, site.url, theirs.uuid == Uuid{} ? "" : detach);
  }
  co_return Unit{};
}

Task<Membership> admit(metadata::Client& client, const Uuid& set_id, Member joined) {
  CO_TRY(check_member(joined));
  const std::function<Result<>(SiteSet&)> change = [&](SiteSet& set) -> Result<> {
    const Member* named = set.find(joined.name);
    if (set.id != set_id || (named != nullptr && named->id != joined.id))
      return pairing_conflict("the set changed meanwhile");
    merge_site_sets(set, {.members = {joined}});
    const Member* stored = set.find(joined.id);
    if (stored == nullptr || stored->public_key != joined.public_key)
      return pairing_conflict("the set changed meanwhile");
    return {};
  };
  co_return co_await change_site_set(client, change);
}

// --- the invited site ---

/// The member that this site becomes. `membership` is its present one.
Result<Member> plan_member(const JoinRequest& request, const std::optional<Membership>& membership) {
  if (membership && membership->set.id != request.set.id) {
    return pairing_conflict(
        "it belongs to another set of sites, as {0}; to leave that set, run there: firn site remove {0}",
        membership->own().name);
  }
  Member member = request.invited;
  const Member* named = request.set.find(member.name);
  if (named != nullptr && (!membership || named->id != membership->self)) {
    return pairing_conflict(
        "the name {0} is in use by the site at {1}; choose another, or first run: firn site remove {0}", named->name,
        named->url);
  }
  if (!membership) return member;
  if (const Member* listed = request.set.find(membership->self)) {
    if (listed->name == member.name && has_same_settings(*listed, member)) return *listed;
    return pairing_conflict("it is already a member, as {0}; change its settings with: firn site set {0}",
                            listed->name);
  }
  // It was removed, or an earlier pairing was interrupted.
  SiteSet known = membership->set;
  merge_site_sets(known, request.set);
  member.id = membership->self;
  member.public_key = membership->own().public_key;
  member.revision = std::ranges::find(known.members, member.id, &Member::id)->revision;
  set_removed(member, false);
  return member;
}

Task<> check_way_back(const JoinRequest& request) {
  const Member& inviter = *request.set.find(request.inviter);
  const auto fingerprint = co_await fetch_fingerprint(inviter);
  if (!fingerprint) co_return pairing_conflict("it cannot use --own-url: {}", problem_text(fingerprint.error()));
  if (*fingerprint == request.inviter_fingerprint) co_return Unit{};
  co_return pairing_conflict("from there, --own-url {} leads to another Firn server", inviter.url);
}

Task<std::vector<OccupiedName>> list_occupied(metadata::Client& client, const Member& member) {
  CO_TRY_LET(const LocalBuckets local, co_await list_local_buckets(client));
  std::vector<OccupiedName> occupied;
  for (const metadata::BoundBucket& bucket : local.bound) {
    if (member.takes(bucket.binding.name)) occupied.push_back({bucket.binding.name, bucket.binding.uuid});
  }
  for (const metadata::Bucket& bucket : local.unbound) {
    if (!member.takes(bucket.name)) continue;
    CO_TRY_LET(const bool used, co_await has_contents(client, bucket.id));
    if (used) occupied.push_back({bucket.name, {}});
  }
  co_return occupied;
}

Task<Member> join(metadata::Client& client, const JoinRequest& request, Member member) {
  SiteSet set = request.set;
  if (member.id == Uuid{}) {
    CO_TRY_LET(KeyPair keys, generate_key_pair());
    member.id = random_uuid();
    member.public_key = std::move(keys.public_key);
    set.members.push_back(member);
    const Membership membership{.set = set, .self = member.id, .private_key = std::move(keys.private_key)};
    CO_TRY(co_await create_membership(client, membership));
  } else {
    std::erase_if(set.members, [&member](const Member& each) { return each.id == member.id; });
    set.members.push_back(member);
    const std::function<Result<>(SiteSet&)> change = [&set](SiteSet& own) -> Result<> {
      if (own.id != set.id) return pairing_conflict("its set changed meanwhile");
      merge_site_sets(own, set);
      return {};
    };
    CO_TRY(co_await change_site_set(client, change));
  }
  log::info("joined the set of site {} as {}", request.set.find(request.inviter)->name, member.name);
  co_return member;
}

// --- both ---

/// So that "unknown since" has a time even if the link fails at once.
Task<> note_first_contact(metadata::Client& client, Uuid peer) {
  CO_TRY_LET(const Contact stored, co_await read_contact(client, peer));
  const Contact first{.last_ms = system_clock_source().now_unix_ms(), .truncated = true};
  if (stored.last_ms == 0) CO_TRY(co_await store_contact(client, peer, first));
  co_return Unit{};
}

/// The limits of the set, with the invited member in it.
Result<> check_room(SiteSet set, Member invited) {
  if (set.find(invited.name) != nullptr) return {};
  invited.id = random_uuid();
  invited.public_key = set.members.front().public_key;
  set.members.push_back(std::move(invited));
  return check_site_set(set);
}

Result<> check_private_key(const Membership& membership) {
  if (!membership.private_key.empty()) return {};
  return pairing_conflict(
      "the private key of site {0} is sealed under a missing master key; restore that key, or run there: firn site "
      "remove {0} --force",
      membership.own().name);
}

Task<> require_site_level(metadata::Client& client, std::string site) {
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await client.read(query));
  if (level >= kSiteLevel) co_return Unit{};
  co_return client_error(Errc::feature_level_required,
                         fmt::format("{} has feature level {}; first run firn raise-level on it", site, level));
}

}  // namespace

Task<Membership> pair_with(const Services& services, AddSite request) {
  metadata::Client& client = services.metadata;
  CO_TRY(co_await require_site_level(client, "this site"));
  CO_TRY_LET(const auto stored, co_await read_membership(client));
  CO_TRY_LET(Membership membership, stored ? Result<Membership>(*stored) : found_set(request));
  CO_TRY(check_private_key(membership));
  CO_TRY(check_inviter(membership, request));
  CO_TRY(check_room(membership.set, request.site));
  CO_TRY(co_await check_named_buckets(client, request.site));
  CO_TRY_LET(const std::string own_fingerprint, co_await server_fingerprint(client));
  CO_TRY_LET(const std::string fingerprint, co_await fetch_fingerprint(request.site));
  if (fingerprint == own_fingerprint) co_return pairing_conflict("{} is this site itself", request.site.url);

  const gateway::RootCredential administrator{request.access_key, request.secret_key};
  JoinRequest invitation{kJoinVersion, false, membership.set, membership.self, own_fingerprint, request.site};
  CO_TRY_LET(const JoinResponse checked, co_await send_join(invitation, administrator));
  CO_TRY(co_await check_occupied_names(client, request.site, checked.occupied));

  if (!stored) CO_TRY(co_await create_membership(client, membership));
  invitation.commit = true;
  CO_TRY_LET(const JoinResponse joined, co_await send_join(invitation, administrator));
  CO_TRY(co_await note_first_contact(client, joined.member.id));
  CO_TRY_LET(membership, co_await admit(client, invitation.set.id, joined.member));
  log::info("added site {} at {}", joined.member.name, joined.member.url);
  co_return membership;
}

Task<std::string> accept_pairing(const Services& services, std::string_view message) {
  metadata::Client& client = services.metadata;
  JoinRequest request;
  if (!metadata::wire::decode(message, request) || request.version != kJoinVersion || !check_site_set(request.set) ||
      request.set.find(request.inviter) == nullptr || request.invited.id != Uuid{} || request.invited.removed) {
    co_return client_error(Errc::invalid_argument, "the invitation is malformed, or from a newer release");
  }
  CO_TRY(co_await require_site_level(client, "it"));
  CO_TRY_LET(const auto membership, co_await read_membership(client));
  if (membership) CO_TRY(check_private_key(*membership));
  JoinResponse response;
  CO_TRY_LET(response.member, plan_member(request, membership));
  CO_TRY(co_await check_no_own_identities(services, response.member));
  if (request.commit) {
    CO_TRY_LET(response.member, co_await join(client, request, response.member));
    CO_TRY(co_await note_first_contact(client, request.inviter));
    if (response.member.all_buckets) CO_TRY(co_await expect_identities(services, *request.set.find(request.inviter)));
  } else {
    CO_TRY(co_await check_way_back(request));
    CO_TRY_LET(response.occupied, co_await list_occupied(client, response.member));
  }
  co_return metadata::wire::encode(response);
}

}  // namespace firn::replication
