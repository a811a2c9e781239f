#pragma once

#include <span>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/model.h"
#include "s3/request.h"

namespace firn::gateway {

/// Sum of names (without "x-amz-meta-") and values: S3's limit.
inline constexpr std::size_t kUserMetadataBytesMax = 2 * 1024;

/// Parses a write's object attributes: Content-* and caching headers, x-amz-meta-*, storage class, redirect,
/// x-amz-tagging, object lock. Errc::metadata_too_large, invalid_storage_class, invalid_tag, invalid_argument,
/// access_denied.
Result<metadata::Attributes> request_attributes(const Request& request);

/// STANDARD when empty, as S3 shows it in listings, and for the archives that earlier versions took.
std::string_view shown_storage_class(std::string_view stored);
/// The storage class of a version in a tier. Clients skip objects in GLACIER and DEEP_ARCHIVE, so these two names are
/// shown as GLACIER_IR, which they read.
std::string_view storage_class_of_tier(std::string_view tier);
std::string_view shown_storage_class(const metadata::Object& object);
/// Errc::invalid_storage_class unless S3 knows it and can read from it at once; STANDARD becomes empty.
Result<std::string> parse_storage_class(std::string_view name);

/// Adds ETag, Last-Modified, Content-* and the other headers of HEAD and GET, except checksum, tags and encryption.
void add_object_headers(Reply& reply, const metadata::Object& object);
/// x-firn-tier and x-amz-restore, if the version is in a tier.
void add_tier_headers(Reply& reply, const metadata::Object& object);
/// 304 with the validators and the caching headers that a 200 would have (RFC 9110, 15.4.5).
Reply not_modified_reply(const metadata::Object& object, const Request& request);
/// "\"…\"", as the ETag header needs it.
std::string quoted(std::string_view etag);

/// The response-* overrides of GET and HEAD, for signed requests alone (Errc::invalid_request otherwise). Replaces what
/// add_object_headers has set.
Result<> apply_response_overrides(Reply& reply, const Request& request);

/// Errc::not_implemented for headers that would change what a write means and that Firn does not offer (appends) or
/// that the operation does not take (object lock), unless they are `supported`.
Result<> reject_unsupported_write_headers(const Request& request, std::span<const std::string_view> supported = {});
/// Errc::invalid_argument for a read with a header that only a write may have.
Result<> reject_unsupported_read_headers(const Request& request);

}  // namespace firn::gateway
