#pragma once

#include <cstdint>

#include "batch.h"

namespace firn::iceberg::worker::rewriting {

/// A digest of rows and their origins that depends neither on their order nor on how they are split into batches.
struct RowDigest {
  std::int64_t rows = 0;
  std::uint64_t sum = 0;

  void add(const Batch& batch);
  friend bool operator==(const RowDigest&, const RowDigest&) = default;
};

}  // namespace firn::iceberg::worker::rewriting
