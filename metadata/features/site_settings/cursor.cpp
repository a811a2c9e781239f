// The parts of site_settings.h that clients need.
#include <algorithm>
#include <string>

#include "firn/metadata/catalog.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"

namespace firn::metadata {

bool is_replicated_kind(std::string_view entry_kind) { return std::ranges::count(kReplicatedKinds, entry_kind) != 0; }

// A cursor is the key of the row without its scope (rows/scoped.h).
std::optional<std::string> settings_cursor(const Change& change) {
  if (change.kind == Change::Kind::entry_put || change.kind == Change::Kind::entry_removed) {
    if (!is_replicated_kind(change.entry_kind)) return std::nullopt;
    return 'e' + change.entry_kind + '\0' + change.key;
  }
  if (change.kind != Change::Kind::catalog_changed) return std::nullopt;
  if (change.entry_kind == kNamespaceChange || change.entry_kind == kNamespaceDropped) {
    const std::size_t last_level = change.key.rfind('\x1F') + 1;
    return 's' + change.key.substr(0, last_level) + '\0' + change.key.substr(last_level);
  }
  if (change.entry_kind != kTableChange) return std::nullopt;
  const TableId id = decode_value<Table>(change.value).value_or({}).id;
  return 't' + std::string(reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size());
}

bool removes_setting(const Change& change) {
  if (change.kind != Change::Kind::catalog_changed) return change.kind == Change::Kind::entry_removed;
  if (change.entry_kind != kTableChange) return change.entry_kind == kNamespaceDropped;
  const Table table = decode_value<Table>(change.value).value_or({});
  return table.state != TableState::live && !table.purge;
}

}  // namespace firn::metadata
