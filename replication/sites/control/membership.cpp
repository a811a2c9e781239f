// Stores this site's membership, and keeps the entry kHomeKind in step with it.
#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/retry.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sealed.h"
#include "firn/replication/site_set.h"

namespace firn::replication {
namespace {

using metadata::EntryChange;

constexpr std::string_view kMembershipKind = "site-set";
constexpr int kMembershipAttemptsMax = 10;

struct StoredMembership {
  SiteSet set;
  Uuid self;
  std::string sealed_key;
  UnixMs local_before_ms = 0;
};

bool takes_all_buckets(const Membership& membership) {
  return !membership.own().removed && membership.own().all_buckets;
}

EntryChange home_entry(const Membership& membership) {
  const Member* home = membership.set.find(membership.set.home.site);
  if (home == nullptr || home->id == membership.self || !takes_all_buckets(membership)) {
    return {.action = EntryChange::Action::remove, .kind = std::string(metadata::kHomeKind)};
  }
  return {.action = EntryChange::Action::put,
          .kind = std::string(metadata::kHomeKind),
          .value = metadata::encode_value(home->ref())};
}

Task<UnixMs> after_newest_bucket(metadata::Client& client) {
  CO_TRY_LET(const auto buckets, co_await client.list_buckets({}, {}, std::numeric_limits<std::size_t>::max()));
  UnixMs after = 0;
  for (const metadata::Bucket& bucket : buckets) after = std::max(after, bucket.created_ms + 1);
  co_return after;
}

/// A private key that this site cannot open stays as it is stored, because its master key may return.
Task<std::string> sealed_private_key(metadata::Client& client, const Membership& membership) {
  if (!membership.private_key.empty()) co_return co_await metadata::seal_value(client, membership.private_key);
  const metadata::GetEntry query{.scope = metadata::kClusterScope, .kind = std::string(kMembershipKind)};
  CO_TRY_LET(const auto entry, co_await client.read(query));
  if (!entry) co_return Errc::revision_mismatch;
  CO_TRY_LET(auto stored, metadata::decode_value<StoredMembership>(entry->value));
  co_return std::move(stored.sealed_key);
}

Task<Membership> store(metadata::Client& client, Membership membership) {
  CO_TRY(check_site_set(membership.set));
  CO_TRY_LET(const std::string sealed_key, co_await sealed_private_key(client, membership));
  const StoredMembership stored{membership.set, membership.self, sealed_key, membership.local_before_ms};
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  command.changes.push_back({.action = EntryChange::Action::put,
                             .kind = std::string(kMembershipKind),
                             .value = metadata::encode_value(stored),
                             .expected = membership.revision});
  command.changes.push_back(home_entry(membership));
  CO_TRY_LET(membership.revision, co_await metadata::change_entries(client, std::move(command)));
  co_return membership;
}

}  // namespace

Task<std::optional<Membership>> read_membership(metadata::Client& client) {
  const metadata::GetEntry query{.scope = metadata::kClusterScope, .kind = std::string(kMembershipKind)};
  CO_TRY_LET(const auto entry, co_await client.read(query));
  if (!entry) co_return std::optional<Membership>();
  CO_TRY_LET(auto stored, metadata::decode_value<StoredMembership>(entry->value));
  if (std::ranges::count(stored.set.members, stored.self, &Member::id) != 1) {
    co_return error(Errc::corrupt, "the stored site set does not list this site");
  }
  const Result<std::string> private_key = co_await metadata::open_value(client, std::move(stored.sealed_key));
  // Without the key this site reaches no other, but it can be promoted and detached.
  if (!private_key && private_key.code() != Errc::kms_not_configured) co_return private_key.error();
  co_return std::optional(Membership{.set = std::move(stored.set),
                                     .self = stored.self,
                                     .private_key = private_key.value_or(std::string()),
                                     .revision = entry->revision,
                                     .local_before_ms = stored.local_before_ms});
}

Task<Membership> require_membership(metadata::Client& client) {
  CO_TRY_LET(auto membership, co_await read_membership(client));
  if (membership) co_return *std::move(membership);
  co_return client_error(Errc::site_conflict, "this site replicates with no other; see firn site add");
}

Task<Membership> create_membership(metadata::Client& client, Membership membership) {
  membership.revision = metadata::kAbsent;
  if (membership.set.home.site != membership.self) {
    CO_TRY_LET(membership.local_before_ms, co_await after_newest_bucket(client));
  }
  co_return co_await store(client, std::move(membership));
}

Task<Membership> change_site_set(metadata::Client& client, std::function<Result<>(SiteSet&)> change) {
  for (Retry retry(kMembershipAttemptsMax);;) {
    CO_TRY_LET(Membership membership, co_await require_membership(client));
    const std::string before = metadata::wire::encode(membership.set);
    const bool took_all = takes_all_buckets(membership);
    CO_TRY(change(membership.set));
    if (metadata::wire::encode(membership.set) == before) co_return membership;
    if (!took_all && takes_all_buckets(membership)) {
      CO_TRY_LET(membership.local_before_ms, co_await after_newest_bucket(client));
    }
    auto stored = co_await store(client, std::move(membership));
    if (!retry.again_on(stored, Errc::revision_mismatch)) co_return stored;
  }
}

Task<> delete_membership(metadata::Client& client) {
  metadata::ChangeEntries command{.scope = metadata::kClusterScope};
  command.changes.push_back({.action = EntryChange::Action::remove, .kind = std::string(kMembershipKind)});
  command.changes.push_back({.action = EntryChange::Action::remove, .kind = std::string(metadata::kHomeKind)});
  CO_TRY(co_await metadata::change_entries(client, std::move(command)));
  co_return Unit{};
}

Task<> move_home(metadata::Client& client, Uuid site) {
  const std::function<Result<>(SiteSet&)> change = [site](SiteSet& set) -> Result<> {
    const Member* member = set.find(site);
    if (member == nullptr) return client_error(Errc::site_conflict, "the new home site is not a member of the set");
    if (member->all_buckets) set.home = {.site = site, .term = set.home.term + 1};
    return {};
  };
  CO_TRY(co_await change_site_set(client, change));
  co_return Unit{};
}

Task<std::string> server_fingerprint(metadata::Client& client) {
  CO_TRY_LET(const metadata::MapRecord map, co_await client.cluster_map());
  co_return to_hex(hmac_sha256(to_string(map.cluster), "firn site fingerprint"));
}

}  // namespace firn::replication
