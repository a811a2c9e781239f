#include <optional>
#include <string>
#include <utility>

#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/identity/model.h"
#include "firn/metadata/checked_change.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/access/accounts.h"
#include "s3/access/acl_documents.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/bucket_settings.h"
#include "s3/cause.h"
#include "s3/conditions.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/request_checks.h"
#include "s3/request_reads.h"
#include "s3/version_ids.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kAclBytesMax = 64 * 1024;  // A hundred grants, S3's limit.
/// PutObjectAcl starts again if the version changes between its authorisation and its commit.
constexpr int kAclAttemptsMax = 8;

/// The bucket's settings, and the accounts that its ACLs can name.
struct AclContext {
  const AccessSettings* settings = nullptr;
  Accounts accounts;
};

Task<AclContext> load_context(const Request& request) {
  AclContext context;
  CO_TRY_LET(context.settings, access_settings(request));
  CO_TRY_LET(context.accounts, co_await Accounts::load_for(request, *context.settings));
  co_return context;
}

/// With ACLs off, only an ACL that changes nothing is accepted. A canned one is read from the caller's side.
Result<> check_without_acls(const Request& request, const AclContext& context, std::string_view document) {
  const std::string_view owner = context.settings->owner_account();
  const bool for_owner = request.header(kCannedAclHeader) == kBucketOwnerFullControl;
  const AclOwners owners{.owner = for_owner ? owner : writer_account(request, *context.settings),
                         .bucket_owner = owner};
  if (has_acl_headers(request)) {
    const auto acl = acl_of_headers(request, context.accounts, owners);
    if (!acl || !acl->is_implied(owner)) return Errc::access_control_list_not_supported;
  }
  if (document.empty()) return Unit{};
  const auto parsed = parse_acl_document(document, context.accounts);
  if (parsed.code() == Errc::malformed_xml) return parsed.error();
  if (!parsed || !parsed->acl.is_implied(owner)) return Errc::access_control_list_not_supported;
  return Unit{};
}

Result<Acl> stated_acl(const Request& request, const AclContext& context, std::string_view document,
                       std::string_view owner) {
  if (document.empty()) return acl_of_headers(request, context.accounts, {owner, context.settings->owner_account()});
  if (has_acl_headers(request)) {
    return client_error(Errc::invalid_request, "Specifying both ACL headers and an ACL in the body is not allowed");
  }
  TRY_LET(AclDocument parsed, parse_acl_document(document, context.accounts));
  if (!parsed.owner_canonical_id.empty()) {
    const identity::Account* named = context.accounts.by_canonical_id(parsed.owner_canonical_id);
    if (named == nullptr || named->id != owner)
      return client_error(Errc::access_denied, "An ACL cannot change the owner.");
  }
  return std::move(parsed.acl);
}

/// The value to store for a resource of `owner`. Nothing if ACLs are off.
Result<std::optional<std::string>> new_acl(const Request& request, const AclContext& context, std::string_view document,
                                           std::string_view owner) {
  if (document.empty() && !has_acl_headers(request)) return missing_header(kCannedAclHeader);
  if (!context.settings->uses_acls()) {
    const Result<> checked = check_without_acls(request, context, document);
    // Applications take MinIO's 501 as the sign of a store without ACLs, and continue.
    if (checked.code() == Errc::access_control_list_not_supported && has_minio_dialect(request)) {
      return client_error(Errc::not_implemented, "ACLs are off in this bucket. Use a bucket policy.");
    }
    TRY(checked);
    return std::optional<std::string>();
  }
  TRY_LET(const Acl acl, stated_acl(request, context, document, owner));
  if (context.settings->public_block().block_acls && acl.is_public()) return public_acl_blocked();
  return std::optional(encode_acl(acl, owner));
}

Task<metadata::Object> find_authorized_version(const Request& request, AskedVersion version) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(metadata::Object object, co_await find_asked_version(request, bucket, version));
  CO_TRY(authorize_object(request, object));
  CO_TRY(check_found_object(request, object));
  co_return object;
}

/// Errc::source_changed if the version is no longer the one that was authorised.
Task<metadata::VersionId> replace_object_acl(const Request& request, const AclContext& context,
                                             std::string_view document, AskedVersion version) {
  CO_TRY_LET(const metadata::Object object, co_await find_authorized_version(request, version));
  CO_TRY(reject_unsupported_write_headers(request));
  metadata::ChangeCheckedVersion command{.order = object.order, .changed = object.changed};
  CO_TRY_LET(command.acl, new_acl(request, context, document, context.settings->owner_account(object)));
  if (!command.acl) co_return object.version;
  if (const std::size_t before = object.attributes.acl.size(); command.acl->size() > before) {
    CO_TRY(co_await check_metadata_quota(request, bytes_of(object.attributes) - before + command.acl->size()));
  }
  CO_TRY_LET(command.bucket, bucket_id(request));
  command.change.key = request.key;
  command.change.version = version;
  command.change.cause = cause_of(request);
  co_return co_await metadata_of(request).execute(std::move(command));
}

}  // namespace

Result<> validate_put_bucket_acl(const Request& request) {
  TRY(reject_conditions(request));
  TRY(bucket_id(request));
  return reject_unsupported_write_headers(request);
}

// GetBucketAcl. With ACLs off it shows the owner's full control, whatever is stored.
Task<Reply> get_bucket_acl(Request& request) {
  CO_TRY_LET(const AclContext context, co_await load_context(request));
  const std::string_view owner = context.settings->owner_account();
  Acl acl = context.settings->acl();
  if (!context.settings->uses_acls()) acl.grants.assign(1, full_control(owner));
  co_return xml_reply(write_acl_document(acl, owner, context.accounts));
}

// PutBucketAcl.
Task<Reply> put_bucket_acl(Request& request) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const AclContext context, co_await load_context(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kAclBytesMax));
  CO_TRY_LET(auto value, new_acl(request, context, document.text, context.settings->owner_account()));
  if (value) CO_TRY(co_await write_setting(*request.store, bucket, kAclSetting, *std::move(value)));
  co_return Reply{};
}

// GetObjectAcl.
Task<Reply> get_object_acl(Request& request) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const metadata::Object object, co_await find_authorized_version(request, version));
  CO_TRY_LET(const AclContext context, co_await load_context(request));
  const std::string_view owner = context.settings->owner_account(object);
  const std::string_view stored = context.settings->uses_acls() ? std::string_view(object.attributes.acl) : "";
  CO_TRY_LET(const Acl acl, decode_acl(stored, owner));
  Reply reply = xml_reply(write_acl_document(acl, owner, context.accounts));
  add_object_version(reply, request, object.version, version);
  co_return reply;
}

// PutObjectAcl.
Task<Reply> put_object_acl(Request& request) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const AclContext context, co_await load_context(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kAclBytesMax));
  const auto attempt = [&] { return replace_object_acl(request, context, document.text, version); };
  CO_TRY_LET(const metadata::VersionId changed, co_await retry_on<Errc::source_changed>(kAclAttemptsMax, attempt));
  Reply reply;
  add_object_version(reply, request, changed, version);
  co_return reply;
}

}  // namespace firn::gateway
