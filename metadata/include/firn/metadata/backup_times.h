#pragma once

#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/metadata/client.h"

namespace firn::metadata {

/// When the recent backups took their snapshots. After a restore, each table points to the metadata file that was
/// current then, so table maintenance does not delete those at once. It is a configuration row.
struct BackupTimes {
  /// The first and the last possible time of each, oldest first. The first period covers all time before the record.
  std::vector<std::pair<UnixMs, UnixMs>> periods;

  bool overlap(UnixMs from, UnixMs until) const;
};

Task<BackupTimes> read_backup_times(Client& client);
/// Starts the record, unless it exists.
Task<> begin_backup_times(Client& client);

/// Runs `backup`, and records its time. A backup is more urgent than that record, so it runs without one too.
Task<> run_recorded_backup(Client& client, Task<> backup);

}  // namespace firn::metadata
