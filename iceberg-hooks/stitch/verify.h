#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>

#include "firn/base/result.h"
#include "source.h"

namespace firn::iceberg {

/// Whether a byte of the input with this index is stored in the same place as a byte of the output.
using SameByte = std::function<bool(std::size_t input, std::int64_t input_offset, std::int64_t output_offset)>;

/// Checks that `output` has the schema of the inputs and exactly their row groups, and that each chunk, index and bloom
/// filter leads to the input's bytes. Errc::internal otherwise.
Result<> verify_stitch(std::span<const StitchSource> inputs, const StitchSource& output, bool lineage,
                       const SameByte& same_byte);

}  // namespace firn::iceberg
