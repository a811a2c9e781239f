#include "s3/system_tables/protection.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "firn/gateway/system_tables.h"
#include "firn/metadata/system_prefix.h"
#include "firn/metadata/trash_keys.h"
#include "s3/access/access_settings.h"
#include "s3/need_decision.h"

namespace firn::gateway {
namespace {

/// An action on a system table.
struct SystemUse {
  std::string_view right;  ///< Empty: no right allows it.
  std::string_view table;  ///< "NAMESPACE/TABLE". Empty: all of the bucket.
};

/// The new files of system tables inherit these defaults of their bucket.
constexpr auto kInheritedSettings =
    std::to_array<std::string_view>({"s3:PutBucketObjectLockConfiguration", "s3:PutEncryptionConfiguration"});

const SystemTableNames& system_names_of(const BucketAccess& bucket) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): it is the only implementation.
  return static_cast<const AccessSettings&>(bucket).system_tables();
}

std::optional<SystemUse> use_in_catalog(const Need& need, const SystemTableNames& names) {
  constexpr std::string_view kTable = "table/";
  if (!need.resource.name.starts_with(kTable)) return std::nullopt;
  const std::string_view table = need.resource.name.substr(kTable.size());
  if (!names.contains(table)) return std::nullopt;
  if (need.action.starts_with("s3tables:Get")) return SystemUse{kReadSystemTable, table};
  return SystemUse{need.action == "s3tables:DeleteTable" ? kDropSystemTable : std::string_view(), table};
}

std::optional<SystemUse> use_of_key(const Need& need) {
  using metadata::kSystemTablePrefix;
  const std::string_view key = metadata::key_before_trash(need.resource.name);
  const bool covers_all = is_about_every_key(need.resource) && kSystemTablePrefix.starts_with(need.resource.name);
  // Only PutBucketReplication asks this, and its rules skip these files.
  if (covers_all && need.action == "s3:GetObjectVersion") return std::nullopt;
  // The names of the files tell nothing.
  if ((!covers_all && !key.starts_with(kSystemTablePrefix)) || need.action == "s3:ListBucket") return std::nullopt;

  std::string_view table = covers_all ? std::string_view() : key.substr(kSystemTablePrefix.size());
  const std::size_t first = table.find('/');
  const std::size_t second = first == std::string_view::npos ? first : table.find('/', first + 1);
  table = second == std::string_view::npos ? std::string_view() : table.substr(0, second);
  if (need.action.starts_with("s3:Get") || need.action == "s3:RestoreObject") return SystemUse{kReadSystemTable, table};
  // A caller that may drop the table may delete its files. The guard protects files that a snapshot needs.
  const bool deletes = need.action == "s3:DeleteObject" || need.action == "s3:DeleteObjectVersion";
  return SystemUse{deletes ? kDropSystemTable : std::string_view(), table};
}

bool has_system_right(const identity::Principal& caller, const SystemUse& use, std::string_view bucket,
                      const policy::Context& context, policy::Budget& budget) {
  const std::string arn =
      fmt::format("arn:aws:s3tables:::bucket/{}/table/{}", bucket, use.table.empty() ? "*" : use.table);
  const Need right{use.right, {.arn = arn}};
  const identity::Target server{.account = identity::kDefaultAccount};
  if (!caller.session.table) return decide_need(&caller, right, server, context, budget).allowed;
  // Vended credentials have this right while their owner has it.
  identity::Principal owner = caller;
  owner.session.table.reset();
  return decide_need(&owner, right, server, context, budget).allowed;
}

}  // namespace

bool has_system_tables(const BucketAccess* bucket) {
  return bucket != nullptr && !system_names_of(*bucket).patterns.empty();
}

Task<> check_no_new_system_tables(objects::Store& store, BucketId bucket, const BucketAccess* decided,
                                  metadata::ReadToken token) {
  CO_TRY_LET(const SystemTableNames names, co_await read_system_names(store, bucket, token));
  if (names.patterns.size() == (decided == nullptr ? 0 : system_names_of(*decided).patterns.size())) co_return Unit{};
  co_return client_error(Errc::slow_down, "The warehouse got a system table during this request. Send it again.");
}

std::optional<identity::Decision> protect_system_tables(const identity::Principal* principal, const Need& need,
                                                        const BucketAccess& bucket, const policy::Context& context,
                                                        policy::Budget& budget) {
  std::optional<SystemUse> use;
  if (scoped_action_of(need) != nullptr && use_in_catalog(need, system_names_of(bucket))) {
    // A system table does not belong to the team whose warehouse holds it.
    const identity::Decision on_server = decide_need(principal, {need.action, {}}, {}, context, budget);
    return on_server.allowed ? std::nullopt : std::optional(on_server);
  }
  if (need.action.starts_with("s3tables:")) use = use_in_catalog(need, system_names_of(bucket));
  if (need.action.starts_with("s3:")) use = use_of_key(need);
  if (std::ranges::count(kInheritedSettings, need.action) != 0) use = SystemUse{kDropSystemTable, {}};
  if (!use) return std::nullopt;
  const bool may_be_allowed = principal != nullptr && !use->right.empty();
  if (may_be_allowed && has_system_right(*principal, *use, need.resource.bucket, context, budget)) return std::nullopt;
  return identity::Decision{
      .reason = identity::Decision::Reason::outside_limit, .policy = kSystemTableRule, .sid = use->right};
}

}  // namespace firn::gateway
