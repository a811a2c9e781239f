#pragma once

#include <cstdint>

#include "apply/context.h"

/// The steps of a bucket's deletion. The retirement of a replica uses them too.
namespace firn::metadata {

/// Frees the name. No bucket can be created with that id afterwards.
void erase_bucket_name(Context& context, const Bucket& bucket);

/// Drops uploads and their parts, and subtracts the rows from `budget`. Returns whether more may remain.
Result<bool> drop_uploads(Context& context, BucketId bucket, std::uint32_t& budget);

/// Erases at most `limit` entries, tables, pins, changes and due rows. Returns whether more may remain.
Result<bool> drop_scope(Context& context, BucketId bucket, std::uint32_t limit);

}  // namespace firn::metadata
