#pragma once

#include <optional>

#include "apply/context.h"
#include "firn/metadata/sites.h"

/// Bindings as the other commands use them.
namespace firn::metadata {

Result<std::optional<Binding>> load_binding(const Reader& state, BucketId bucket);

/// Also derives the role from the terms, the fence and the scan, and updates Bucket::access and the log's mode.
Result<> store_binding(Context& context, Binding& binding);

/// Takes the terms of a replayed change of kWriterKind. The caller stores the binding. Errc::invalid_argument.
Result<> adopt_terms(Binding& binding, const Change& change);

/// Errc::read_only_replica, with a message that names the writer.
Error replica_error(const Reader& state, BucketId bucket);

}  // namespace firn::metadata
