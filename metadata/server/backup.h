#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <vector>

#include "firn/base/clock.h"
#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"
#include "firn/metadata/node.h"
#include "store/rocks_store.h"

namespace firn::metadata {

/// Backup files: docs/internals/formats/metadata-keys.md.

/// Writes all rows of all groups, from group 0 on, to a new file, synced. Errc::already_exists when there is one of
/// that name.
Result<> write_backup(const std::vector<const Reader*>& groups, const std::filesystem::path& file);

/// Restores a group from a backup into an empty store, and bumps its counters past any value issued since.
/// Errc::corrupt. `now` is the time of the restore, the same for all groups: later restores issue higher numbers.
/// `change_map`, if set, can edit the map before it is stored. `group` is unset for a standalone server, the only case
/// that restores `kRootEntry`.
Result<> read_backup(RocksStore& store, const std::filesystem::path& file, std::optional<GroupId> group, UnixMs now,
                     const std::function<void(MapRecord&)>& change_map = {});

/// The state that a group inherits from the backup if it is added during a restore.
struct NewGroup {
  MapRecord map;
  std::uint32_t feature_level = 1;
};
/// Fills an empty store for such a group.
Result<> begin_group(RocksStore& store, GroupId group, const NewGroup& from, UnixMs now,
                     const std::function<void(MapRecord&)>& change_map = {});

struct BackupHeader {
  std::uint16_t groups = 1;
  std::uint32_t feature_level = 1;  ///< The highest of its groups.
};
/// Errc::corrupt, not_found.
Result<BackupHeader> read_backup_header(const std::filesystem::path& file);

/// Reads and checks the whole backup. Errc::corrupt, not_found.
Result<Node::BackupSummary> summarise_backup(const std::filesystem::path& file);

}  // namespace firn::metadata
