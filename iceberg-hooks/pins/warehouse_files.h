#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/pins.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/store.h"
#include "removal_cache.h"

namespace firn::iceberg {

/// The last time that a purge had the registered tables of a bucket pinned (purge.cpp).
struct RegistrationCheck {
  BucketId bucket;
  metadata::Revision began_after = metadata::kAbsent;
  std::chrono::steady_clock::time_point ended;
  std::map<metadata::TableId, metadata::Revision> damaged;  ///< Walked in full at that version.
};

/// State shared by all pin work on one node.
struct PinContext {
  Runtime& runtime;
  objects::Store& store;
  std::atomic<bool> stopping = false;
  std::atomic<unsigned> open_avro_files = 0;
  RegistrationCheck registration_check;  ///< Only for releases, which all run on one thread.
  RemovalCache removals;
  Pins::MetadataCache cached_metadata;  ///< May be empty.

  metadata::Client& metadata() const { return store.metadata(); }
  /// Errc::cancelled once the node is stopping.
  Result<> check_running() const;
};

struct OpenObject {
  std::unique_ptr<metadata::FoundObject> found;  ///< Outlives the reader.
  std::unique_ptr<objects::ObjectReader> reader;
};
/// Opens the current version of an object for reading `range`, as far as the object has it. Errc::no_such_key.
/// `token` serves the first attempt.
Task<OpenObject> open_object(objects::Store& store, BucketId bucket, std::string_view key,
                             std::optional<ByteRange> range = std::nullopt, metadata::ReadToken token = {});

/// The paths that a metadata file names.
struct TableRoots {
  std::vector<SnapshotFiles> snapshots;
  std::vector<std::string> statistics;
  std::vector<std::string> previous_metadata;  ///< Not pinned: engines delete these at will.
};
TableRoots roots_of(const TableMetadata& table);

/// A file of the warehouse that a manifest list or manifest names.
struct NamedFile {
  std::string key;
  bool encrypted = false;
  bool adds_position_deletes = false;           ///< An ADDED position delete file or deletion vector.
  bool adds_data = false;                       ///< An ADDED data file.
  std::optional<std::int64_t> sequence_number;  ///< The data sequence number. Inherited numbers read as 0.
  std::vector<PartitionValue> partition;        ///< Only for WarehouseFiles::Kind::partitions.
  // For a manifest:
  std::int32_t partition_spec_id = 0;
  bool lists_data = true;
  bool has_deleted_entries = false;
  std::optional<std::int64_t> added_snapshot_id;
};

/// One path for each folder in another bucket, by folder.
using OtherBucketPaths = std::map<std::string, std::string>;

/// Reads a warehouse's Iceberg files. Paths outside its bucket are left out of all results.
///
/// Threads: one coroutine; decoding runs on the blocking pool.
/// Errors: Errc::missing_table_file, and invalid_argument for a malformed file, with a message that names the file.
class WarehouseFiles {
 public:
  using Batch = std::function<Task<>(std::vector<NamedFile>)>;
  /// The file that is read, and which keys are taken from it.
  enum class Kind : std::uint8_t {
    manifest_list,   ///< Its manifests.
    manifest,        ///< Its live files.
    removed_files,   ///< The files of a manifest's DELETED entries.
    delete_targets,  ///< The data files that a manifest's ADDED position deletes name, if each names only one.
    partitions,      ///< A manifest's live files, with their partition values.
  };

  WarehouseFiles(PinContext& context, metadata::Bucket bucket, metadata::ReadToken token = {})
      : context_(context), bucket_(std::move(bucket)), token_(token) {}
  /// Finds the warehouse from the path of the table's metadata file.
  static Task<WarehouseFiles> of_table(PinContext& context, const metadata::Table& table);

  PinContext& context() const { return context_; }
  BucketId bucket() const { return bucket_.id; }
  metadata::ReadToken token() const { return token_; }
  std::optional<std::string_view> key_of(std::string_view path) const;

  /// From now on, `read` notes the manifests and ADDED files that are in other buckets, and on request the EXISTING
  /// files. `paths` must outlive the reads.
  void collect_other_buckets(OtherBucketPaths& paths, bool existing_too) {
    other_buckets_ = &paths;
    notes_existing_ = existing_too;
  }
  void note_if_in_other_bucket(std::string_view path) const;
  bool notes_existing() const { return notes_existing_; }

  Task<TableRoots> read_roots(std::string_view metadata_path) const;
  /// Passes the files that `kind` selects to `batch`, at most kPinFilesMax at a time. A
  /// file may turn out malformed after some batches. Returns the version that was read.
  Task<VersionOrder> read(Kind kind, const std::string& key, const Batch& batch) const;

 private:
  PinContext& context_;
  metadata::Bucket bucket_;
  metadata::ReadToken token_;
  OtherBucketPaths* other_buckets_ = nullptr;
  bool notes_existing_ = false;
};

/// Whether the error says that a file is missing or malformed, so that trying again will not help.
bool is_damage(const Error& failure);

}  // namespace firn::iceberg
