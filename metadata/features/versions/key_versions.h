#pragma once

#include <optional>
#include <string_view>

#include "apply/context.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/versions.h"

/// The only functions of apply that change the versions of a key. Each keeps records, references to local and tiered
/// bytes, usage and the change log consistent. A function that rejects a change has written nothing.
namespace firn::metadata {

/// The newest version if `version` is unset. It may be a delete marker.
Result<std::optional<KeyedVersion>> load_version(const Reader& state, BucketId bucket, std::string_view key,
                                                 const std::optional<VersionId>& version);

/// Errc::precondition_failed unless the version exists, is as expected and is due.
Result<KeyedVersion> load_expected(const Context& context, BucketId bucket, const ExpectedVersion& expected);

/// DeleteObject for one key. A rejection, such as Errc::object_locked, is in `Deleted::failure`.
Result<Deleted> delete_key(Context& context, BucketId bucket, const DeleteObject& wanted, const Cause& cause);

/// Replaces the record of a version that keeps its id, order and place: its tags, lock, `slices` or `tiered` change.
/// New slices must have passed `take_body`. Sets `changed`.
Result<> rewrite_version(Context& context, BucketId bucket, const KeyedVersion& before, Object after, Change change);

/// The query ScanVersions.
Result<Page<KeyedVersion>> scan_versions(const Reader& state, const ScanVersions& scan);

}  // namespace firn::metadata
