#include "site_settings/scan_settings.h"

#include <algorithm>
#include <string>
#include <utility>

#include "changes/change_rows.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

static_assert(std::ranges::is_sorted(kReplicatedKinds) && kReplicatedKinds.front() == kLifecycleKind);
static_assert(kEntryRows.letter == 'e' && kNamespaceRows.letter == 's' && kTableRows.letter == 't', "see cursor.cpp");

/// A page ends after the row that passes this size, so it stays below 1 MiB.
constexpr std::size_t kSettingsPageBytes = 512 << 10;

/// Nothing for a row that other sites do not have.
using Describe = Result<std::optional<Change>> (*)(std::string_view key, std::string_view value);

Result<std::optional<Change>> describe_entry(std::string_view key, std::string_view value) {
  TRY_LET(Entry entry, unseal_row<Entry>(kEntryRows.family, key, value));
  const std::string_view suffix = ScopedRows::suffix_of(key);
  const std::size_t end = suffix.find('\0');
  return std::optional(Change{.kind = Change::Kind::entry_put,
                              .key = std::string(suffix.substr(end + 1)),
                              .entry_kind = std::string(suffix.substr(0, end)),
                              .value = std::move(entry.value)});
}

Result<std::optional<Change>> describe_namespace(std::string_view key, std::string_view value) {
  TRY_LET(Namespace row, unseal_row<Namespace>(kNamespaceRows.family, key, value));
  // The suffix is the joined levels, with a zero byte before the last.
  std::string levels(ScopedRows::suffix_of(key));
  std::erase(levels, '\0');
  row.version = kAbsent;
  return std::optional(Change{.kind = Change::Kind::catalog_changed,
                              .key = std::move(levels),
                              .entry_kind = std::string(kNamespaceChange),
                              .value = encode_value(row)});
}

/// A dropped table counts until its purge has finished, so that a new writer can finish it.
Result<std::optional<Change>> describe_table(std::string_view key, std::string_view value) {
  TRY_LET(const Table table, unseal_row<Table>(kTableRows.family, key, value));
  if (table.state != TableState::live && !table.purge) return std::optional<Change>();
  return std::optional(table_change(table));
}

/// Collects rows in the order of their keys.
class SettingsScan {
 public:
  SettingsScan(const Reader& state, const ScanSettings& query) : state_(state), query_(query) {}

  Result<SettingsPage> run() {
    TRY_LET(const LogHead head, load_head(state_, query_.bucket));
    page_.position = head.position;
    for (const std::string_view kind : kReplicatedKinds) TRY(add(kEntryRows, entry_suffix(kind, {}), describe_entry));
    TRY(add(kNamespaceRows, {}, describe_namespace));
    TRY(add(kTableRows, {}, describe_table));
    return std::move(page_);
  }

 private:
  Result<> add(const ScopedRows& rows, std::string_view suffix_prefix, Describe describe) {
    const std::string& after = query_.after;
    if (page_.next || (!after.empty() && after.front() > rows.letter)) return {};
    std::string from = rows.key(query_.bucket, suffix_prefix);
    const std::string to = end_of_prefix(from);
    if (after.starts_with(rows.letter)) from = std::max(from, rows.key(query_.bucket, after.substr(1)) + '\0');
    if (from >= to) return {};
    const auto cursor = state_.scan(rows.family, from, to);
    for (; cursor->valid(); cursor->next()) {
      TRY_LET(std::optional<Change> row, describe(cursor->key(), cursor->value()));
      if (!row) continue;
      if (page_.rows.size() >= kPageRowsMax || bytes_ >= kSettingsPageBytes) {
        page_.next = settings_cursor(page_.rows.back());
        break;
      }
      bytes_ += row->key.size() + row->value.size();
      page_.rows.push_back(*std::move(row));
    }
    return cursor->status();
  }

  const Reader& state_;
  const ScanSettings& query_;
  SettingsPage page_;
  std::size_t bytes_ = 0;
};

Result<SettingsPage> scan_settings(const Reader& state, const ScanSettings& query) {
  TRY(expect_scope(state, query.bucket));
  return SettingsScan(state, query).run();
}

}  // namespace

extern const QueryType kScanSettings = query_type<scan_settings>(2, Snapshot::yes);

Change table_change(const Table& table) {
  // The bucket's id, revisions and the state of the pins have no meaning at another site.
  const Table portable{.id = table.id,
                       .kind = table.kind,
                       .state = table.state,
                       .name = table.name,
                       .pointer = table.pointer,
                       .modified_ms = table.modified_ms,
                       .guard_off = table.guard_off,
                       .purge = table.purge,
                       .policy = table.policy};
  return {.kind = Change::Kind::catalog_changed,
          .key = to_string(table.id),
          .entry_kind = std::string(kTableChange),
          .value = encode_value(portable)};
}

}  // namespace firn::metadata
