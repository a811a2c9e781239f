#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/manifest_list.h"

namespace firn::iceberg {

/// Null; a boolean; an int, long, date, time or timestamp; a float or double; or the bytes of any other type.
using PartitionValue = std::variant<std::monostate, bool, std::int64_t, double, std::string>;

/// Statistics by column id, in the order of the file. Absent differs from empty.
template <class T>
using ByColumn = std::optional<std::vector<std::pair<std::int32_t, T>>>;

enum class FileContent : std::uint8_t { data, position_deletes, equality_deletes };

/// A data file or a delete file.
struct DataFile {
  FileContent content = FileContent::data;
  std::string path;
  std::string format;                     ///< As written, in either case. Write it in upper case.
  std::vector<PartitionValue> partition;  ///< In the order of the manifest's partition spec.
  std::int64_t record_count = 0;
  std::int64_t size_bytes = 0;
  ByColumn<std::int64_t> column_sizes, value_counts, null_value_counts, nan_value_counts;
  ByColumn<std::string> lower_bounds, upper_bounds;
  std::optional<std::string> key_metadata;
  std::optional<std::vector<std::int64_t>> split_offsets;
  std::optional<std::vector<std::int32_t>> equality_ids;
  std::optional<std::int32_t> sort_order_id;
  std::optional<std::int64_t> first_row_id;
  std::optional<std::string> referenced_data_file;
  std::optional<std::int64_t> content_offset, content_size_bytes;  ///< A deletion vector's range in its Puffin file.
  std::vector<UnknownField> unknown;

  friend bool operator==(const DataFile&, const DataFile&) = default;
};

/// The statistic of a column, or null.
template <class T>
const T* find_statistic(const ByColumn<T>& values, std::int32_t column) {
  if (!values) return nullptr;
  const auto found = std::ranges::find(*values, column, &std::pair<std::int32_t, T>::first);
  return found == values->end() ? nullptr : &found->second;
}

/// The data file of a position delete file or deletion vector, if its entry shows that it has only one.
std::optional<std::string_view> stated_delete_target(const DataFile& deletes);

enum class EntryStatus : std::uint8_t { existing, added, deleted };

struct ManifestEntry {
  EntryStatus status = EntryStatus::added;
  std::optional<std::int64_t> snapshot_id;
  std::optional<std::int64_t> sequence_number;  ///< The data sequence number.
  std::optional<std::int64_t> file_sequence_number;
  DataFile file;
  std::vector<UnknownField> unknown;

  bool live() const { return status != EntryStatus::deleted; }
  friend bool operator==(const ManifestEntry&, const ManifestEntry&) = default;
};

/// The parts of a manifest's Avro schema that vary, as JSON field definitions. A writer takes them from a reader.
struct ManifestLayout {
  std::string partition = R"({"name":"partition","type":{"type":"record","name":"r102","fields":[]},"field-id":102})";
  std::vector<std::string> unknown_entry_fields, unknown_file_fields;
  /// The id of the table schema in the header, if it states one. A writer ignores it.
  std::optional<std::int64_t> schema_id;
};

/// Reads a manifest of format 1 to 3 from chunks of any size. Fields are resolved by id. Entries inherit their snapshot
/// id, sequence numbers and first row id from the manifest's entry in the manifest list.
///
/// Threads, memory and errors: as ManifestListReader.
class ManifestReader {
 public:
  ManifestReader(const ManifestFile& manifest, Projection projection);
  ~ManifestReader();

  void feed(std::string_view chunk);
  /// Nothing if more input is needed.
  Result<std::optional<ManifestEntry>> next();
  /// After the last chunk, once `next` has returned nothing: fails if the file is truncated.
  Result<> finish() const;

  /// A value of the file's metadata, such as `partition-spec`. Available once `next` has passed the header.
  std::optional<std::string_view> property(std::string_view key) const;
  /// Needs Projection::all, and that `next` has passed the header.
  Result<ManifestLayout> layout() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

struct ManifestOptions {
  int format_version = 2;
  ManifestContent content = ManifestContent::data;
  std::int64_t snapshot_id = 0;  ///< The snapshot that adds the manifest.
  std::string schema;            ///< The table schema, as JSON.
  std::int32_t schema_id = 0;
  std::string partition_spec = "[]";  ///< The JSON array of the spec's fields.
  std::int32_t partition_spec_id = 0;
  ManifestLayout layout;
  Codec codec = Codec::deflate;
};
struct WrittenManifest {
  std::string bytes;
  ManifestFile file;  ///< For `write_manifest_list`, once the caller has set its path.
};

/// Builds a manifest in memory.
///
/// Threads: one at a time. Memory: the compressed file.
class ManifestWriter {
 public:
  static Result<std::unique_ptr<ManifestWriter>> create(const ManifestOptions& options);
  ~ManifestWriter();

  /// An added entry may leave its snapshot id and sequence numbers to inheritance. Errc::invalid_argument, and nothing
  /// is written, if the entry breaks a rule of the format or has a value for which the manifest has no field.
  Result<> add(const ManifestEntry& entry);
  /// An estimate, for deciding when to start another manifest.
  std::uint64_t size_bytes() const;
  /// Once.
  Result<WrittenManifest> finish();

 private:
  struct State;
  explicit ManifestWriter(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace firn::iceberg
