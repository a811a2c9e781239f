#pragma once

#include <set>
#include <string>
#include <vector>

#include "batch.h"
#include "firn/iceberg/puffin.h"

namespace firn::iceberg::compaction {

/// Collects the deletion vectors of one commit in as few Puffin files as their size and encryption allow.
///
/// Threads: the job's coroutine. Memory: 8 MiB, and one vector.
class VectorPack {
 public:
  /// Adds the paths of the files that it stores to `written`. The arguments must outlive this object.
  VectorPack(Context& context, const TableMetadata& table, std::set<std::string>& written)
      : context_(context), table_(table), written_(written) {}

  /// Runs the task, and sets the piece's delete file. The piece must stay in place until `flush`, which completes the
  /// file's path, size and offset. Errors are those of Worker.
  Task<Carried> carry(CarryTask& task, Piece& piece);
  Task<> flush();

 private:
  Task<> add(const ScratchFile& source, DataFile& vector);

  Context& context_;
  const TableMetadata& table_;
  std::set<std::string>& written_;
  metadata::Encryption encryption_;
  std::string contents_;
  std::vector<PuffinBlob> blobs_;
  std::vector<DataFile*> vectors_;  // One for each blob.
};

}  // namespace firn::iceberg::compaction
