#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <vector>

#include "firn/node/drives/drive_plan.h"
#include "firn/node/drives/drive_table.h"
#include "firn/node/events.h"
#include "firn/node/options.h"
#include "firn/node/run_state.h"

namespace firn::server {

class Changeover;

/// This machine's drive directories: which drive each one is (the plan), and formatting, opening and closing them.
/// Open drives are entered in the DriveTable. Changes neither the cluster map nor the metadata.
///
/// Threads: io thread 0, or the main thread during the start.
class LocalDrives {
 public:
  struct Parts {
    Runtime& runtime;
    const NodeOptions& options;
    const RunState& state;
    DriveTable& table;
    NodeEvents& events;
  };
  explicit LocalDrives(Parts parts) : parts_(parts) {}

  /// Chooses the I/O backend. Call it first.
  Result<> open_disk();
  const volume::Disk& disk() const { return *disk_; }

  /// Makes the plan of a single machine, and formats empty directories.
  Task<> prepare_machine();
  /// The same for a cluster's node, which may have to wait for its peers. Ends the conversion to a cluster, if any.
  Task<> prepare_node(Cluster& cluster, Changeover& changeover);
  /// Opens the planned drives. Errc::durability_unavailable if too few could be opened.
  Task<> open_all();
  boost::asio::awaitable<void> close_all();
  /// Formats the directory if the plan requires it, and opens it. The result holds that one drive.
  Task<Drives> open_one(DrivePlan::Place place);
  /// Records on an added drive that it may hold metadata. Leaves the plan as it is.
  Task<> mark_for_metadata(const volume::Drive& drive);
  /// Enters the drives' capacities in the table, for heartbeats.
  boost::asio::awaitable<void> measure(Drives drives);

  /// Changes nothing.
  boost::asio::awaitable<std::vector<FoundDirectory>> inspect(std::vector<std::filesystem::path> directories);
  /// The drive that is in the directory now: another may have been mounted in place of the planned one.
  boost::asio::awaitable<std::optional<Uuid>> identify(std::filesystem::path directory);

  const DrivePlan& plan() const { return plan_; }
  /// Null if the drive is not in the plan. Valid until the plan changes.
  const DrivePlan::Place* find_place(DriveIndex drive) const;
  void add_place(DrivePlan::Place place);
  void remove_place(DriveIndex drive);
  /// Gives the drive this place's directory, and takes that directory from any other drive.
  void move_place(const DrivePlan::Place& place);
  /// Assigns directories without an identity to the `drives` that have no directory. Returns the drives that got one.
  /// A directory of --metadata-drives goes only to a drive that `map` has in that role, and so does one of --drives.
  std::vector<DriveIndex> assign_unplaced(const std::vector<DriveIndex>& drives, const metadata::MapRecord& map);

 private:
  Task<> format_planned();
  volume::Drive::Options drive_options() const;

  const Parts parts_;
  std::unique_ptr<volume::Disk> disk_;
  DrivePlan plan_;
};

/// Schedules an orphan sweep for records that a scan or an index rebuild has brought back: they may have been deleted.
Task<> sweep_recovered_records(metadata::Client& metadata, Drives drives);

}  // namespace firn::server
