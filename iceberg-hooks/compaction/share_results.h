#pragma once

#include <string>
#include <string_view>

#include "batch.h"

/// Moves the outputs of a share to the node that commits them. They travel as objects beside the manifests, because
/// row maps are large and column bounds need the table's encryption.
namespace firn::iceberg::compaction {

/// Stores the batch's outputs and the context's failures. Returns the receipt.
Task<std::string> store_share_results(const Context& context, const Batch& batch);

/// Adds them to `batch` and `context`. Errc::unprocessable if a result file is missing or has changed. The batch is
/// unchanged after any error.
Task<> load_share_results(Context& context, Batch& batch, std::string_view receipt);

}  // namespace firn::iceberg::compaction
