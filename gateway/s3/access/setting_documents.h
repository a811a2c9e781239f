#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "s3/access/access_settings.h"
#include "s3/request.h"

/// The rows of the table of settings for the bucket policy, the public access block and ownership controls.
namespace firn::gateway {

Result<std::string> parse_bucket_policy(std::string_view document);
Result<std::string> render_bucket_policy(std::string_view value);
/// Errc::malformed_policy, and access_denied for a public policy that the public access block forbids.
Task<> check_bucket_policy(const Request& request, std::string_view value);
/// Returns the value to store, which is empty to remove the policy. A policy keeps MinIO's rules if a MinIO client
/// replaces it, or any client in a bucket with MinIO's dialect: they write it without its Id.
Result<std::string> keep_policy_dialect(const Request& request, std::string value);

Result<std::string> parse_public_block(std::string_view document);
Result<std::string> render_public_block(std::string_view value);

Result<std::string> parse_ownership_controls(std::string_view document);
/// Errc::not_found for the value of `deleted_ownership_controls`.
Result<std::string> render_ownership_controls(std::string_view value);
std::string deleted_ownership_controls();
/// Errc::invalid_bucket_acl if it turns ACLs off while the bucket's ACL has other grantees than the owner.
Task<> check_ownership_controls(const Request& request, std::string_view value);

/// "BucketOwnerEnforced", "BucketOwnerPreferred" or "ObjectWriter".
std::optional<Ownership> parse_ownership(std::string_view name);

}  // namespace firn::gateway
