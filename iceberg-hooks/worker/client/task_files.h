#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "firn/base/result.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_job.h"
#include "firn/iceberg/worker_protocol.h"
#include "firn/metadata/client.h"

namespace firn::iceberg {

/// The files that one task may read.
///
/// Threads: one coroutine. Memory: the records of the last few files, and one range.
class TaskFiles {
 public:
  explicit TaskFiles(const TableJob& job) : job_(job) {}

  void allow(const DataFile& file);
  /// Reads exactly the range, or as much as the file has. Errc::unprocessable if the file is not allowed, outside the
  /// job's bucket, missing, or not the one that the manifest describes.
  Task<std::string> read(const protocol::ReadRequest& request);

 private:
  struct Expected {
    std::optional<std::int64_t> size_bytes;
    std::string etag;  ///< From the first read.
  };
  struct Open {
    std::string path;
    metadata::FoundObject found;
  };
  /// Moves the file's record to the front of `open_`.
  Task<> open(const std::string& path);
  Task<std::string> read_open(const protocol::ReadRequest& request);

  const TableJob& job_;
  std::map<std::string, Expected> allowed_;
  std::list<Open> open_;
};

}  // namespace firn::iceberg
