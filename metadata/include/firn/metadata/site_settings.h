#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/changes.h"

/// The state of a replicated bucket other than its versions: entries, namespaces, tables and views.
namespace firn::metadata {

/// Entries of other kinds belong to each site. A replica may write those, and they take no sequence number there.
bool is_replicated_kind(std::string_view entry_kind);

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

}  // namespace firn::metadata
