#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/backup/store.h"
#include "firn/config/backup.h"

namespace firn::jobs {
class Runner;
}
namespace firn::server {
struct NodeServices;
}

namespace firn::backup {

struct Settings {
  std::optional<Location> target;  ///< Unset: there is no schedule.
  std::chrono::seconds interval{0};
  std::size_t keep = 0;
  std::filesystem::path staging;  ///< Empty: on a drive.
  /// Retention removes nothing while this returns true.
  std::function<bool()> deletion_stops = [] { return false; };
};

/// Errc::invalid_argument for an incomplete target, or a directory within one of `drives`. Reads only the CA file.
Result<Settings> check_settings(const config::Backup& given, const std::vector<std::filesystem::path>& drives);

/// The state of the schedule, which is the same on every node.
struct Status {
  std::optional<StoredBackup> last;  ///< The newest verified backup.
  std::chrono::seconds age{0};       ///< The age of `last`, or of the schedule before the first backup.
  std::optional<UnixMs> overdue_since_ms;
  std::string failure;  ///< The error of the latest attempt. Empty after a success.
  UnixMs failing_since_ms = 0;
  bool has_yielded = false;  ///< Full drives have freed data that `last` refers to.
};

/// Makes the scheduled backups, and those that an operator requests for an S3 store or a download.
///
/// Threads: io thread 0. It must live until that thread has stopped.
class Service {
 public:
  Service(const server::NodeServices& node, Settings settings);
  ~Service();

  /// Adds the job `metadata-backup` if there is a target.
  void start(jobs::Runner& runner);
  /// Aborts the transfers. Later calls fail.
  void stop();

  /// Nothing without a schedule.
  Task<std::optional<Status>> status();
  /// The field `backup` of the status response. Requires a schedule.
  boost::json::object describe(const Status& status) const;
  /// This cluster's backups at the schedule's target, as `listing_json`.
  Task<boost::json::object> list();

  /// Writes and verifies a backup that retention ignores.
  Task<boost::json::object> export_to(Location location);
  /// Writes and verifies a temporary backup. It replaces the previous one, and is dropped when it has been read to its
  /// end or has not been read for five minutes.
  Task<boost::json::object> prepare_download();
  Task<boost::json::object> read_download(std::string id, std::uint64_t offset);

 private:
  struct State;
  const std::unique_ptr<State> state_;
};

}  // namespace firn::backup
