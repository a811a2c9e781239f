#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace firn::policy {

inline constexpr std::string_view kReadTableData = "s3tables:GetTableData", kWriteTableData = "s3tables:PutTableData",
                                  kLoadTable = "s3tables:GetTableMetadataLocation",
                                  kCommitTable = "s3tables:UpdateTableMetadataLocation",
                                  kCreateTable = "s3tables:CreateTable", kDropTable = "s3tables:DeleteTable";
/// Another name for a table must not give its caller any of these.
inline constexpr std::array kTableRights{kReadTableData, kWriteTableData, kLoadTable, kCommitTable, kDropTable};

/// A "firn:" action that has a bucket or a table as its resource. See docs/internals/decisions/0091.
struct ScopedAction {
  enum class On : std::uint8_t { bucket, tables };
  enum class Holder : std::uint8_t { team, platform };  ///< `firn grant admin` gives those of a team.

  std::string_view name;
  On on;
  Holder holder;
  std::array<std::string_view, 2> denied_by = {};  ///< A Deny of one of these on a table also denies this action.
};

inline constexpr auto kScopedActions = [] {
  using enum ScopedAction::On;
  using enum ScopedAction::Holder;
  constexpr std::array kChange{kCommitTable, kWriteTableData};
  return std::to_array<ScopedAction>({
      {"firn:GetUsage", bucket, team},
      {"firn:GetQuota", bucket, team},
      {"firn:SetQuota", bucket, platform},
      {"firn:ClearQuota", bucket, platform},
      {"firn:CheckLifecycle", bucket, platform},
      {"firn:SetDeltaProtection", bucket, platform},
      {"firn:ListTables", tables, team, {kLoadTable}},
      {"firn:ListDroppedTables", tables, team, {kLoadTable}},
      {"firn:GetTable", tables, team, {kLoadTable}},
      {"firn:GetTableHistory", tables, team, {kLoadTable}},
      {"firn:GetTableTrash", tables, team, {kLoadTable}},
      {"firn:GetTableContents", tables, team, {kLoadTable, kReadTableData}},
      {"firn:GetTablePolicy", tables, team, {kLoadTable}},
      {"firn:GetTableRequest", tables, team},
      {"firn:SetTablePolicy", tables, team, kChange},
      {"firn:CompactTable", tables, team, kChange},
      {"firn:ExpireTableSnapshots", tables, team, kChange},
      {"firn:RemoveTableOrphans", tables, team, kChange},
      {"firn:TierTable", tables, team, kChange},
      {"firn:EmptyTableTrash", tables, team, kChange},
      {"firn:RestoreTableTrash", tables, team, kChange},
      {"firn:UndoTableExpiry", tables, team, kChange},
      {"firn:HoldTable", tables, team, kChange},
      {"firn:RepairTableTimes", tables, team, kChange},
      {"firn:SetTableGuard", tables, platform, kChange},
      {"firn:RetainTableRows", tables, platform, kChange},
      {"firn:UndropTable", tables, team, {kCreateTable}},
      {"firn:ForgetTable", tables, team, {kDropTable, kWriteTableData}},
      {"firn:GrantAccess", tables, team},
      {"firn:RevokeAccess", tables, team},
      {"firn:ReviewAccess", tables, team},
  });
}();

/// Null for any other action.
constexpr const ScopedAction* find_scoped_action(std::string_view name) {
  if (!name.starts_with("firn:")) return nullptr;
  const auto* const row = std::ranges::find(kScopedActions, name, &ScopedAction::name);
  return row == kScopedActions.end() ? nullptr : row;
}

}  // namespace firn::policy
