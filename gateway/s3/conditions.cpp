#include "s3/conditions.h"

#include <algorithm>
#include <array>
#include <string>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "firn/objects/store.h"
#include "s3/error_elements.h"
#include "s3/request_reads.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kIfMatch = "If-Match";
constexpr std::string_view kIfNoneMatch = "If-None-Match";
constexpr std::string_view kIfModifiedSince = "If-Modified-Since";
constexpr std::string_view kIfUnmodifiedSince = "If-Unmodified-Since";
constexpr std::string_view kNoObjectsTag = "\"\"";  // The tags of objects have no quotes in them.

/// The full names of the four conditional headers, so that a GET finds them without building a string.
struct HeaderFamily {
  std::string_view prefix, if_match, if_none_match, if_modified_since, if_unmodified_since;
};
constexpr HeaderFamily kPlain = {"", kIfMatch, kIfNoneMatch, kIfModifiedSince, kIfUnmodifiedSince};
constexpr HeaderFamily kCopySource = {"x-amz-copy-source-", "x-amz-copy-source-if-match",
                                      "x-amz-copy-source-if-none-match", "x-amz-copy-source-if-modified-since",
                                      "x-amz-copy-source-if-unmodified-since"};
constexpr HeaderFamily kRenameSource = {"x-amz-rename-source-", "x-amz-rename-source-if-match",
                                        "x-amz-rename-source-if-none-match", "x-amz-rename-source-if-modified-since",
                                        "x-amz-rename-source-if-unmodified-since"};

std::optional<UnixMs> date_header(const Request& request, std::string_view name) {
  const std::string_view value = request.header(name);
  return value.empty() ? std::nullopt : parse_date(value);
}

/// If-Match or If-None-Match. To a read, one without a value is none. To a write it is a condition that names no
/// object: a client that has lost the tag must not overwrite what it does not know.
std::optional<std::string_view> tags_header(const Request& request, std::string_view name) {
  const std::string_view value = request.header(name);
  const bool reads = request.method == Verb::get || request.method == Verb::head;
  if (value.empty() && (reads || !request.has_header(name))) return std::nullopt;
  return value;
}

ReadConditions conditions_of(const Request& request, const HeaderFamily& family) {
  std::optional<UnixMs> modified_since = date_header(request, family.if_modified_since);
  if (modified_since > request.received_ms) modified_since.reset();  // As on AWS.
  return {.if_match = tags_header(request, family.if_match),
          .if_none_match = tags_header(request, family.if_none_match),
          .if_modified_since = modified_since,
          .if_unmodified_since = date_header(request, family.if_unmodified_since),
          .prefix = family.prefix};
}

Error precondition_error(std::string_view condition, const ReadConditions& conditions) {
  return error(Errc::precondition_failed, std::string(conditions.prefix).append(condition));
}

/// One tag or "*". A list can't be decided by the metadata tier's single comparison.
Result<std::string> single_tag(const Request& request, std::string_view name) {
  const auto stated = tags_header(request, name);
  if (stated && stated->find(',') != std::string_view::npos) {
    return client_error(Errc::not_implemented, "A list of entity tags is not supported for writes");
  }
  return condition_tag(stated);
}

}  // namespace

bool ReadConditions::empty() const { return !if_match && !if_none_match && !if_modified_since && !if_unmodified_since; }

ReadConditions read_conditions(const Request& request) { return conditions_of(request, kPlain); }
ReadConditions copy_source_conditions(const Request& request) { return conditions_of(request, kCopySource); }
ReadConditions rename_source_conditions(const Request& request) { return conditions_of(request, kRenameSource); }

Result<> check_conditions(const ReadConditions& conditions, const metadata::Object& object) {
  if (conditions.empty()) return Unit{};
  const UnixMs modified = to_whole_seconds(object.modified_ms);
  if (conditions.if_match) {
    if (!names_etag(*conditions.if_match, object.etag)) return precondition_error(kIfMatch, conditions);
  } else if (conditions.if_unmodified_since && modified > *conditions.if_unmodified_since) {
    return precondition_error(kIfUnmodifiedSince, conditions);
  }
  if (conditions.if_none_match) {
    if (!names_etag(*conditions.if_none_match, object.etag)) return Unit{};
    if (!conditions.prefix.empty()) return precondition_error(kIfNoneMatch, conditions);
    return Errc::not_modified;
  }
  if (conditions.if_modified_since && modified <= *conditions.if_modified_since) {
    if (!conditions.prefix.empty()) return precondition_error(kIfModifiedSince, conditions);
    return Errc::not_modified;
  }
  return Unit{};
}

bool range_counts(const Request& request, const metadata::Object& object) {
  const std::string_view known = request.header("If-Range");
  return known.empty() || known == '"' + object.etag + '"' || known == http_date(object.modified_ms);
}

Result<metadata::Conditions> write_conditions(const Request& request) {
  for (const std::string_view date : {kIfModifiedSince, kIfUnmodifiedSince}) {
    if (request.has_header(date)) return unsupported_header(date);
  }
  return write_tags(request);
}

Result<metadata::Conditions> write_tags(const Request& request) {
  auto if_match = single_tag(request, kIfMatch);
  if (!if_match) return std::move(if_match).error();
  auto if_none_match = single_tag(request, kIfNoneMatch);
  if (!if_none_match) return std::move(if_none_match).error();
  // Apply compares strong tags. An empty or weak one would never match, so the write would be unconditional.
  if (*if_none_match == kNoObjectsTag || if_none_match->starts_with("W/")) return unsupported_header(kIfNoneMatch);
  return metadata::Conditions{.if_match = *std::move(if_match), .if_none_match = *std::move(if_none_match)};
}

Result<> reject_conditions(const Request& request) {
  for (const std::string_view name : {kIfMatch, kIfNoneMatch, kIfModifiedSince, kIfUnmodifiedSince}) {
    if (request.has_header(name)) return unsupported_header(name);
  }
  return Unit{};
}

Task<> check_current_object(const Request& request, BucketId bucket) {
  const ReadConditions conditions = read_conditions(request);
  if (conditions.empty()) co_return Unit{};
  const auto found = co_await find_version(request, bucket, request.key);
  if (found.code() == Errc::no_such_key && !conditions.if_match) co_return Unit{};
  if (!found) co_return found.error();
  co_return check_found_object(request, found->object);
}

Result<> check_found_object(const Request& request, const metadata::Object& object) {
  const ReadConditions conditions = read_conditions(request);
  auto held = check_conditions(conditions, object);
  if (held.code() != Errc::not_modified) return held;
  // Tags can change while the entity tag stays the same, so a read gets the full response instead of 304.
  if (request.method == Verb::get) return Unit{};
  return precondition_error(conditions.if_none_match ? kIfNoneMatch : kIfModifiedSince, conditions);
}

std::string condition_tag(std::optional<std::string_view> stated) {
  if (!stated) return {};
  const std::string_view tag = unquoted(*stated);
  return std::string(tag.empty() ? kNoObjectsTag : tag);
}

bool names_etag(std::string_view header, std::string_view etag) {
  while (!header.empty()) {
    const auto comma = header.find(',');
    std::string_view tag = trimmed(header.substr(0, comma));
    header = comma == std::string_view::npos ? std::string_view{} : header.substr(comma + 1);
    if (tag == "*") return true;
    if (tag.starts_with("W/")) tag.remove_prefix(2);  // S3 compares weak tags like strong ones.
    if (unquoted(tag) == etag) return true;
  }
  return false;
}

std::string_view unquoted(std::string_view etag) {
  const bool quoted = etag.size() >= 2 && etag.front() == '"' && etag.back() == '"';
  return quoted ? etag.substr(1, etag.size() - 2) : etag;
}

std::string_view failed_condition(const Error& failure, const Request& request) {
  // A check made here has named its header; one made in apply can only have been about these two.
  for (const std::string_view prefix : {std::string_view("If-"), kCopySource.prefix, kRenameSource.prefix}) {
    if (failure.detail.starts_with(prefix)) return failure.detail;
  }
  return request.has_header(kIfMatch) ? kIfMatch : kIfNoneMatch;
}

}  // namespace firn::gateway
