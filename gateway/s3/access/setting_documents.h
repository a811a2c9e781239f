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
/// Returns the value to store, which is empty to remove the policy. It has MinIO's rules in a bucket with that dialect.
/// Elsewhere it keeps them if a MinIO client replaces it, because `mc anonymous set` writes it back without its Id.
Result<std::string> mark_policy_dialect(const Request& request, std::string value);
/// A bucket with MinIO's dialect returns the policy without the mark, because tools compare it with what they sent.
void unmark_policy_dialect(const Request& request, Reply& reply);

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
