#include <algorithm>
#include <optional>

#include "firn/base/try.h"
#include "firn/gateway/journal.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/versions.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/access/accounts.h"
#include "s3/access/acl_documents.h"
#include "s3/access/setting_documents.h"
#include "s3/authorization.h"
#include "s3/bucket_region.h"
#include "s3/bucket_settings.h"
#include "s3/bucket_tags.h"
#include "s3/conditions.h"
#include "s3/error_elements.h"
#include "s3/further_rights.h"
#include "s3/handlers.h"
#include "s3/minio/dialect.h"
#include "s3/minio/extensions.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/request_checks.h"
#include "s3/request_reads.h"
#include "s3/system_tables/journal_handlers.h"
#include "s3/tagging.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// CreateBucketConfiguration holds one short name and up to 50 tags.
constexpr std::size_t kConfigurationBytesMax = 128 * 1024;
constexpr std::size_t kLocationBytesMax = 63;
constexpr std::string_view kObjectLockHeader = "x-amz-bucket-object-lock-enabled";
constexpr std::string_view kOwnershipHeader = "x-amz-object-ownership";

bool is_region_name(std::string_view name) {
  return !name.empty() && name.size() <= kLocationBytesMax && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';
  });
}

/// The LocationConstraint of a CreateBucket body. Firn has one location and accepts signatures of any region. So any
/// region name is accepted and returned, since clients compare it with their own.
Result<std::string> location_constraint(const XmlElement& root) {
  const std::string location(root.child_text("LocationConstraint"));
  if (location.empty() || location == kUsEast1) return std::string();
  if (is_region_name(location)) return location;
  return with_elements(error(Errc::invalid_location_constraint), {{"LocationConstraint", location}});
}

struct Configuration {
  std::string location;
  std::vector<metadata::InitialEntry> settings;
  metadata::NameValues tags;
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
  CO_TRY_LET(configuration.tags, read_tags(document.text, kRoot, "Tags"));
  if (configuration.tags.empty()) co_return configuration;
  CO_TRY_LET(std::string value, encode_bucket_tags(configuration.tags));
  configuration.settings.push_back({std::string(kSettingKind), std::string(kTagsSetting), std::move(value)});
  co_return configuration;
}

Task<> authorize_configuration(const Request& request, const Configuration& configuration) {
  TextPairs keys;
  if (!configuration.location.empty()) keys.emplace_back("s3:locationconstraint", configuration.location);
  for (const auto& [name, value] : configuration.tags) {
    keys.emplace_back("aws:requesttag/" + name, value);
    keys.emplace_back("aws:tagkeys", name);
  }
  CO_TRY(co_await authorize_document(request, std::move(keys)));
  const Resource bucket{.bucket = request.bucket};
  if (!configuration.tags.empty()) CO_TRY(co_await check_access(request, "s3:TagResource", bucket));
  co_return Unit{};
}

/// Adds the entry that turns on versioning and object lock, if the request asks for object lock.
Result<> add_object_lock(const Request& request, Configuration& configuration) {
  const std::string_view lock = request.header(kObjectLockHeader);
  if (lock.empty() || boost::beast::iequals(lock, "false")) return Unit{};
  if (!boost::beast::iequals(lock, "true")) return invalid_argument("Expected true or false.", kObjectLockHeader, lock);
  const metadata::Versioning locked{.state = metadata::Versioning::State::enabled, .object_lock = true};
  configuration.settings.push_back({std::string(metadata::kVersioningKind), "", metadata::encode_value(locked)});
  return Unit{};
}

/// The owner, ownership controls and ACL that CreateBucket asks for, and the store's dialect.
struct InitialAccess {
  std::string owner = std::string(identity::kDefaultAccount);
  std::optional<Ownership> ownership;
  std::string acl;
  bool has_minio_dialect = false;

  Ownership mode() const { return ownership.value_or(Ownership::bucket_owner_enforced); }
};

Task<InitialAccess> read_initial_access(const Request& request) {
  InitialAccess access;
  if (request.identity.principal) access.owner = request.identity.principal->account;
  if (const std::string_view name = request.header(kOwnershipHeader); !name.empty()) {
    access.ownership = parse_ownership(name);
    if (!access.ownership) co_return invalid_argument("Invalid x-amz-object-ownership header", kOwnershipHeader, name);
  }
  CO_TRY_LET(const auto dialect, co_await metadata::default_dialect(metadata_of(request)));
  access.has_minio_dialect = dialect == metadata::BucketDialect::minio;
  if (!has_acl_headers(request) || (access.has_minio_dialect && !access.ownership)) co_return access;
  const Resource bucket{.bucket = request.bucket};
  if (sets_acl(request)) CO_TRY(co_await check_access(request, "s3:PutBucketAcl", bucket));
  CO_TRY_LET(const Accounts accounts, co_await Accounts::load(request));
  const Result<Acl> acl = acl_of_headers(request, accounts, {access.owner, access.owner});
  if (access.mode() == Ownership::bucket_owner_enforced) {
    if (!acl || !acl->is_implied(access.owner)) co_return Errc::invalid_bucket_acl;
    co_return access;
  }
  if (!acl) co_return acl.error();
  access.acl = encode_acl(*acl, access.owner);
  co_return access;
}

Task<metadata::Bucket> create_with_access(const Request& request, Configuration configuration,
                                          const InitialAccess& access) {
  std::vector<metadata::InitialEntry>& entries = configuration.settings;
  const auto add = [&entries](std::string_view name, std::string value) {
    entries.push_back({std::string(kSettingKind), std::string(name), std::move(value)});
  };
  if (access.owner != identity::kDefaultAccount) add(kOwnerSetting, metadata::encode_value(StoredOwner{access.owner}));
  if (!access.acl.empty()) add(kAclSetting, access.acl);
  if (access.has_minio_dialect) entries.push_back(metadata::minio_dialect_entry());
  const bool only_defaults = entries.empty() && access.mode() == Ownership::bucket_owner_enforced;
  if (access.ownership) add(kOwnershipSetting, metadata::encode_value(StoredOwnership{*access.ownership}));
  auto created = co_await request.store->create_bucket(request.bucket, configuration.location, std::move(entries));
  if (created.code() != Errc::feature_level_required || !only_defaults) co_return created;
  // Feature level 1 stores no settings, and BucketOwnerEnforced holds without one.
  co_return co_await request.store->create_bucket(request.bucket, configuration.location);
}

/// Whether the bucket that exists under the request's name has the ownership controls and the ACL that it asks for.
/// Errc::bucket_already_exists if it belongs to another account.
Task<bool> has_same_access(const Request& request, const InitialAccess& access) {
  const auto bucket = co_await request.store->metadata().find_bucket(request.bucket);
  Result<objects::BucketSettingsPtr> stored = bucket ? Errc::no_such_bucket : bucket.error().code;
  if (bucket) stored = co_await request.store->settings().read(bucket->id);
  if (stored.code() == Errc::no_such_bucket) co_return Errc::revision_mismatch;  // It was deleted meanwhile.
  if (!stored) co_return stored.error();
  CO_TRY_LET(const AccessSettings settings, AccessSettings::parse(**stored, request.bucket));
  if (settings.owner_account() != access.owner) co_return Errc::bucket_already_exists;
  if (!access.ownership) co_return true;
  co_return settings.ownership() == *access.ownership&& encode_acl(settings.acl(), access.owner) == access.acl;
}

}  // namespace

Result<> validate_create_bucket(const Request& request) {
  if (auto name = objects::check_bucket_name(request.bucket); !name) return name;
  return reject_unsupported_write_headers(request);
}

// CreateBucket. If the owner already has the bucket, AWS returns 200 in us-east-1 and 409 elsewhere. Firn does the same
// by the gateway's region: scripts for the default region rely on the 200, and clients handle the 409.
Task<Reply> create_bucket(Request& request) {
  CO_TRY_LET(const InitialAccess access, co_await read_initial_access(request));
  CO_TRY_LET(const auto conditions, write_conditions(request));
  if (!conditions.if_match.empty()) co_return unsupported_header("If-Match");
  if (!conditions.if_none_match.empty() && conditions.if_none_match != "*")
    co_return unsupported_header("If-None-Match");
  CO_TRY_LET(Configuration configuration, co_await read_configuration(request));
  CO_TRY(co_await authorize_configuration(request, configuration));
  if (request.bucket == kJournalWarehouse && access.owner != identity::kDefaultAccount) {
    co_return client_error(Errc::bucket_already_exists, "This bucket name is reserved for journals.");
  }
  CO_TRY(add_object_lock(request, configuration));
  const auto created = co_await create_with_access(request, configuration, access);
  bool again = false;
  if (created.code() == Errc::bucket_already_owned_by_you) {
    CO_TRY_LET(const bool same_access, co_await has_same_access(request, access));
    if (!conditions.if_none_match.empty()) co_return Errc::precondition_failed;
    // With tags, object lock or other access settings a repeat fails in every region, because they were not stored.
    again = request.region == kUsEast1 && configuration.settings.empty() && same_access;
  }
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
  CO_TRY_LET(const bool is_forced, read_boolean_header(request, kForceHeader));
  CO_TRY(co_await await_journal(request));
  Result<> deleted = co_await request.store->delete_bucket(request.bucket);
  if (is_forced && deleted.code() == Errc::bucket_not_empty) {
    const Resource bucket{.bucket = request.bucket};
    CO_TRY(co_await check_access(request, "s3:ForceDeleteBucket", bucket));
    CO_TRY(co_await delete_by_force(request));
    CO_TRY(co_await await_journal(request));
    deleted = co_await request.store->delete_bucket(request.bucket);
  }
  CO_TRY(deleted);
  co_return Reply{.status = 204};
}

// GetBucketLocation: us-east-1 is an empty element.
Task<Reply> get_bucket_location(Request& request) {
  CO_TRY_LET(const auto bucket, *request.found_bucket);
  XmlWriter xml("LocationConstraint");
  const std::string_view region = bucket_region(bucket, request.region);
  if (region != kUsEast1) xml.raw(region);
  Reply reply = xml_reply(std::move(xml));
  if (has_minio_dialect(request)) reply.add(std::string(metadata::kDialectHeader), "minio");
  const KnownBucket* const known = request.access->buckets().loaded(request.bucket);
  if (known != nullptr && known->settings && known->settings->find(metadata::kDeltaProtectionSetting) != nullptr) {
    reply.add(std::string(metadata::kDeltaProtectionHeader), "protect");
  }
  co_return reply;
}

}  // namespace firn::gateway
