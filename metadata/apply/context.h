#pragma once

#include <string_view>

#include "apply/applier.h"
#include "apply/sets.h"
#include "firn/base/try.h"
#include "rows/keys.h"
#include "rows/seal.h"

namespace firn::metadata {

/// The state that every operation is applied with.
struct Context {
  Transaction& state;
  Progress& progress;
  Sets& sets;
  Outcome& outcome;
  VersionOrder order;  ///< This command's position.
  UnixMs now_ms = 0;   ///< Never lower than the previous command's, unless this one resets the time.
  /// The proposer's clock. Locks and expiry go by it, so that one wrong clock does not affect later commands.
  UnixMs command_ms = 0;
  std::uint64_t request_id = 0;
};

// buckets.cpp
Answer apply(Context& context, CreateBucket&& create);
Answer apply(Context& context, DeleteBucket&& remove);
Answer apply(Context& context, SweepBucket&& sweep);
Answer apply(Context& context, AssignBucket&& assign);
Answer apply(Context& context, ForgetBucket&& forget);
/// Errc::no_such_bucket.
Result<> expect_bucket(const Context& context, BucketId bucket);
/// A command's change to a bucket's usage. May be negative.
struct UsageChange {
  std::int64_t objects = 0, bytes = 0, uploads = 0;
  std::int64_t noncurrent_versions = 0, noncurrent_bytes = 0, delete_markers = 0;
  std::int64_t tiered_versions = 0, tiered_bytes = 0;
};
Result<> change_usage(Context& context, BucketId bucket, UsageChange change);

// objects.cpp
Answer apply(Context& context, PutObject&& put);
Answer apply(Context& context, DeleteObjects&& remove);
Answer apply(Context& context, RenameObject&& rename);
Answer apply(Context& context, PutTags&& tags);
Result<std::optional<Object>> load_object(const Context& context, BucketId bucket, std::string_view key);

// multipart.cpp, complete.cpp
Answer apply(Context& context, CreateUpload&& create);
Answer apply(Context& context, PutPart&& put);
Answer apply(Context& context, CompleteUpload&& complete);
Answer apply(Context& context, AbortUpload&& abort);
/// Errc::no_such_upload.
Result<Upload> load_upload(const Context& context, BucketId bucket, std::string_view key, const Uuid& id);
/// Drops parts of the upload, at most `limit`, and the upload itself when none is left. How many rows were dropped.
Result<std::uint32_t> drop_upload(Context& context, BucketId bucket, const Upload& upload, std::uint32_t limit);

// cluster.cpp
Answer apply(Context& context, RegisterGateway&& gateway);
Answer apply(Context& context, RotateLease&& rotate);
Answer apply(Context& context, PutClusterMap&& put);
Answer apply(Context& context, PutConfig&& put);

// pins.cpp
/// The guard: Errc::object_pinned or table_unsettled if a table protects the object from removal and replacement.
Result<> check_unpinned(const Context& context, BucketId bucket, std::string_view key);

// typed/table.cpp
/// Errc::feature_level_required if the level of the state is too low for the command.
Answer apply(Context& context, TypedCommand&& command);

// repair.cpp
Answer apply(Context& context, DropFreed&& drop);
Answer apply(Context& context, MarkMissing&& mark);
Answer apply(Context& context, MarkGood&& mark);

}  // namespace firn::metadata
