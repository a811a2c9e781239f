#include "grants/holdings.h"

#include "firn/base/try.h"
#include "firn/gateway/table_files.h"
#include "firn/gateway/table_targets.h"
#include "firn/policy/scoped_actions.h"
#include "route_rights.h"

namespace firn::server {
namespace {

struct CatalogRight {
  std::string_view action;
  GrantLevel level;  ///< The lowest that gives it.
  bool on_tables;    ///< Otherwise on namespaces.
};
constexpr auto kCatalogRights = std::to_array<CatalogRight>({
    {"s3tables:GetNamespace", GrantLevel::read, false},
    {"s3tables:ListNamespaces", GrantLevel::read, false},
    {"s3tables:ListTables", GrantLevel::read, false},
    {"s3tables:CreateNamespace", GrantLevel::write, false},
    {"s3tables:UpdateNamespace", GrantLevel::admin, false},
    {"s3tables:DeleteNamespace", GrantLevel::admin, false},
    {"s3tables:GetTable", GrantLevel::read, true},
    {policy::kLoadTable, GrantLevel::read, true},
    {policy::kReadTableData, GrantLevel::read, true},
    {policy::kCreateTable, GrantLevel::write, true},
    {policy::kWriteTableData, GrantLevel::write, true},
    {policy::kCommitTable, GrantLevel::write, true},
    {"s3tables:RenameTable", GrantLevel::admin, true},
    {policy::kDropTable, GrantLevel::admin, true},
});

Task<> check_catalog_right(gateway::Access& access, const GrantTarget& target, const CatalogRight& right) {
  const bool is_table = !target.table.empty();
  if (is_table && !right.on_tables && right.level == GrantLevel::admin) co_return Unit{};
  if (right.on_tables ? is_table : !target.levels.empty()) {
    const std::string name = gateway::resource_name({target.levels, right.on_tables ? target.table : ""});
    const gateway::Resource itself{.bucket = target.bucket, .name = name};
    CO_TRY(co_await access.check(right.action, itself));
  }
  for (const std::string& prefix : gateway::prefixes_within(target.tables().name, right.on_tables)) {
    const gateway::Resource all{.bucket = target.bucket, .name = prefix, .all_below = true};
    CO_TRY(co_await access.check(right.action, all));
  }
  co_return Unit{};
}

/// A Deny of an S3 action also keeps the caller from a table's rows, and a later table can have any location.
Result<> check_files_not_denied(const gateway::Access& access, const Grant& grant) {
  const std::string arn = "arn:aws:s3:::" + grant.target.bucket + '/';
  const gateway::Resource files{.bucket = grant.target.bucket, .arn = arn, .only_deny = true, .all_below = true};
  for (const std::string_view action : {"s3:GetObject", "s3:PutObject", "s3:DeleteObject"}) {
    TRY(access.check_policies(action, files));
    if (grant.level == GrantLevel::read) break;
  }
  return Unit{};
}

}  // namespace

Task<> check_holds(gateway::Access& access, const Grant& grant) {
  const GrantTarget& target = grant.target;
  for (const CatalogRight& right : kCatalogRights) {
    if (right.level <= grant.level) CO_TRY(co_await check_catalog_right(access, target, right));
  }
  for (const policy::ScopedAction& action : policy::kScopedActions) {
    if (!grant.administers || action.holder != policy::ScopedAction::Holder::team) continue;
    if (action.on == policy::ScopedAction::On::tables) {
      CO_TRY(co_await check_whole(access, action.name, target.tables()));
    } else if (target.levels.empty()) {
      const gateway::Resource bucket{.bucket = target.bucket};
      CO_TRY(co_await access.check(action.name, bucket));
    }
  }
  co_return check_files_not_denied(access, grant);
}

}  // namespace firn::server
