#include "firn/push/replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/invariant.h"
#include "firn/base/time_formats.h"
#include "firn/metadata/versions.h"
#include "firn/outbound/url.h"

namespace firn::push {
namespace {

using metadata::Attributes;
using metadata::EncryptionMode;
using metadata::LegalHold;
using metadata::Object;
using metadata::RetentionMode;
using outbound::Response;
using Found = std::optional<Response>;

constexpr std::string_view kMetadataPrefix = "x-amz-meta-";
constexpr std::string_view kSourceName = outbound::kSourceVersionName;
/// S3's limit.
constexpr std::size_t kUserMetadataBytesMax = 2048;
/// From this size a HEAD request costs little beside the upload that it may save.
constexpr std::uint64_t kCompareBytesMin = 8 << 20;
/// The target rejects a retention that ends before the request arrives.
constexpr UnixMs kRetentionMarginMs = 5'000;

constexpr const char* kLockMode = "x-amz-object-lock-mode";
constexpr const char* kRetainUntil = "x-amz-object-lock-retain-until-date";
constexpr const char* kLegalHold = "x-amz-object-lock-legal-hold";
constexpr const char* kEncryption = "x-amz-server-side-encryption";

std::string metadata_header(std::string_view name) { return std::string(kMetadataPrefix).append(name); }

/// Empty if the user metadata has no room for it.
std::string source_mark(const Object& version) {
  std::string mark = metadata::to_string(version.version);
  if (version.version.is_null()) mark += fmt::format("-{}-{}", version.modified_ms, version.etag.substr(0, 8));
  // MinIO also counts the prefixes.
  std::size_t bytes = kMetadataPrefix.size() + kSourceName.size() + mark.size();
  for (const auto& [name, value] : version.attributes.user_metadata) {
    if (name != kSourceName) bytes += kMetadataPrefix.size() + name.size() + value.size();
  }
  return bytes <= kUserMetadataBytesMax ? mark : std::string();
}

bool is_replica_of(const Response& head, const Object& version) {
  const std::string mark = source_mark(version);
  if (head.header(metadata_header(kSourceName)) != mark) return false;
  if (head.header("content-length") != std::to_string(version.size_bytes)) return false;
  return !mark.empty() || head.header("etag") == '"' + version.etag + '"';
}

/// Rounded up to a second. Such texts compare like their times.
std::string retain_until(const metadata::Retention& retention) {
  std::string text = iso8601_seconds(retention.until_ms + 999);  // Rounding can reach the year 10000.
  return text.insert(text.size() - 1, ".000");
}

bool is_in_force(const metadata::Retention& retention) {
  return retention.mode != RetentionMode::none &&
         retention.until_ms > system_clock_source().now_unix_ms() + kRetentionMarginMs;
}

const char* mode_name(bool compliance) { return compliance ? "COMPLIANCE" : "GOVERNANCE"; }

Fields headers_of(const Delivery& delivery) {
  const Attributes& attributes = delivery.version.attributes;
  Fields headers;
  const auto add = [&headers](std::string name, std::string value) {
    if (!value.empty()) headers.emplace_back(std::move(name), std::move(value));
  };
  add("content-type", attributes.content_type.empty() ? "binary/octet-stream" : attributes.content_type);
  add("content-encoding", attributes.content_encoding);
  add("content-disposition", attributes.content_disposition);
  add("content-language", attributes.content_language);
  add("cache-control", attributes.cache_control);
  add("expires", attributes.expires);
  add("x-amz-website-redirect-location", attributes.website_redirect);
  add("x-amz-storage-class", delivery.storage_class.empty() ? attributes.storage_class : delivery.storage_class);
  for (const auto& [name, value] : attributes.user_metadata) {
    if (name != kSourceName) headers.emplace_back(metadata_header(name), value);
  }
  add(metadata_header(kSourceName), source_mark(delivery.version));
  std::string tags;
  for (const auto& [name, value] : attributes.tags) {
    tags += fmt::format("{}{}={}", tags.empty() ? "" : "&", outbound::percent_encode(name),
                        outbound::percent_encode(value));
  }
  add("x-amz-tagging", std::move(tags));
  if (is_in_force(attributes.retention)) {
    add(kLockMode, mode_name(attributes.retention.mode == RetentionMode::compliance));
    add(kRetainUntil, retain_until(attributes.retention));
  }
  if (attributes.legal_hold == LegalHold::on) add(kLegalHold, "ON");
  if (attributes.encryption.mode == EncryptionMode::sse_s3) add(kEncryption, "AES256");
  if (attributes.encryption.mode == EncryptionMode::sse_kms) {
    add(kEncryption, "aws:kms");
    add("x-amz-server-side-encryption-aws-kms-key-id", delivery.kms_key);
    add("x-amz-server-side-encryption-context", attributes.encryption.kms_context);
  }
  return headers;
}

std::string tagging_document(const metadata::NameValues& tags) {
  std::string xml = "<Tagging><TagSet>";
  for (const auto& [name, value] : tags) {
    xml += fmt::format("<Tag><Key>{}</Key><Value>{}</Value></Tag>", xml_text(name), xml_text(value));
  }
  return xml + "</TagSet></Tagging>";
}

/// Empty unless the source's retention is longer or stricter. A replica's retention is never weakened.
std::string retention_document(const metadata::Retention& retention, const Response& replica) {
  if (!is_in_force(retention)) return {};
  const std::string own_until(replica.header(kRetainUntil)), until = retain_until(retention);
  const bool own_compliance = replica.header(kLockMode) == mode_name(true);
  const bool compliance = own_compliance || retention.mode == RetentionMode::compliance;
  constexpr std::size_t kUpToSeconds = 19;
  const bool longer = until.substr(0, kUpToSeconds) > own_until.substr(0, kUpToSeconds);
  if (!longer && compliance == own_compliance) return {};
  return fmt::format("<Retention><Mode>{}</Mode><RetainUntilDate>{}</RetainUntilDate></Retention>",
                     mode_name(compliance), xml_text(longer ? until : own_until));
}

Task<> update_attributes(const Link& link, const Delivery& delivery, const Response& replica) {
  const Attributes& attributes = delivery.version.attributes;
  std::vector<Call> calls;
  const auto add = [&](const char* subresource, std::string body) -> Call& {
    Call& call = calls.emplace_back(Call{body.empty() ? "DELETE" : "PUT", delivery.key, {{subresource, ""}}});
    call.body = std::move(body);
    const std::string_view id = replica.header("x-amz-version-id");
    if (!id.empty()) call.query.emplace_back("versionId", id);
    return call;
  };
  add("tagging", attributes.tags.empty() ? std::string() : tagging_document(attributes.tags));
  if (std::string xml = retention_document(attributes.retention, replica); !xml.empty()) {
    Call& call = add("retention", std::move(xml));
    // A change of the mode needs it, even to a stricter one.
    if (attributes.retention.mode == RetentionMode::compliance && replica.header(kLockMode) == mode_name(false)) {
      call.headers.emplace_back("x-amz-bypass-governance-retention", "true");
    }
  }
  const bool held = attributes.legal_hold == LegalHold::on;
  if (attributes.legal_hold != LegalHold::unset && held != (replica.header(kLegalHold) == "ON")) {
    add("legal-hold", fmt::format("<LegalHold><Status>{}</Status></LegalHold>", held ? "ON" : "OFF"));
  }
  for (const Call& call : calls) CO_TRY(co_await link.destination.send(call));
  co_return Unit{};
}

Task<Found> find_current_replica(const Link& link, const Delivery& delivery) {
  const std::string current;
  CO_TRY_LET(Found head, co_await link.destination.head(delivery.key, current));
  if (head && !is_replica_of(*head, delivery.version)) head.reset();
  co_return head;
}

/// Errc::invalid_object_state if the version has no mark and several replicas have its bytes.
Task<Found> search_versions(const Link& link, const Delivery& delivery) {
  const bool marked = !source_mark(delivery.version).empty();
  Found found;
  for (outbound::S3Marker after; !link.stopping();) {
    CO_TRY_LET(const outbound::S3Page page, co_await link.destination.s3().list_versions(delivery.key, after));
    for (const outbound::S3Entry& entry : page.entries) {
      if (entry.key != delivery.key || entry.delete_marker || entry.size_bytes != delivery.version.size_bytes) continue;
      CO_TRY_LET(Found head, co_await link.destination.head(delivery.key, entry.version_id));
      if (!head) co_return link.destination.s3().invalid_response("HTTP 404 for a version that the target lists");
      if (!is_replica_of(*head, delivery.version)) continue;
      if (marked) co_return head;
      if (found) {
        co_return client_error(Errc::invalid_object_state,
                               "several versions at the target have these bytes, and the user metadata has no room "
                               "for the source's version id");
      }
      found = std::move(head);
    }
    const auto is_other = [&delivery](const outbound::S3Entry& entry) { return entry.key != delivery.key; };
    if (!page.next || page.entries.empty() || std::ranges::any_of(page.entries, is_other)) co_return found;
    after = *page.next;
  }
  co_return Errc::cancelled;
}

/// True only if the store itself says that the key has no current version. A proxy may respond 404 during an outage.
Task<bool> is_deleted(outbound::S3Client& s3, const std::string& key) {
  const outbound::Request request = s3.sign("HEAD", key, {}, {});
  CO_TRY_LET(const Response head, co_await s3.http().send(request));
  if (head.status / 100 == 2) co_return false;
  if (head.status != 404) co_return s3.rejection(head);
  if (head.header("x-amz-delete-marker") == "true") co_return true;
  const outbound::S3Range first_byte{.offset = 0, .length = 1};
  const auto read = co_await s3.get(key, first_byte);
  if (read.code() == Errc::no_such_key) co_return true;
  if (read || read.code() == Errc::invalid_range) co_return false;
  co_return read.error();
}

Task<> add_delete_marker(const Link& link, const Delivery& delivery) {
  const std::string current;
  if (delivery.compare_first) {
    CO_TRY_LET(const bool deleted, co_await is_deleted(link.destination.s3(), delivery.key));
    if (deleted) co_return Unit{};
  }
  CO_TRY(co_await link.destination.s3().remove(delivery.key, current));
  link.sent_versions.add();
  co_return Unit{};
}

}  // namespace

Task<Replica> deliver(const Link& link, const Delivery& delivery) {
  const Object& version = delivery.version;
  if (version.delete_marker) {
    CO_TRY(co_await add_delete_marker(link, delivery));
    co_return Replica();
  }
  // Without a mark, an earlier version with the same bytes would pass for this one.
  const bool compare = (delivery.compare_first || delivery.attributes_only || version.size_bytes >= kCompareBytesMin) &&
                       !delivery.distrusts_target && !source_mark(version).empty();
  Found replica;
  if (compare) {
    CO_TRY_LET(replica, co_await find_current_replica(link, delivery));
  }
  if (!replica && delivery.attributes_only) {
    CO_TRY_LET(replica, co_await search_versions(link, delivery));
    if (!replica && !delivery.send_if_missing) co_return Replica();
  }
  if (replica) {
    if (delivery.attributes_only || version.changed != 0) CO_TRY(co_await update_attributes(link, delivery, *replica));
    co_return replica_of(*replica);
  }
  Fields headers = headers_of(delivery);
  const bool target_encrypts = std::ranges::any_of(headers, [](const auto& each) { return each.first == kEncryption; });
  CO_TRY(FIRN_INVARIANT(target_encrypts || !version.attributes.encryption.is_on()));
  CO_TRY_LET(Replica sent, co_await upload_version(link, delivery.key, version, std::move(headers)));
  link.sent_versions.add();
  co_return sent;
}

}  // namespace firn::push
