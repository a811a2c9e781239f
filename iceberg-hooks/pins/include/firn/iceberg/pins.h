#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "firn/base/result.h"
#include "firn/base/runtime.h"
#include "firn/jobs/job.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/store.h"

namespace firn::iceberg {

class TableMetadata;

/// Keeps the pins of catalog tables equal to the files that their metadata reaches (docs/internals/decisions/0040).
///
/// Threads: callable from any io thread. Avro and JSON are decoded on the blocking pool.
/// Durability: all state is in the metadata tier, so any node continues the work after a restart.
/// Memory: a fixed number of Avro blocks and of releases per node; a release keeps 8 bytes per file, up to a limit.
class Pins {
 public:
  /// Registers with `store`, whose writes then wait for releases. Construct before the store serves requests.
  Pins(Runtime& runtime, objects::Store& store);
  ~Pins();

  /// Returns the parsed metadata that a row points to, or null. Called on any io thread.
  using MetadataCache = std::function<std::shared_ptr<const TableMetadata>(const metadata::Table&)>;
  /// Lets a release catch up with a stream's commits without parsing each metadata file. Call it before the job starts.
  void set_metadata_cache(MetadataCache cache);

  struct Commit {
    const TableMetadata* before = nullptr;  ///< Null if the commit creates the table.
    const TableMetadata* after = nullptr;   ///< If it is a result of `apply`, then of that of `before`.
    /// Called with the key of each file that the commit adds, before it is read or pinned. May be empty.
    std::function<Task<>(std::string_view key)> may_read;
    /// Then called to ask whether it is pinned. Manifests and their lists have an `order`. May be empty.
    std::function<Task<bool>(const metadata::PinnedFile&)> may_pin = {};
    metadata::ReadToken token = {};  ///< For reading the manifests and their lists.
  };
  /// Completes `change`, whose `action` and `id` are set: appends to `pins` the files that become reachable, or pins
  /// them ahead if there are more than 100, and sets `unsettle`, `expected_releases` and `settles`. The caller adds
  /// the metadata files. Call it again, with a fresh `change`, for each attempt. Not for registering a table.
  /// Errc::missing_table_file or invalid_argument (a malformed manifest), with a message for the client.
  /// Errc::commit_conflict for a position delete that names a data file which a `replace` snapshot has removed.
  Task<> prepare(const metadata::Bucket& warehouse, const Commit& commit, metadata::TableChange& change);

  /// For a registration without `prepare`: Errc::invalid_argument if a manifest list, or a file of the current
  /// snapshot, is in the location of a table in another warehouse. Damaged files are skipped.
  Task<> check_registration(const metadata::Bucket& warehouse, const TableMetadata& table);

  /// Starts pinning a table that was just registered, and waits a few seconds for it. After an error, including
  /// Errc::slow_down at the deadline, the work continues in the background.
  Task<> pin_registered(BucketId warehouse, metadata::TableId id);

  /// The background job that pins registered tables, releases unreachable files, and cleans up after dropped tables.
  /// This object must outlive the runner's last step.
  jobs::Job job();

  /// Cancels the work under way and waits for it. Later calls fail with Errc::cancelled.
  Task<> stop();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
