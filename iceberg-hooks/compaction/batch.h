#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "firn/iceberg/compaction.h"
#include "firn/iceberg/worker.h"
#include "inventory.h"
#include "row_maps.h"
#include "table_notes.h"
#include "view.h"

namespace firn::iceberg::compaction {

/// The parts of one job that its steps share.
struct Context {
  const TableJob& job;
  Worker& worker;
  Inventory& inventory;
  TableNotes& notes;
  JobReport& report;
  const CompactionOptions& options;
  RowMaps row_maps{job, options.space};
  bool cancelled = false;         ///< The policy has changed, so the job starts no further batch.
  std::size_t held_batches = 0;   ///< They were discarded because of a hold.
  IdSet unstitchable = {};        ///< Data files whose position deletes could not be carried over.
  std::string warning = {};       ///< Follows the reason in the job's report.
  std::string last_failure = {};  ///< The reason of the latest task that failed.
  /// Set once work did not fit. The job then finishes its plan as far as that fits, and reports this error.
  std::optional<Error> lack_of_room = {};
  bool ran_out_of_room = false;  ///< In the middle of a task. The job starts no further one.

  /// Whether other tables have been waiting for this node.
  bool should_yield() const { return options.should_yield && options.should_yield(); }
};

enum class Method : std::uint8_t { rewrite, stitch, sort, conversion };

/// One new data file.
struct Piece {
  std::optional<DataFile> file;  ///< Nothing if no row is left, and for a conversion.
  RowMaps::Saved rows;
  std::optional<DataFile> carried;  ///< The position deletes on it.
};

/// The result of compacting some files, before its commit. A conversion keeps its one input, and only gives it a new
/// position delete file.
struct Output {
  Method method = Method::rewrite;
  Files inputs;
  Files applied_positions, applied_equality;  ///< The deletes whose rows the output does not have.
  std::vector<Piece> pieces;                  ///< One, or several for a sort. None for row retention.
  RowMaps::Saved deleted;                     ///< For a conversion: the rows that `applied_equality` deletes.
  /// The position deletes on the inputs that the pieces account for. Sorted.
  std::vector<Id> accounted;

  bool decodes_rows() const { return method == Method::rewrite || method == Method::sort; }
};

enum class ChangeKind : std::uint8_t {
  compaction,  ///< Changes no row.
  retention,   ///< Removes its outputs' inputs with their rows. The outputs have no pieces.
};

/// The outputs of one commit. All pointers are into `start`.
struct Batch {
  std::shared_ptr<const View> start;
  IdMap<ManifestEntry> entries;  ///< The entries of the inputs and their deletes.
  std::vector<Output> outputs;
  IdSet converted;  ///< The equality deletes that its conversions replace.
  ChangeKind kind = ChangeKind::compaction;
};

inline std::vector<TaskInput> task_inputs(const Files& files, const IdMap<ManifestEntry>& entries) {
  std::vector<TaskInput> inputs;
  for (const LiveFile* file : files) {
    const ManifestEntry& entry = entries.at(file->id);
    inputs.push_back({without_statistics(entry.file), file->sequence_number,
                      entry.file_sequence_number.value_or(file->sequence_number)});
  }
  return inputs;
}

/// The paths of an output's data files.
inline std::vector<std::string> new_paths(const Output& output) {
  std::vector<std::string> paths;
  for (const Piece& piece : output.pieces) {
    if (piece.file) paths.push_back(piece.file->path);
  }
  return paths;
}

inline Error wrong_row_count() {
  return client_error(Errc::unprocessable, "The number of rows in the file differs from its manifest entry.");
}

inline std::vector<Id> ids_of(const Files& files) {
  std::vector<Id> ids;
  for (const LiveFile* file : files) ids.push_back(file->id);
  return ids;
}

}  // namespace firn::iceberg::compaction
