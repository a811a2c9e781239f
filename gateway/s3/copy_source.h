#pragma once

#include <cstdint>
#include <string>

#include "firn/base/percent_decoding.h"
#include "firn/base/result.h"
#include "firn/objects/store.h"
#include "s3/request.h"
#include "s3/version_ids.h"

namespace firn::gateway {

struct KnownBucket;

/// Another object, as a header names it.
struct SourceName {
  std::string bucket, key;
  AskedVersion version = {};
};

/// The source version that a copy read last.
struct CopiedVersion {
  metadata::VersionId version;
  std::uint64_t size_bytes = 0;
};

/// x-amz-copy-source: "[/]bucket/key[?versionId=ID]", percent-encoded; S3 reads '+' as a space there.
/// Errc::invalid_argument, no_such_version.
Result<SourceName> parse_copy_source(std::string_view header, PlusSign plus = PlusSign::space);

/// The key of a copy's source depends on its bucket's dialect. Call this before any decision. Null if it is malformed.
boost::asio::awaitable<const KnownBucket*> load_source_bucket(const Request& request);
/// Where requests are forwarded, a copy must not read a replica: a move would copy old bytes and delete the new ones.
Task<> check_source_is_current(const Request& request);
/// Before a copy is forwarded: the other site cannot read a bucket that this one writes, and may have its own of that
/// name.
Task<> check_source_is_elsewhere(const Request& request);

/// The request's copy source. `run_operation` checks its expected owner and the right to read it.
Result<SourceName> copy_source_of(const Request& request);

/// The bucket on whose settings the right to the source is decided.
Task<metadata::Bucket> find_source_bucket(const Request& request, const SourceName& source);

/// The source for the Store, with the request's conditions and rights on it. `request` and `copied` must outlive the
/// copy.
objects::CopySource checked_source(const Request& request, BucketId bucket, const SourceName& source,
                                   CopiedVersion& copied);
/// Adds x-amz-copy-source-version-id.
void add_source_version(Reply& reply, const SourceName& source, const CopiedVersion& copied);

/// The error reply of a copy or rename. If the source is missing, NoSuchBucket and NoSuchKey name it instead of the
/// destination.
Task<Reply> copy_failure(const Request& request, Error failure, SourceName source);

/// x-amz-rename-source: "key" of the same bucket, or "/key" or "/bucket/key" as clients that know paths only write it.
/// Errc::invalid_argument.
Result<std::string> parse_rename_source(std::string_view header, std::string_view bucket);
/// The request's source, in its bucket's dialect.
Result<std::string> rename_source_of(const Request& request);

}  // namespace firn::gateway
