#pragma once

#include <span>
#include <string>

#include "batch.h"
#include "bins.h"

namespace firn::iceberg::compaction {

/// The argument with which `compact_share` compacts these bins as of `view`, on any node.
std::string describe_share(const Context& context, const Limits& limits, const View& view, std::span<const Bin> bins);

/// Writes the outputs of the bins on this node, as OutputWriter does, and counts them in its metrics.
Task<> write_locally(Context& context, const Limits& limits, Batch& batch, std::span<const Bin> bins);

}  // namespace firn::iceberg::compaction
