#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "firn/iceberg/manifest.h"

/// The tasks of firn-table-worker. A task reads only the files that it names, and writes at most one.
namespace firn::iceberg {

/// Limits the rows of all inputs of a rewrite that sorts, and their bytes. Sorted runs take up to 2.5 times these
/// bytes.
inline constexpr std::int64_t kSortedRowsMax = 8'000'000;
inline constexpr std::int64_t kSortedBytesMax = 64 << 20;

/// Says which input row each row of an output came from. Encoded as runs, so it is small unless the rows were sorted.
struct RowMap {
  std::string encoded;
};
/// The map of an output that has all rows of its inputs in order.
RowMap concatenated_rows(std::span<const std::int64_t> input_rows);

/// Column statistics are not sent to the worker, so the caller may drop them from `file`.
struct TaskInput {
  DataFile file;
  std::int64_t sequence_number = 0;  ///< The data sequence number.
  std::int64_t file_sequence_number = 0;
};

/// Rewrites data files of one partition into one Parquet file with the table's current schema.
struct RewriteTask {
  /// JSON with the members `format-version`, `schemas`, `current-schema-id`, `partition-specs`, `sort-orders`,
  /// `default-sort-order-id` and `properties` of the table's metadata.
  std::string table;
  std::int32_t spec_id = 0;
  std::vector<TaskInput> inputs;
  /// Position delete files, deletion vectors and equality delete files whose partition covers the inputs. The worker
  /// applies each to the inputs that the specification's rules on sequence numbers and paths select.
  std::vector<TaskInput> deletes;
  bool sort = false;  ///< By the table's default sort order. Otherwise rows keep their order.
  std::string output_path;
};
struct Rewritten {
  /// With statistics and the inputs' partition, after it was read back and compared. Nothing if no row is left.
  std::optional<DataFile> file;
  RowMap rows;
  std::int64_t input_rows = 0;
};

/// Translates position deletes on the inputs of a rewrite or stitch into deletes on its output.
struct CarryTask {
  int format_version = 2;  ///< 2 writes a position delete file, and 3 a deletion vector in a Puffin file.
  std::vector<TaskInput> inputs;
  std::vector<TaskInput> deletes;  ///< Position delete files and deletion vectors.
  RowMap rows;
  std::string data_path;  ///< The output of the rewrite or stitch.
  std::string output_path;
  std::vector<TaskInput> applied;  ///< The position deletes that the rewrite applied. Checked against `deletes`.
};
struct Carried {
  std::optional<DataFile> file;  ///< Has the inputs' partition. Nothing if no row of the output is deleted.
  bool restores_rows = false;    ///< `applied` deletes a row that `deletes` does not. No file is written then.
};

/// Lists the data files that position delete files name.
struct ReferencesTask {
  std::vector<DataFile> deletes;
};
struct References {
  /// By the path of the delete file. A file that names more than 10,000 data files is left out, and so are the files
  /// that would take the result beyond 200,000 paths.
  std::map<std::string, std::vector<std::string>> data_paths;
};

}  // namespace firn::iceberg
