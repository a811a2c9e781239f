#pragma once

#include <arrow/result.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "deletes/row_set.h"
#include "firn/iceberg/manifest.h"
#include "host.h"

/// Reads position delete files and deletion vectors. An error's message names the file.
namespace firn::iceberg::worker {

// Field ids that the specification reserves.
inline constexpr std::int32_t kDeletePathId = 2147483546;
inline constexpr std::int32_t kDeletePositionId = 2147483545;
inline constexpr std::int32_t kRowPositionId = 2147483645;

bool is_deletion_vector(const DataFile& file);

/// Calls `visit` for each row of a position delete file, until it returns false. Positions are not negative.
using DeleteVisitor = std::function<bool(std::string_view data_path, std::int64_t position)>;
arrow::Status scan_position_deletes(const DataFile& file, Host& host, const DeleteVisitor& visit);

/// Keeps the last Puffin file open, since one file often holds many vectors.
class VectorReader {
 public:
  explicit VectorReader(Host& host) : host_(host) {}

  /// Invalid if the vector has more positions than its data file has rows.
  arrow::Result<RowSet> read(const DataFile& vector, std::int64_t data_rows);

 private:
  arrow::Result<RowSet> decode(const DataFile& vector, std::int64_t data_rows);

  Host& host_;
  std::string path_;
  std::int64_t size_bytes_ = 0;
  std::shared_ptr<arrow::io::RandomAccessFile> file_;
};

/// Puts the file's path into the message of `problem`.
arrow::Status unreadable(const DataFile& file, const arrow::Status& problem);

}  // namespace firn::iceberg::worker
