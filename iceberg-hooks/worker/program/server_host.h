#pragma once

#include "host.h"

namespace firn::iceberg::worker {

/// Reads and writes through the firnd that started this process. Make one for each task.
class ServerHost final : public Host {
 public:
  arrow::Result<std::shared_ptr<arrow::io::RandomAccessFile>> open(const std::string& path,
                                                                   std::int64_t size_bytes) override;
  arrow::Result<std::shared_ptr<arrow::io::OutputStream>> create_output() override;

 private:
  bool has_output_ = false;
};

}  // namespace firn::iceberg::worker
