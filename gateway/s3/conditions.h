#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::gateway {

/// Conditional headers of a read. Views into the request's headers.
struct ReadConditions {
  std::optional<std::string_view> if_match, if_none_match;
  std::optional<UnixMs> if_modified_since, if_unmodified_since;
  std::string_view prefix;  ///< Set for a source's conditions, which always fail with 412 instead of 304.
  bool empty() const;
};

/// If-Match, If-None-Match, If-Modified-Since and If-Unmodified-Since of GET and HEAD. An invalid date is ignored,
/// and so is an If-Modified-Since later than the server's clock.
ReadConditions read_conditions(const Request& request);
/// The same four with the prefix x-amz-copy-source- or x-amz-rename-source-.
ReadConditions copy_source_conditions(const Request& request);
ReadConditions rename_source_conditions(const Request& request);

/// In RFC 7232's order: Errc::precondition_failed (its detail names the header) or not_modified.
Result<> check_conditions(const ReadConditions& conditions, const metadata::Object& object);

/// Whether Range counts: not where If-Range names another object than this, which a client had the beginning of.
bool range_counts(const Request& request, const metadata::Object& object);

/// If-Match and If-None-Match of a write, for apply to decide. Lists of tags, and dates, are Errc::not_implemented.
Result<metadata::Conditions> write_conditions(const Request& request);
/// The same of an operation that also takes dates, which are not looked at.
Result<metadata::Conditions> write_tags(const Request& request);
/// For a write that cannot evaluate conditions: Errc::not_implemented if the request has one.
Result<> reject_conditions(const Request& request);
/// For a request that neither changes an object nor returns its bytes (the steps of a multipart upload): evaluates the
/// conditions against the current object. Errc::precondition_failed, or no_such_key for If-Match.
Task<> check_current_object(const Request& request, BucketId bucket);
/// The same against a version that was read already, for ACLs and tags.
Result<> check_found_object(const Request& request, const metadata::Object& object);
/// Converts a condition's ETag for metadata::Conditions: unquoted, and empty only if there is no condition. An empty
/// header value becomes a tag that no object has.
std::string condition_tag(std::optional<std::string_view> stated);

/// Whether an If-Match or If-None-Match value ("*", one tag or a list, quoted or not) names this entity tag.
bool names_etag(std::string_view header, std::string_view etag);
/// A tag without its quotes.
std::string_view unquoted(std::string_view etag);

/// The header that caused an Errc::precondition_failed, for the response's Condition element.
std::string_view failed_condition(const Error& failure, const Request& request);

}  // namespace firn::gateway
