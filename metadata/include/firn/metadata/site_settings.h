#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/changes.h"

/// The state of a replicated bucket other than its versions: entries, namespaces, tables and views.
namespace firn::metadata {

inline constexpr std::string_view kTablePolicyKind = "table-policy";

/// Lifecycle rules, the gateway's bucket settings, a warehouse's table policy, and versioning. In key order.
inline constexpr auto kReplicatedKinds =
    std::to_array<std::string_view>({"lifecycle", "s3-setting", kTablePolicyKind, kVersioningKind});

/// Entries of other kinds belong to each site. A replica may write those, and they take no sequence number there.
bool is_replicated_kind(std::string_view entry_kind);

/// The local entry (bucket, kReplayedTablesKind, "") exists once a table has arrived without its pins.
inline constexpr std::string_view kReplayedTablesKind = "table-replayed";

struct SettingsPage {
  /// Each row as the `entry_put` or `catalog_changed` that would create it. Equal states give equal rows at all sites.
  std::vector<Change> rows;
  std::optional<std::string> next;  ///< Unset in the last page.
  Position position;                ///< The snapshot's.
};

/// Query: one page from one snapshot, of at most 1 MiB.
struct ScanSettings {
  using Response = SettingsPage;
  BucketId bucket;
  std::string after;  ///< Empty, or the previous page's `next`.
};

/// Names the row that a change or a page's row touches; nothing if it is not replicated. Cursors are equal at all
/// sites, sort in the order of the scan, and are valid as ScanSettings::after.
std::optional<std::string> settings_cursor(const Change& change);
/// Whether ScanSettings no longer lists that row after the change. Otherwise it lists the change's value.
bool removes_setting(const Change& change);

}  // namespace firn::metadata
