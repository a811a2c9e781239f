#pragma once

#include <optional>

#include "apply/context.h"
#include "firn/metadata/sites.h"
#include "query/check.h"

/// Bindings as the other commands use them.
namespace firn::metadata {

Result<std::optional<Binding>> load_binding(const Reader& state, BucketId bucket);

/// Also derives the role from the terms, the fence and the scan, and updates Bucket::access and the log's mode. It may
/// append a change to the log, so store the log's head before.
Result<> store_binding(Context& context, Binding& binding);

/// Takes the terms of a replayed change of kWriterKind. The caller stores the binding. Errc::invalid_argument.
Result<> adopt_terms(Binding& binding, const Change& change);

/// Errc::read_only_replica, with a message that names the writer.
Error replica_error(const Reader& state, BucketId bucket);

/// For DeleteBucket: replaces a writer's binding by a DeletedBucket. Errc::read_only_replica.
Result<> record_deletion(Context& context, BucketId bucket);

/// For a restore or a forced membership, after the shard epoch was raised: each writer begins a new term.
Result<> note_restore(Context& context);

/// The metadata check of bindings and retired buckets.
Result<> check_site_rows(const Reader& state, query::CheckReport& report);

}  // namespace firn::metadata
