#pragma once

#include <optional>
#include <string>
#include <vector>

#include "apply/context.h"
#include "rows/scoped.h"

namespace firn::metadata {

/// The typed command behind `Client::create_bucket_with_entries`.
struct CreateBucketWithEntries {
  using Response = Bucket;
  std::string name, location;
  BucketId id;  ///< As in CreateBucket.
  std::vector<InitialEntry> entries;
};

/// The revision of everything that this command writes.
Revision revision_of(const Context& context);
/// Errc::invalid_argument, with a message that names `what`, if `size` is above `limit`.
Result<> check_limit(std::size_t size, std::size_t limit, const char* what);
/// Errc::stale_attempt.
Result<> check_fence(const Context& context, const std::optional<EntryFence>& fence);
/// Checks the conditions and makes the changes. The scope must exist.
Result<> apply_entry_changes(Context& context, BucketId scope, const std::vector<EntryChange>& changes);

/// Stores an outcome for at least `lifetime_ms`, and erases a few expired ones. The receipt must not exist.
Result<> store_receipt(Context& context, const std::string& key, std::string outcome, std::uint64_t lifetime_ms);

}  // namespace firn::metadata
