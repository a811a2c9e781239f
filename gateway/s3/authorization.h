#pragma once

#include <string_view>

#include "firn/base/ids.h"
#include "firn/metadata/model.h"
#include "s3/operation.h"

namespace firn::gateway {

class BucketAccess;

/// Runs an operation. This is the only caller of handlers. In order:
///  1. the bucket and its access settings are looked up, and its dialect is applied to the key;
///  2. the operation's action is decided on the request's bucket and key, which fails if step 1 has;
///  3. the operation's `validate` runs;
///  4. x-amz-expected-bucket-owner is checked;
///  5. the further actions that follow from the head are decided: source, tags, ACL, lock;
///  6. a replica rejects writes, and a bucket in its first sync rejects everything;
///  7. the handler runs;
///  8. a missing key becomes AccessDenied unless the caller may list it.
/// A missing bucket is left in `request.found_bucket`, because S3 reports most malformed requests before NoSuchBucket.
Task<Reply> run_operation(const Operation& operation, Request& request);

/// Asks the policies alone, for a part of a response that is left out without the right. Errc::access_denied.
Result<> authorize(const Request& request, std::string_view action, const Resource& resource);

/// Decides the operation's actions again on the version that the handler serves or changes, whose tags, owner and ACL
/// may differ from those that `run_operation` saw. Costs nothing unless a policy or an ACL depends on them.
Result<> authorize_object(const Request& request, const metadata::Object& object);

/// The same for the source of a copy or a rename.
Result<> authorize_source(const Request& request, std::string_view bucket, std::string_view key,
                          const metadata::Object& object);

/// The request gives its own key these tags, which it takes from another object.
Result<> authorize_new_tags(const Request& request, const metadata::NameValues& tags);

/// Checks a resource that the request's body names.
Task<> check_access(const Request& request, std::string_view action, Resource resource);

/// Supplies the condition keys of the request's document, and decides the operation's action if it waited for them.
/// CreateBucket and the operations that set tags or a lock must call this before they change anything.
Task<> authorize_document(const Request& request, TextPairs keys);

/// Errc::access_denied unless the caller may learn that the key does not exist, which needs s3:ListBucket.
Task<> authorize_absence(const Request& request, std::string_view bucket, std::string_view key);

/// The credentials in the fields of a PostObject form.
struct FormSignature {
  std::string_view policy;      ///< In Base64, as sent. This is the signed text.
  std::string_view signature;   ///< x-amz-signature, or Signature for V2.
  std::string_view credential;  ///< x-amz-credential for V4: "KEY/DATE/REGION/s3/aws4_request". Empty for V2.
  std::string_view access_key;  ///< AWSAccessKeyId for V2.
  std::string_view token;       ///< x-amz-security-token, or empty.
};

/// Verifies the signature and makes its signer the request's identity. Not called for an anonymous form.
Task<> authenticate_form(Request& request, FormSignature form);

/// Checks a form as the PutObject that it stands for, with the further actions and the condition keys of its fields.
/// The handler first sets `request.key`, and points `request.headers` at the fields as PutObject's headers. It restores
/// `request.headers` before it returns. `run_operation` has looked the bucket up, but has checked nothing. Each file of
/// a batch upload is checked in the same way.
Task<> authorize_form(Request& request);

/// The settings of the request's bucket that its checks used. Null if the bucket does not exist.
const BucketAccess* bucket_access_of(const Request& request);

/// The result of step 1.
Result<BucketId> bucket_id(const Request& request);

}  // namespace firn::gateway
