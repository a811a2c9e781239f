#include "location_rights.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "firn/base/digest.h"
#include "firn/iceberg/namespaces.h"
#include "firn/metadata/former_names.h"
#include "firn/metadata/table_locations.h"
#include "firn/objects/store.h"
#include "locations.h"

// Reservations, redemptions and releases are idempotency outcomes, which the first writer sets and which last a day.
// Their keys contain a line feed, which no client can send in an Idempotency-Key.
namespace firn::iceberg {
namespace {

using Claim = LocationRights::Claim;

/// The commits that may try one reservation.
constexpr int kRedemptionsMax = 32;

std::string digest(const std::string& text) { return to_hex(sha256(as_bytes(text))); }
std::string reservation_key(const Claim& claim) { return "reserved\n" + digest(claim.prefix); }
std::string redemption_key(const Claim& claim, int number) {
  return fmt::format("redeemed\n{}\n{}", digest(claim.prefix), number);
}
std::string release_key(const std::string& prefix, const std::string& request) {
  return "released\n" + digest(request + '\n' + prefix);
}

/// The 1 is the format's version.
std::string reservation_of(const Claim& claim) {
  return "1 " + digest(fmt::format("{}\n{}\n{}", fmt::join(claim.name.levels, "\x1f"), claim.name.name, claim.uuid));
}

/// With or without hyphens.
bool is_uuid(std::string_view text) {
  return (text.size() == 32 || text.size() == 36) && text.find_first_not_of("0123456789abcdef-") == text.npos;
}

/// Whether it makes no difference to this result of `check_chosen` if the location is new.
bool is_final(const Result<bool>& chosen) { return chosen ? !*chosen : chosen.code() != Errc::access_denied; }

}  // namespace

Task<> check_controls(const Caller& caller, const std::string& prefix) {
  for (const std::string_view action : {"s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:ListBucket"}) {
    const KeyUse use{.action = action, .key = prefix, .is_prefix = true};
    const Result<> allowed = co_await caller.may(use);
    if (allowed.code() == Errc::access_denied) {
      co_return client_error(Errc::access_denied, fmt::format("This location needs {} on all of s3://{}/{}", action,
                                                              caller.warehouse.name, prefix));
    }
    CO_TRY(allowed);
  }
  co_return Unit{};
}

Task<bool> check_chosen(const Caller& caller, const std::string& prefix) {
  CO_TRY(co_await check_controls(caller, prefix));
  const KeyUse policy{.action = "s3:PutBucketPolicy"};
  const Result<> owns = co_await caller.may(policy);
  if (owns.code() != Errc::access_denied) CO_TRY(owns);
  co_return !owns;
}

Task<bool> may_give_away(const Caller& caller, const std::string& prefix) {
  const Result<bool> is_shared = co_await check_chosen(caller, prefix);
  if (is_shared.code() != Errc::access_denied) CO_TRY(is_shared);
  co_return !is_shared.value_or(true);
}

metadata::Client& LocationRights::client() const { return caller_.client_or(store_.metadata()); }

Task<bool> LocationRights::check_new(const Claim& claim) {
  const Result<bool> chosen = co_await check_chosen(caller_, claim.prefix);
  if (is_final(chosen)) co_return chosen;
  CO_TRY_LET(const bool usable, co_await is_new(claim));
  co_return usable ? false : chosen;
}

Task<bool> LocationRights::reserve(const Claim& claim) {
  const Result<bool> chosen = co_await check_chosen(caller_, claim.prefix);
  if (is_final(chosen)) co_return chosen;
  CO_TRY_LET(const bool usable, co_await is_new(claim));
  if (!usable) co_return chosen;
  CO_TRY_LET(const bool reserved, co_await store_once(reservation_key(claim), reservation_of(claim)));
  co_return reserved ? false : chosen;
}

Task<bool> LocationRights::check_reserved(const Claim& claim) {
  CO_TRY_LET(const bool reserved, co_await is_reserved(claim));
  if (reserved) {
    CO_TRY_LET(const auto key, co_await open_redemption(claim));
    CO_TRY_LET(const bool free, co_await is_free(claim.prefix));
    if (key && free) co_return false;
  }
  CO_TRY(co_await check_controls(caller_, claim.prefix));
  co_return true;
}

Task<bool> LocationRights::redeem(const Claim& claim) {
  const Result<bool> chosen = co_await check_chosen(caller_, claim.prefix);
  if (is_final(chosen)) co_return chosen;
  CO_TRY_LET(const bool redeemed, co_await try_to_redeem(claim));
  co_return redeemed ? false : chosen;
}

Task<bool> LocationRights::try_to_redeem(const Claim& claim) {
  CO_TRY_LET(const bool reserved, co_await is_reserved(claim));
  if (!reserved) co_return false;
  if (std::ranges::count(redeemed_, claim.prefix) > 0) co_return true;
  CO_TRY_LET(const auto key, co_await open_redemption(claim));
  if (!key) co_return false;
  if (request_.empty()) request_ = "1 " + new_uuid();
  const Result<bool> first = co_await store_once(*key, request_);
  if (first.value_or(true)) redeemed_.push_back(claim.prefix);  // After an error the redemption may have been stored.
  co_return first;
}

Task<> LocationRights::release() {
  for (const std::string& prefix : redeemed_) CO_TRY(co_await store_once(release_key(prefix, request_), "1"));
  co_return Unit{};
}

// The key for the next redemption. Nothing if an earlier one has not been released.
Task<std::optional<std::string>> LocationRights::open_redemption(const Claim& claim) {
  for (int number = 0; number < kRedemptionsMax; ++number) {
    const metadata::GetOutcome redemption{caller_.warehouse.id, redemption_key(claim, number)};
    CO_TRY_LET(const auto request, co_await client().read(redemption));
    if (!request) co_return std::optional(redemption_key(claim, number));
    const metadata::GetOutcome its_release{caller_.warehouse.id, release_key(claim.prefix, *request)};
    CO_TRY_LET(const auto released, co_await client().read(its_release));
    if (!released) break;
  }
  co_return std::optional<std::string>();
}

// An empty folder "TABLE-UUID" in the namespace's location. Trino chooses such a folder itself.
Task<bool> LocationRights::is_new(const Claim& claim) {
  const std::string& warehouse = caller_.warehouse.name;
  CO_TRY_LET(const Properties inherited, co_await load_namespace(client(), caller_, claim.name.levels));
  const std::string stem = default_location_stem(warehouse, claim.name, inherited);
  const std::size_t parent_bytes = stem.rfind('/') + 1;
  CO_TRY_LET(const std::string parent, key_prefix(warehouse, stem.substr(0, parent_bytes)));
  if (!claim.prefix.starts_with(parent) || claim.prefix == parent) co_return false;
  const std::string folder = claim.prefix.substr(parent.size(), claim.prefix.size() - parent.size() - 1);
  const auto is_named = [&](const std::string& start) {
    return folder.starts_with(start) && is_uuid(std::string_view(folder).substr(start.size()));
  };
  if (folder.find('/') != std::string::npos) co_return false;
  if (!is_named(stem.substr(parent_bytes)) && !is_named(claim.name.name + '-')) co_return false;

  // A nested namespace of that name would put its tables into the folder.
  metadata::NamespaceName nested = claim.name.levels;
  nested.push_back(folder);
  if (check_name(nested)) {
    const auto found = co_await load_namespace(client(), caller_, nested);
    if (found) co_return false;
    if (found.code() != Errc::no_such_namespace) co_return found.error();
  }
  const metadata::ListQuery query{.bucket = caller_.warehouse.id, .prefix = claim.prefix, .max_keys = 1};
  CO_TRY_LET(const metadata::ListPage page, co_await client().list_objects(query));
  if (!page.entries.empty() || page.truncated) co_return false;
  co_return co_await is_free(claim.prefix);
}

Task<bool> LocationRights::is_reserved(const Claim& claim) {
  const metadata::GetOutcome query{caller_.warehouse.id, reservation_key(claim)};
  CO_TRY_LET(const auto reservation, co_await client().read(query));
  if (reservation != reservation_of(claim)) co_return false;
  CO_TRY_LET(const bool was_taken, co_await metadata::was_table_location(client(), caller_.warehouse.id, claim.prefix));
  co_return !was_taken;
}

Task<bool> LocationRights::is_free(const std::string& prefix) {
  const metadata::OverlapsTableLocation query{caller_.warehouse.id, prefix};
  CO_TRY_LET(const bool overlaps, co_await client().read(query));
  co_return !overlaps;
}

// Whether the key now has this value.
Task<bool> LocationRights::store_once(std::string key, std::string value) {
  metadata::CommitTables record{.bucket = caller_.warehouse.id};
  record.idempotency = {std::move(key), value};
  CO_TRY_LET(const metadata::CatalogChange stored, co_await client().execute(std::move(record)));
  co_return stored.replayed.value_or(value) == value;
}

}  // namespace firn::iceberg
