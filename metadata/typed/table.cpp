#include "typed/table.h"

#include <algorithm>
#include <array>

#include "apply/context.h"
#include "packs/requests.h"

namespace firn::metadata {

extern const CommandType kChangeEntries, kCreateBucketWithEntries, kPutNamespace, kDropNamespace, kCommitTables,
    kRenameTable, kDropTable, kConfigureTable, kPinFiles, kReleaseFiles, kQueueTables;
extern const QueryType kGetFeatureLevel, kGetEntry, kListEntries, kGetNamespace, kListNamespaces, kGetTable,
    kGetTableById, kListTables, kListPendingTables, kListPins, kGetPins, kGetOutcome, kOverlapsTableLocation,
    kListAllTables, kListEntriesTogether, kGetTableClaims, kGetTableFiles, kGetTableAtKey, kFindUpload, kListParts,
    kListUploads, kGetUsage, kGetCounters;

namespace {

constexpr auto kOwnCommands = std::to_array<CommandRow>({
    {1, &kChangeEntries},
    {2, &kCreateBucketWithEntries},
    {3, &kPutNamespace},
    {4, &kDropNamespace},
    {5, &kCommitTables},
    {6, &kRenameTable},
    {7, &kDropTable},
    {8, &kConfigureTable},
    {9, &kPinFiles},
    {10, &kReleaseFiles},
    {11, &kQueueTables},
});

constexpr std::array kOwnQueries{
    &kGetEntry,
    &kListEntries,
    &kGetFeatureLevel,
    &kGetNamespace,
    &kListNamespaces,
    &kGetTable,
    &kGetTableById,
    &kListTables,
    &kListPendingTables,
    &kListPins,
    &kGetPins,
    &kGetOutcome,
    &kOverlapsTableLocation,
    &kListAllTables,
    &kListEntriesTogether,
    &kGetTableClaims,
    &kGetTableFiles,
    &kGetTableAtKey,
    &kFindUpload,
    &kListParts,
    &kListUploads,
    &kGetUsage,
    &kGetCounters,
};

const std::array<RequestTable, 9>& all_tables() {
  static const std::array tables{RequestTable{kOwnCommands, kOwnQueries},
                                 version_requests(),
                                 change_requests(),
                                 lifecycle_requests(),
                                 tier_requests(),
                                 site_requests(),
                                 replay_requests(),
                                 import_requests(),
                                 pack_requests()};
  return tables;
}

/// Null if no row matches.
template <class Row, class Matches>
Row* find_row(std::span<Row> RequestTable::* rows, Matches matches) {
  for (const RequestTable& table : all_tables()) {
    const auto found = std::ranges::find_if(table.*rows, matches);
    if (found != (table.*rows).end()) return &*found;
  }
  return nullptr;
}

const CommandRow& row_of(const std::any& command) {
  const auto* row =
      find_row(&RequestTable::commands, [&](const CommandRow& each) { return *each.type->type == command.type(); });
  FIRN_ASSERT(row != nullptr);
  return *row;
}

}  // namespace

const CommandType& command_type_of(const std::any& command) { return *row_of(command).type; }

const QueryType& query_type_of(const std::any& query) {
  const auto* row =
      find_row(&RequestTable::queries, [&](const QueryType* each) { return *each->type == query.type(); });
  FIRN_ASSERT(row != nullptr);
  return **row;
}

TypedCommand encode_typed(const std::any& command) {
  const CommandRow& row = row_of(command);
  return {.number = row.number, .payload = row.type->encode(command)};
}

Answer apply(Context& context, TypedCommand&& command) {
  const auto* row =
      find_row(&RequestTable::commands, [&](const CommandRow& each) { return each.number == command.number; });
  if (row == nullptr) {
    return error(Errc::unsupported_version, "unknown typed command " + std::to_string(command.number));
  }
  TRY(check_level(context.progress.feature_level, row->type->level));
  return row->type->apply(context, command.payload);
}

Result<TypedResponse> run_typed(const Reader& state, const std::any& query) {
  const QueryType& type = query_type_of(query);
  if (type.level > 1) {
    TRY_LET(const Progress progress, load_progress(state));
    TRY(check_level(progress.feature_level, type.level));
  }
  return type.run(state, query);
}

Result<> check_level(std::uint32_t level, std::uint32_t needed) {
  if (level >= needed) return {};
  return client_error(Errc::feature_level_required, "This request needs feature level " + std::to_string(needed) +
                                                        ". Upgrade all nodes, then run `firn raise-level`.");
}

}  // namespace firn::metadata
