#include <algorithm>

#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/versions.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "s3/authorization.h"
#include "s3/bucket_region.h"
#include "s3/bucket_settings.h"
#include "s3/bucket_tags.h"
#include "s3/conditions.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/request_checks.h"
#include "s3/tagging.h"
#include "s3/version_ids.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// CreateBucketConfiguration holds one short name and up to 50 tags.
constexpr std::size_t kConfigurationBytesMax = 128 * 1024;
constexpr std::size_t kLocationBytesMax = 63;
constexpr std::string_view kObjectLockHeader = "x-amz-bucket-object-lock-enabled";

bool is_region_name(std::string_view name) {
  return !name.empty() && name.size() <= kLocationBytesMax && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';
  });
}

/// The LocationConstraint of a CreateBucket body. Firn is one place whatever its clients call it, and takes signatures
/// of any region; so any region name is taken and given back, as clients compare it with their own.
Result<std::string> location_constraint(const XmlElement& root) {
  const std::string location(root.child_text("LocationConstraint"));
  if (location.empty() || location == kUsEast1) return std::string();
  if (is_region_name(location)) return location;
  return with_elements(error(Errc::invalid_location_constraint), {{"LocationConstraint", location}});
}

struct Configuration {
  std::string location;
  std::vector<metadata::InitialEntry> settings;
};

/// The body of CreateBucket, which may be empty.
Task<Configuration> read_configuration(Request& request) {
  constexpr std::string_view kRoot = "CreateBucketConfiguration";
  Configuration configuration;
  if (request.body->length_bytes() == 0U) co_return configuration;
  CO_TRY_LET(const Document document, co_await read_document(request, kConfigurationBytesMax));
  if (document.text.empty()) co_return configuration;
  CO_TRY_LET(const XmlDocument xml, XmlDocument::parse(document.text));
  if (xml.root().name() != kRoot) co_return Errc::malformed_xml;
  for (const XmlElement& child : xml.root().children()) {
    if (child.name() == "LocationConstraint" || child.name() == "Tags") continue;
    co_return client_error(Errc::not_implemented, "CreateBucketConfiguration's " + std::string(child.name()) +
                                                      " implies functionality that is not implemented");
  }
  CO_TRY_LET(configuration.location, location_constraint(xml.root()));
  if (!xml.root().child("Tags")) co_return configuration;
  CO_TRY_LET(const auto tags, read_tags(document.text, kRoot, "Tags"));
  if (tags.empty()) co_return configuration;
  CO_TRY(authorize(request, "s3:TagResource", {.bucket = request.bucket}));
  CO_TRY_LET(std::string value, encode_bucket_tags(tags));
  configuration.settings.push_back({std::string(kSettingKind), std::string(kTagsSetting), std::move(value)});
  co_return configuration;
}

/// Adds the entry that turns on versioning and object lock, if the request asks for object lock.
Result<> add_object_lock(const Request& request, Configuration& configuration) {
  const std::string_view lock = request.header(kObjectLockHeader);
  if (lock.empty() || boost::beast::iequals(lock, "false")) return Unit{};
  if (!boost::beast::iequals(lock, "true")) return invalid_argument("Expected true or false.", kObjectLockHeader, lock);
  for (const std::string_view action : {"s3:PutBucketVersioning", "s3:PutBucketObjectLockConfiguration"}) {
    TRY(authorize(request, action, {.bucket = request.bucket}));
  }
  const metadata::Versioning locked{.state = metadata::Versioning::State::enabled, .object_lock = true};
  configuration.settings.push_back({std::string(metadata::kVersioningKind), "", metadata::encode_value(locked)});
  return Unit{};
}

/// Headers of CreateBucket that would make another kind of bucket.
Result<> check_create_headers(const Request& request) {
  const std::string_view ownership = request.header("x-amz-object-ownership");
  if (!ownership.empty() && ownership != "BucketOwnerEnforced") return unsupported_header("x-amz-object-ownership");
  auto supported = reject_unsupported_write_headers(request);
  // A bucket that is yet to be made has no ACL setting to be at odds with: S3 calls it another mistake.
  if (supported.code() == Errc::access_control_list_not_supported) return Errc::invalid_bucket_acl;
  return supported;
}

void write_grant(XmlWriter& xml, const Identity& owner) {
  xml.open("Grant");
  xml.raw("<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\">");
  xml.element("ID", owner.canonical_id);
  xml.element("DisplayName", owner.display_name);
  xml.close("Grantee");
  xml.element("Permission", "FULL_CONTROL");
  xml.close("Grant");
}

/// The owner's full control: the only ACL there is.
Reply acl_reply(const Request& request) {
  XmlWriter xml("AccessControlPolicy");
  write_owner(xml, request.identity);
  xml.open("AccessControlList");
  write_grant(xml, request.identity);
  xml.close("AccessControlList");
  return xml_reply(std::move(xml));
}

/// Whether an AccessControlPolicy grants the owner full control and nobody else anything.
Result<bool> grants_owner_only(std::string_view document, const Identity& owner) {
  auto xml = XmlDocument::parse(document);
  if (!xml) return std::move(xml).error();
  const auto list = xml->root().child("AccessControlList");
  if (xml->root().name() != "AccessControlPolicy" || !list) return Errc::malformed_xml;
  const auto grants = list->children();
  return std::all_of(grants.begin(), grants.end(), [&](const XmlElement& grant) {
    const auto grantee = grant.child("Grantee");
    return grantee && grantee->child_text("ID") == owner.canonical_id &&
           grant.child_text("Permission") == "FULL_CONTROL";
  });
}

/// Put…Acl: accepts what says nothing new, in a header or a document; ACLs that would share anything are not supported,
/// as on AWS buckets whose owner is enforced.
Task<Reply> put_acl(Request& request) {
  constexpr std::size_t kPolicyBytesMax = 64 * 1024;  // A hundred grants, S3's limit.
  CO_TRY_LET(const Document document, co_await read_document(request, kPolicyBytesMax));
  if (!document.text.empty()) {
    CO_TRY_LET(const bool owner_only, grants_owner_only(document.text, request.identity));
    if (!owner_only) co_return Errc::access_control_list_not_supported;
  } else if (!request.has_header("x-amz-acl")) {
    co_return missing_header("x-amz-acl");
  }
  co_return Reply{};
}

}  // namespace

Result<> validate_create_bucket(const Request& request) {
  if (auto name = objects::check_bucket_name(request.bucket); !name) return name;
  return check_create_headers(request);
}

Result<> validate_put_bucket_acl(const Request& request) {
  if (auto unconditional = reject_conditions(request); !unconditional) return unconditional;
  if (auto bucket = bucket_id(request); !bucket) return std::move(bucket).error();
  return reject_unsupported_write_headers(request);
}

// CreateBucket. Made again by its owner: in us-east-1 AWS answers 200 and elsewhere 409, and so do we by the region the
// gateway goes by. Scripts written for the default region rely on the first, and clients know the second.
Task<Reply> create_bucket(Request& request) {
  CO_TRY_LET(const auto conditions, write_conditions(request));
  if (!conditions.if_match.empty()) co_return unsupported_header("If-Match");
  if (!conditions.if_none_match.empty() && conditions.if_none_match != "*")
    co_return unsupported_header("If-None-Match");
  CO_TRY_LET(Configuration configuration, co_await read_configuration(request));
  CO_TRY(add_object_lock(request, configuration));
  const auto created =
      co_await request.store->create_bucket(request.bucket, configuration.location, configuration.settings);
  if (created.code() == Errc::bucket_already_owned_by_you && !conditions.if_none_match.empty()) {
    co_return Errc::precondition_failed;
  }
  // With tags or object lock a repeat fails in every region, because they were not stored.
  const bool again = created.code() == Errc::bucket_already_owned_by_you && request.region == kUsEast1 &&
                     configuration.settings.empty();
  if (!again) CO_TRY(created);
  Reply reply;
  reply.add("Location", "/" + request.bucket);
  reply.add("x-amz-bucket-arn", bucket_arn(request.bucket));
  co_return reply;
}

// HeadBucket.
Task<Reply> head_bucket(Request& request) {
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  Reply reply;
  reply.add("x-amz-bucket-region", std::string(bucket_region(bucket, request.region)));
  reply.add("x-amz-bucket-arn", bucket_arn(request.bucket));
  reply.add("x-amz-access-point-alias", "false");
  reply.add("Content-Type", "application/xml");
  reply.head_length = 0;
  co_return reply;
}

// DeleteBucket.
Task<Reply> delete_bucket(Request& request) {
  CO_TRY(reject_conditions(request));
  CO_TRY(co_await request.store->delete_bucket(request.bucket));
  co_return Reply{.status = 204};
}

// GetBucketLocation: us-east-1 is an empty element.
Task<Reply> get_bucket_location(Request& request) {
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  XmlWriter xml("LocationConstraint");
  const std::string_view region = bucket_region(bucket, request.region);
  if (region != kUsEast1) xml.raw(region);
  co_return xml_reply(std::move(xml));
}

// GetBucketAcl.
Task<Reply> get_bucket_acl(Request& request) {
  CO_TRY(bucket_id(request));
  co_return acl_reply(request);
}

// PutBucketAcl.
Task<Reply> put_bucket_acl(Request& request) { return put_acl(request); }

// GetObjectAcl.
Task<Reply> get_object_acl(Request& request) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const metadata::Object object, co_await find_asked_version(request, bucket, version));
  CO_TRY(check_found_object(request, object));
  Reply reply = acl_reply(request);
  add_version_id(reply, object.version, version);
  co_return reply;
}

// PutObjectAcl.
Task<Reply> put_object_acl(Request& request) {
  CO_TRY_LET(const AskedVersion version, asked_version(request));
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const metadata::Object object, co_await find_asked_version(request, bucket, version));
  CO_TRY(check_found_object(request, object));
  CO_TRY(reject_unsupported_write_headers(request));
  CO_TRY_LET(Reply reply, co_await put_acl(request));
  add_version_id(reply, object.version, version);
  co_return reply;
}

}  // namespace firn::gateway
