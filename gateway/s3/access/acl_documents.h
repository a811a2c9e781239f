#pragma once

#include <string>
#include <string_view>

#include "s3/access/accounts.h"
#include "s3/access/grants.h"
#include "s3/request.h"

/// ACLs in headers and in XML.
namespace firn::gateway {

inline constexpr std::string_view kCannedAclHeader = "x-amz-acl";
inline constexpr std::string_view kBucketOwnerFullControl = "bucket-owner-full-control";

/// The accounts that a canned ACL refers to. They are the same for the ACL of a bucket.
struct AclOwners {
  std::string_view owner, bucket_owner;
};

/// Whether the request has x-amz-acl or x-amz-grant-*.
bool has_acl_headers(const Request& request);
/// The ACL of these headers, or the owner's full control if there are none.
/// Errc::invalid_argument, invalid_request, unresolvable_grant.
Result<Acl> acl_of_headers(const Request& request, const Accounts& accounts, AclOwners owners);

struct AclDocument {
  Acl acl;
  std::string owner_canonical_id;  ///< Empty if the document names no owner.
};
/// Errc::malformed_xml, malformed_acl, invalid_argument, unresolvable_grant.
Result<AclDocument> parse_acl_document(std::string_view text, const Accounts& accounts);
std::string write_acl_document(const Acl& acl, std::string_view owner, const Accounts& accounts);

/// The error for a request with a public ACL that the public access block forbids.
Error public_acl_blocked();

}  // namespace firn::gateway
