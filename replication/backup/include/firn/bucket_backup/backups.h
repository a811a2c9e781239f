#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/bucket_backup/listed_point.h"
#include "firn/bucket_backup/settings.h"
#include "firn/jobs/brake.h"
#include "firn/jobs/runner.h"
#include "firn/objects/store.h"

namespace firn::bucket_backup {

struct Status {
  std::string bucket;
  std::optional<Settings> settings = {};  ///< Unset if they cannot be read.
  UnixMs point_ms = 0;                    ///< The newest point. 0 before the first.
  std::uint64_t age_seconds = 0;          ///< Of that point, or of the backup before it has one.
  std::uint64_t lag_seconds = 0;          ///< The age of the oldest change that no point has.
  bool is_complete = false;               ///< The first copy has ended, and the change log has had no gap since.
  std::optional<std::uint64_t> compared_objects = {};  ///< Set during a comparison.
  bool is_settled = false;                             ///< A point has followed the last `add`.
  std::uint32_t skipped = 0;                           ///< Objects that could not be copied, up to 100.
  std::string first_skipped = {};
  std::string expiry_problem = {};
  std::string error = {};
  UnixMs failing_since_ms = 0;
};

/// The backups of buckets in other S3 stores: docs/bucket-backups.md. The leader of a bucket's metadata group writes
/// its backup. Errors have a message for the administrator.
///
/// Threads: io thread 0. Memory: about 150 MiB for each of the few backups that are written at once.
class Backups {
 public:
  Backups(Runtime& runtime, objects::Store& store, const jobs::Brake& brake);
  ~Backups();

  void start(jobs::Runner& runner);
  /// Aborts the transfers. From the main thread, before the job runner stops.
  void stop();

  /// Checks the target, sets its versioning and expiry if they are missing, and stores the settings. Repeating it
  /// changes the settings, and starts a comparison. `replaces` allows another target, and one that holds an earlier
  /// backup. Returns warnings.
  Task<std::vector<std::string>> add(std::string bucket, Settings settings, bool replaces);
  /// The target stays as it is.
  Task<> remove(std::string bucket);
  Task<Settings> find(std::string bucket);
  /// Reads only the metadata. Also updates the gauges.
  Task<std::vector<Status>> list();
  /// All points that the target has not expired. A thief could change `keep_days`, so it hides none.
  static Task<std::vector<ListedPoint>> list_points(push::Target target);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::bucket_backup
