#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/compression.h"

namespace firn::iceberg {

/// How much of each record a reader decodes.
enum class Projection : std::uint8_t {
  scalars,  ///< Skips partitions, statistics, other lists and unknown fields. Such a record must not be written back.
  all,
};

/// A field that this code does not know. It is carried from a reader to a writer unchanged.
struct UnknownField {
  std::shared_ptr<const std::string> definition;  ///< Avro JSON. Shared by all records of a file, and outlives it.
  std::string encoded;

  friend bool operator==(const UnknownField& a, const UnknownField& b) {
    return *a.definition == *b.definition && a.encoded == b.encoded;
  }
};

/// The range of one partition field over a manifest. Bounds use Iceberg's binary single-value serialization.
struct FieldSummary {
  bool contains_null = false;
  std::optional<bool> contains_nan;
  std::optional<std::string> lower_bound, upper_bound;

  friend bool operator==(const FieldSummary&, const FieldSummary&) = default;
};

enum class ManifestContent : std::uint8_t { data, deletes };

/// One entry of a manifest list. Format 1 has no sequence numbers (they read as 0) and may omit the counts.
struct ManifestFile {
  std::string path;
  std::int64_t length_bytes = 0;
  std::int32_t partition_spec_id = 0;
  ManifestContent content = ManifestContent::data;
  std::int64_t sequence_number = 0, min_sequence_number = 0;
  std::optional<std::int64_t> added_snapshot_id;
  std::optional<std::int32_t> added_files, existing_files, deleted_files;
  std::optional<std::int64_t> added_rows, existing_rows, deleted_rows;
  std::optional<std::vector<FieldSummary>> partitions;
  std::optional<std::string> key_metadata;  ///< Present if the manifest is encrypted.
  std::optional<std::int64_t> first_row_id;
  std::vector<UnknownField> unknown;

  friend bool operator==(const ManifestFile&, const ManifestFile&) = default;
};

/// Reads a manifest list of format 1 to 3 from chunks of any size. Fields are resolved by id.
///
/// Threads: one at a time. Memory: one Avro block (at most 64 MiB) and the chunks not yet consumed.
/// Errors: Errc::corrupt, entity_too_large or not_implemented, with a message for the client. An error is final.
class ManifestListReader {
 public:
  explicit ManifestListReader(Projection projection);
  ~ManifestListReader();

  void feed(std::string_view chunk);
  /// Nothing if more input is needed.
  Result<std::optional<ManifestFile>> next();
  /// After the last chunk, once `next` has returned nothing: fails if the file is truncated.
  Result<> finish() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

struct ManifestListOptions {
  int format_version = 2;
  std::int64_t snapshot_id = 0;
  std::optional<std::int64_t> parent_snapshot_id;
  std::int64_t sequence_number = 0;  ///< The snapshot's sequence number, from format 2.
  std::int64_t first_row_id = 0;     ///< The snapshot's first row id, from format 3.
  Codec codec = Codec::deflate;
};
struct WrittenManifestList {
  std::string bytes;
  std::int64_t added_rows = 0;  ///< The row ids assigned: the snapshot's `added-rows` in format 3.
};

/// Marks a sequence number that ManifestWriter leaves for `write_manifest_list` to assign.
inline constexpr std::int64_t kUnassignedSequenceNumber = -1;

/// Writes a manifest list. Assigns the snapshot's sequence number to new manifests and, in format 3, a first row id to
/// data manifests without one. Errc::invalid_argument if an entry cannot be expressed in the format.
Result<WrittenManifestList> write_manifest_list(std::span<const ManifestFile> manifests,
                                                const ManifestListOptions& options);

}  // namespace firn::iceberg
