#include "s3/bucket_settings.h"

#include <algorithm>
#include <array>

#include "firn/base/assert.h"
#include "firn/objects/store.h"
#include "s3/access/setting_documents.h"
#include "s3/authorization.h"
#include "s3/bucket_tags.h"
#include "s3/cors_rules.h"
#include "s3/encryption/bucket_default.h"
#include "s3/error_reply.h"
#include "s3/handlers.h"
#include "s3/minio/dialect.h"
#include "s3/owner.h"
#include "s3/request_body.h"
#include "s3/request_reads.h"
#include "s3/s3_errors.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// S3's limit for a CORS configuration is 64 KB. Fifty tags of the longest characters take 76 KB.
constexpr std::size_t kSettingBytesMax = 128 * 1024;

struct Setting {
  std::string_view subresource;
  /// The 404 for a bucket without the setting.
  std::string_view absent_code = {}, absent_message = {};
  /// Validates the XML of a Put and returns the value to store; empty to remove the setting. Null: not implemented.
  Result<std::string> (*parse)(std::string_view document) = nullptr;
  /// Turns a stored value into the XML of a Get.
  Result<std::string> (*render)(std::string_view value) = nullptr;
  unsigned put_status = 200;
  /// Checks the value against the bucket before it is stored. Optional.
  Task<> (*check)(const Request& request, std::string_view value) = nullptr;
  std::string_view content_type = "application/xml";
  /// The root element and its content for a bucket without the setting, in place of the 404.
  std::string_view default_root = {}, default_content = {};
  /// The value that a Delete stores, if it must not bring the default back. `render` returns Errc::not_found for it.
  std::string (*deleted)() = nullptr;
};

Task<> check_encryption_setting(const Request& request, std::string_view value) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  co_return co_await check_bucket_encryption(*request.store, bucket, value);
}

constexpr auto kSettings = std::to_array<Setting>({
    {kCorsSetting, "NoSuchCORSConfiguration", "The CORS configuration does not exist", parse_cors, render_cors},
    {kTagsSetting, "NoSuchTagSet", "The TagSet does not exist", parse_bucket_tags, render_bucket_tags, 204},
    {"encryption", "ServerSideEncryptionConfigurationNotFoundError",
     "The server side encryption configuration was not found", parse_bucket_encryption, render_bucket_encryption, 200,
     check_encryption_setting},
    {.subresource = kOwnershipSetting,
     .absent_code = "OwnershipControlsNotFoundError",
     .absent_message = "The bucket ownership controls were not found",
     .parse = parse_ownership_controls,
     .render = render_ownership_controls,
     .check = check_ownership_controls,
     .default_root = "OwnershipControls",
     .default_content = "<Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule>",
     .deleted = deleted_ownership_controls},
    {kPolicySetting, "NoSuchBucketPolicy", "The bucket policy does not exist", parse_bucket_policy,
     render_bucket_policy, 204, check_bucket_policy, "application/json"},
    {kPublicBlockSetting, "NoSuchPublicAccessBlockConfiguration", "The public access block configuration was not found",
     parse_public_block, render_public_block},

    {"website", "NoSuchWebsiteConfiguration", "The specified bucket does not have a website configuration"},
    {.subresource = "accelerate", .default_root = "AccelerateConfiguration"},
    {.subresource = "logging", .default_root = "BucketLoggingStatus"},
    {.subresource = "requestPayment",
     .default_root = "RequestPaymentConfiguration",
     .default_content = "<Payer>BucketOwner</Payer>"},
});

const Setting& setting_of(std::string_view subresource) {
  const auto* const found = std::ranges::find(kSettings, subresource, &Setting::subresource);
  FIRN_ASSERT(found != kSettings.end());
  return *found;
}

Task<std::optional<metadata::Entry>> find_stored(const Request& request, const Setting& setting) {
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  if (setting.parse == nullptr) co_return std::optional<metadata::Entry>();
  co_return co_await read_setting(*request.store, bucket, setting.subresource, token_of(request));
}

}  // namespace

bool is_stored_setting(std::string_view subresource) { return setting_of(subresource).parse != nullptr; }

Task<std::optional<metadata::Entry>> read_setting(objects::Store& store, BucketId bucket, std::string_view subresource,
                                                  metadata::ReadToken token) {
  return store.metadata().read(
      metadata::GetEntry{.scope = bucket, .kind = std::string(kSettingKind), .key = std::string(subresource)}, token);
}

Task<std::vector<metadata::BucketWithSetting>> list_buckets_with_setting(metadata::Client& client,
                                                                         std::string_view subresource) {
  std::vector<metadata::BucketWithSetting> rows;
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    metadata::ListBucketsWithSetting query{.scope = metadata::group_scope(group), .key = std::string(subresource)};
    for (bool more = true; more;) {
      CO_TRY_LET(const auto page, co_await client.read(query));
      more = page.truncated;
      rows.insert(rows.end(), page.rows.begin(), page.rows.end());
      if (!page.rows.empty()) query.after = page.rows.back().bucket.name;
    }
  }
  co_return rows;
}

Task<> write_setting(objects::Store& store, BucketId bucket, std::string_view subresource, std::string value,
                     std::optional<metadata::Revision> expected) {
  using Action = metadata::EntryChange::Action;
  metadata::ChangeEntries command{.scope = bucket};
  command.changes.push_back({.action = value.empty() ? Action::remove : Action::put,
                             .kind = std::string(kSettingKind),
                             .key = std::string(subresource),
                             .value = std::move(value),
                             .expected = expected});
  CO_TRY(co_await metadata::change_entries(store.metadata(), std::move(command)));
  co_return Unit{};
}

Task<Reply> get_bucket_setting(Request& request) {
  const Setting& setting = setting_of(request.operation->subresource);
  CO_TRY_LET(const auto entry, co_await find_stored(request, setting));
  if (!entry && !setting.default_root.empty()) {
    XmlWriter xml(setting.default_root);
    xml.raw(setting.default_content);
    co_return xml_reply(std::move(xml));
  }
  Result<std::string> content = entry ? setting.render(entry->value) : Errc::not_found;
  if (content.code() == Errc::not_found) {
    const ErrorElement elements[] = {{"BucketName", request.bucket}};
    co_return error_reply({Errc::not_found, 404, setting.absent_code, setting.absent_message}, request, elements);
  }
  Reply reply;
  reply.add("Content-Type", std::string(setting.content_type));
  CO_TRY_LET(reply.content, std::move(content));
  co_return reply;
}

Task<Reply> put_bucket_setting(Request& request) {
  const Setting& setting = setting_of(request.operation->subresource);
  if (setting.parse == nullptr) co_return co_await not_implemented(request);
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const Document document, co_await read_document(request, kSettingBytesMax));
  CO_TRY_LET(std::string value, setting.parse(document.text));
  if (setting.subresource == "policy") {
    CO_TRY_LET(value, keep_policy_dialect(request, std::move(value)));
  }
  if (setting.check != nullptr && !value.empty()) CO_TRY(co_await setting.check(request, value));
  CO_TRY(co_await write_setting(*request.store, bucket, setting.subresource, std::move(value)));
  // minio-js fails on S3's 204 for tags.
  const bool wants_200 =
      setting.subresource == kTagsSetting &&
      (has_minio_dialect(request) || request.header("User-Agent").find("minio-js/") != std::string_view::npos);
  co_return Reply{.status = wants_200 ? 200 : setting.put_status};
}

// A setting that has a default is recorded as deleted even if it was never stored. Feature level 1 stores no settings,
// so there the request succeeds and the default stays.
Task<Reply> delete_bucket_setting(Request& request) {
  const Setting& setting = setting_of(request.operation->subresource);
  CO_TRY_LET(const BucketId bucket, bucket_id(request));
  CO_TRY_LET(const auto entry, co_await find_stored(request, setting));
  std::string value = setting.deleted != nullptr ? setting.deleted() : std::string();
  if (!entry && value.empty()) co_return Reply{.status = 204};
  const Result<> written = co_await write_setting(*request.store, bucket, setting.subresource, std::move(value));
  if (!written && (entry || written.code() != Errc::feature_level_required)) co_return written.error();
  co_return Reply{.status = 204};
}

}  // namespace firn::gateway
