#include "s3/access/setting_documents.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <boost/json/parse.hpp>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"
#include "s3/handlers.h"
#include "s3/owner.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

/// In the order of Ownership.
constexpr auto kOwnershipNames =
    std::to_array<std::string_view>({"BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"});

constexpr std::string_view kBlockRoot = "PublicAccessBlockConfiguration";
struct BlockFlag {
  std::string_view element;
  bool PublicAccessBlock::* member;
};
constexpr auto kBlockFlags = std::to_array<BlockFlag>({
    {"BlockPublicAcls", &PublicAccessBlock::block_acls},
    {"IgnorePublicAcls", &PublicAccessBlock::ignore_acls},
    {"BlockPublicPolicy", &PublicAccessBlock::block_policy},
    {"RestrictPublicBuckets", &PublicAccessBlock::restrict_buckets},
});

bool has_no_statements(std::string_view policy) {
  boost::system::error_code ignored;
  const boost::json::value document = boost::json::parse(policy, ignored);
  const boost::json::value* const list = document.find_pointer("/Statement", ignored);
  return list != nullptr && (list->is_null() || *list == boost::json::array());
}

}  // namespace

Result<std::string> parse_bucket_policy(std::string_view document) {
  return metadata::encode_value(StoredPolicy{std::string(document)});
}

Result<std::string> render_bucket_policy(std::string_view value) {
  TRY_LET(StoredPolicy stored, metadata::decode_value<StoredPolicy>(value));
  return std::move(stored.document);
}

Result<std::string> keep_policy_dialect(const Request& request, std::string value) {
  TRY_LET(const AccessSettings* settings, access_settings(request));
  TRY_LET(const std::string document, render_bucket_policy(value));
  if (settings->has_minio_dialect() && has_no_statements(document)) return std::string();
  const bool is_minio_client = request.header("User-Agent").starts_with("MinIO (");
  if (!is_minio_client && !settings->has_minio_dialect()) return value;
  if (settings->policy() == nullptr || settings->policy()->dialect() != policy::Dialect::minio) return value;
  TRY_LET(const policy::MinioDocument marked, policy::from_minio(document, policy::Kind::bucket, request.bucket));
  // An unknown element might be a misspelled condition. AWS's rules reject it.
  if (!marked.warnings.empty() && !is_minio_client) return value;
  return parse_bucket_policy(marked.document);
}

Task<> check_bucket_policy(const Request& request, std::string_view value) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  CO_TRY_LET(const std::string document, render_bucket_policy(value));
  CO_TRY_LET(const auto parsed, policy::Policy::parse(document, policy::Kind::bucket, request.bucket));
  if (const auto index = policy::review(document, policy::Kind::bucket, request.bucket).void_statement) {
    co_return client_error(Errc::malformed_policy,
                           "Action does not apply to any resource(s) in statement " + std::to_string(*index + 1));
  }
  if (settings->public_block().block_policy && parsed->is_public()) {
    co_return client_error(Errc::access_denied, "Public policies are blocked by the BlockPublicPolicy setting.");
  }
  co_return Unit{};
}

Result<std::string> parse_public_block(std::string_view document) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(document));
  if (xml.root().name() != kBlockRoot) return Errc::malformed_xml;
  PublicAccessBlock block;
  for (const XmlElement& child : xml.root().children()) {
    const auto* const flag = std::ranges::find(kBlockFlags, child.name(), &BlockFlag::element);
    const bool on = boost::beast::iequals(child.text(), "true");
    if (flag == kBlockFlags.end() || (!on && !boost::beast::iequals(child.text(), "false"))) return Errc::malformed_xml;
    block.*flag->member = on;
  }
  return metadata::encode_value(block);
}

Result<std::string> render_public_block(std::string_view value) {
  TRY_LET(const PublicAccessBlock block, metadata::decode_value<PublicAccessBlock>(value));
  XmlWriter xml(kBlockRoot);
  for (const BlockFlag& flag : kBlockFlags) xml.boolean(flag.element, block.*flag.member);
  return std::move(xml).finish();
}

std::optional<Ownership> parse_ownership(std::string_view name) {
  const auto* const found = std::ranges::find(kOwnershipNames, name);
  if (found == kOwnershipNames.end()) return std::nullopt;
  return static_cast<Ownership>(found - kOwnershipNames.begin());
}

Result<std::string> parse_ownership_controls(std::string_view document) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(document));
  const auto rules = xml.root().children();
  if (xml.root().name() != "OwnershipControls" || rules.size() != 1 || rules.front().name() != "Rule") {
    return Errc::malformed_xml;
  }
  const auto mode = parse_ownership(rules.front().child_text("ObjectOwnership"));
  if (!mode) return Errc::malformed_xml;
  return metadata::encode_value(StoredOwnership{*mode});
}

std::string deleted_ownership_controls() { return metadata::encode_value(StoredOwnership{.deleted = true}); }

Result<std::string> render_ownership_controls(std::string_view value) {
  TRY_LET(const StoredOwnership stored, metadata::decode_value<StoredOwnership>(value));
  if (stored.deleted) return Errc::not_found;
  const auto index = static_cast<std::size_t>(stored.mode);
  if (index >= kOwnershipNames.size()) return error(Errc::corrupt, "unknown object ownership");
  XmlWriter xml("OwnershipControls");
  xml.open("Rule");
  xml.plain("ObjectOwnership", kOwnershipNames[index]);
  xml.close("Rule");
  return std::move(xml).finish();
}

Task<> check_ownership_controls(const Request& request, std::string_view value) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  CO_TRY_LET(const StoredOwnership stored, metadata::decode_value<StoredOwnership>(value));
  const bool turns_acls_off = settings->uses_acls() && stored.mode == Ownership::bucket_owner_enforced;
  if (turns_acls_off && !settings->acl().names_only(settings->owner_account())) co_return Errc::invalid_bucket_acl;
  co_return Unit{};
}

// GetBucketPolicyStatus.
Task<Reply> get_bucket_policy_status(Request& request) {
  CO_TRY_LET(const AccessSettings* settings, access_settings(request));
  XmlWriter xml("PolicyStatus");
  xml.boolean("IsPublic", settings->is_public());
  co_return xml_reply(std::move(xml));
}

}  // namespace firn::gateway
