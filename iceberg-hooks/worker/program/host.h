#pragma once

#include <arrow/io/interfaces.h>
#include <arrow/result.h>

#include <cstdint>
#include <memory>
#include <string>

namespace firn::iceberg::worker {

/// The server as a task sees it. Each read is a round trip, so read small files whole. One thread only.
class Host {
 public:
  virtual ~Host() = default;
  /// Opens a file that the task names, or the task's output once it is closed.
  virtual arrow::Result<std::shared_ptr<arrow::io::RandomAccessFile>> open(const std::string& path,
                                                                           std::int64_t size_bytes) = 0;
  /// Starts the task's output. It is durable when `Close` returns.
  virtual arrow::Result<std::shared_ptr<arrow::io::OutputStream>> create_output() = 0;
};

}  // namespace firn::iceberg::worker
