#include "s3/condition_keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "firn/identity/decision.h"
#include "firn/metadata/versions.h"
#include "s3/copy_source.h"
#include "s3/header_value.h"
#include "s3/lock_headers.h"
#include "s3/operation.h"
#include "s3/tagging.h"
#include "s3/version_documents.h"

namespace firn::gateway {
namespace {

using Value = std::optional<std::string>;

// Sets of operations.
constexpr unsigned kPutObject = 1U << 0;
constexpr unsigned kCopy = 1U << 1;
constexpr unsigned kCreateUpload = 1U << 2;
constexpr unsigned kPart = 1U << 3;
constexpr unsigned kPartCopy = 1U << 4;
constexpr unsigned kComplete = 1U << 5;
constexpr unsigned kPutAcl = 1U << 6;
constexpr unsigned kCreateBucket = 1U << 7;
constexpr unsigned kList = 1U << 8;
constexpr unsigned kRead = 1U << 9;
constexpr unsigned kPutTags = 1U << 10;
constexpr unsigned kPutRetention = 1U << 11;
constexpr unsigned kPutLegalHold = 1U << 12;
constexpr unsigned kDeleteObject = 1U << 13;
constexpr unsigned kRename = 1U << 14;
constexpr unsigned kForm = 1U << 15;
constexpr unsigned kCreates = kPutObject | kForm | kCopy | kCreateUpload;
constexpr unsigned kContinues = kPart | kPartCopy | kComplete;
constexpr unsigned kSetsAcl = kCreates | kPutAcl | kCreateBucket;

constexpr auto kOperationSets = std::to_array<std::pair<std::string_view, unsigned>>({
    {"GetObject", kRead},
    {"HeadObject", kRead},
    {"GetObjectAttributes", kRead},
    {"PutObject", kPutObject},
    {"PostObject", kForm},
    {"CopyObject", kCopy},
    {"CreateMultipartUpload", kCreateUpload},
    {"UploadPart", kPart},
    {"UploadPartCopy", kPartCopy},
    {"CompleteMultipartUpload", kComplete},
    {"PutObjectAcl", kPutAcl},
    {"PutBucketAcl", kPutAcl},
    {"CreateBucket", kCreateBucket},
    {"ListObjects", kList},
    {"ListObjectsV2", kList},
    {"ListObjectVersions", kList},
    {"ListMultipartUploads", kList},
    {"PutObjectTagging", kPutTags},
    {"PutObjectRetention", kPutRetention},
    {"PutObjectLegalHold", kPutLegalHold},
    {"DeleteObject", kDeleteObject},
    {"RenameObject", kRename},
});

unsigned set_of(const Operation* operation) {
  if (operation == nullptr) return 0;
  const auto* const row =
      std::ranges::find(kOperationSets, operation->name, &std::pair<std::string_view, unsigned>::first);
  return row == kOperationSets.end() ? 0 : row->second;
}

constexpr std::string_view kExistingTag = "s3:existingobjecttag/";
constexpr std::string_view kRequestTag = "s3:requestobjecttag/";
constexpr std::string_view kRequestTagKeys = "s3:requestobjecttagkeys";
constexpr std::string_view kLockMode = "s3:object-lock-mode";
constexpr std::string_view kRetainUntil = "s3:object-lock-retain-until-date";
constexpr std::string_view kRemainingDays = "s3:object-lock-remaining-retention-days";
constexpr std::string_view kLegalHold = "s3:object-lock-legal-hold";
constexpr std::string_view kEncryption = "s3:x-amz-server-side-encryption";
constexpr std::string_view kKmsKeyCondition = "s3:x-amz-server-side-encryption-aws-kms-key-id";
constexpr std::string_view kCustomerAlgorithm = "s3:x-amz-server-side-encryption-customer-algorithm";
constexpr std::string_view kStorageClass = "s3:x-amz-storage-class";

enum class From : std::uint8_t { header, parameter, copy_source, tagging_header, retention_headers, nothing };

struct KeyRow {
  std::string_view key;  ///< A prefix if it ends with '/'.
  From from;
  unsigned in_head;              ///< The operations whose head has the key.
  unsigned late;                 ///< The operations whose document or upload has it.
  std::string_view header = {};  ///< If it is not the key without "s3:".
};
constexpr auto kKeyRows = std::to_array<KeyRow>({
    {"s3:prefix", From::parameter, kList, 0},
    {"s3:delimiter", From::parameter, kList, 0},
    {"s3:max-keys", From::parameter, kList, 0},
    {"s3:x-amz-acl", From::header, kSetsAcl, kContinues},
    {"s3:x-amz-grant-full-control", From::header, kSetsAcl, 0},
    {"s3:x-amz-grant-read", From::header, kSetsAcl, 0},
    {"s3:x-amz-grant-read-acp", From::header, kSetsAcl, 0},
    {"s3:x-amz-grant-write", From::header, kSetsAcl, 0},
    {"s3:x-amz-grant-write-acp", From::header, kSetsAcl, 0},
    {"s3:x-amz-object-ownership", From::header, kCreateBucket, 0},
    {"s3:x-amz-copy-source", From::copy_source, kCopy | kPartCopy, 0},
    {"s3:x-amz-metadata-directive", From::header, kCopy, 0},
    {"s3:x-amz-website-redirect-location", From::header, kCreates, 0},
    {"s3:if-match", From::header, kPutObject | kCopy | kComplete | kDeleteObject | kRename, 0},
    {"s3:if-none-match", From::header, kPutObject | kCopy | kComplete | kRename, 0},
    {kStorageClass, From::header, kCreates, kContinues},
    {kEncryption, From::header, kCreates, kContinues},
    {kKmsKeyCondition, From::header, kCreates, kContinues},
    {kCustomerAlgorithm, From::header, kCreates | kRead, kContinues},
    {kRequestTag, From::tagging_header, kCreates, kContinues | kPutTags},
    {kRequestTagKeys, From::tagging_header, kCreates, kContinues | kPutTags},
    {kLockMode, From::retention_headers, kCreates, kContinues | kPutRetention},
    {kRetainUntil, From::retention_headers, kCreates, kContinues | kPutRetention},
    {kRemainingDays, From::retention_headers, kCreates, kContinues | kPutRetention},
    {kLegalHold, From::header, kCreates, kContinues | kPutLegalHold, kLegalHoldHeader},
    {"s3:locationconstraint", From::nothing, 0, kCreateBucket},
    {"aws:requesttag/", From::nothing, 0, kCreateBucket},
    {"aws:tagkeys", From::nothing, 0, kCreateBucket},
});

/// The keys with one value that `global_value` and `signature_value` know.
constexpr auto kOtherKeys = std::to_array<std::string_view>(
    {"aws:currenttime", "aws:epochtime", "aws:referer", "aws:requestedregion", "aws:resourceaccount",
     "aws:securetransport", "aws:sourceip", "aws:useragent", "s3:authtype", "s3:objectcreationoperation",
     "s3:resourceaccount", "s3:signatureage", "s3:signatureversion", "s3:tlsversion", "s3:versionid",
     "s3:x-amz-content-sha256"});

const KeyRow* row_of(std::string_view key) {
  const auto* const row = std::ranges::find_if(kKeyRows, [key](const KeyRow& each) {
    return each.key.ends_with('/') ? key.starts_with(each.key) : key == each.key;
  });
  return row == kKeyRows.end() ? nullptr : row;
}

bool append_values(const TextPairs& pairs, std::string_view key, std::vector<std::string>& values, bool any_case) {
  const std::size_t before = values.size();
  for (const auto& [name, value] : pairs) {
    if (any_case ? equal_ignoring_case(name, key) : name == key) values.push_back(value);
  }
  return values.size() > before;
}

Value unless_empty(std::string_view text) { return text.empty() ? Value() : Value(text); }
Value of_bool(bool value) { return value ? "true" : "false"; }

/// A copy ignores x-amz-tagging unless it replaces the tags. The handler rejects a malformed header.
TextPairs tagging_header_keys(const Request& request, unsigned operation) {
  TextPairs keys;
  if (operation == kCopy && request.header("x-amz-tagging-directive") != "REPLACE") return keys;
  if (const auto tags = parse_tagging_header(request.header("x-amz-tagging"))) add_tag_keys(keys, *tags);
  return keys;
}

TextPairs retention_header_keys(const Request& request) {
  TextPairs keys;
  const auto mode = parse_retention_mode(request.header(kLockModeHeader));
  const auto until_ms = parse_rfc3339(request.header(kRetainUntilHeader));
  if (mode && until_ms) add_retention_keys(keys, {.mode = *mode, .until_ms = *until_ms}, request.received_ms);
  return keys;
}

/// Decoded and without a leading slash, so that another spelling cannot avoid a Deny.
Value copy_source_value(const Request& request) {
  const auto source = copy_source_of(request);
  return source ? Value(source->bucket + '/' + source->key) : Value();
}

void append_head_values(const Request& request, const KeyRow& row, std::string_view key,
                        std::vector<std::string>& values, bool any_case) {
  const std::string_view name = row.header.empty() ? row.key.substr(row.key.find(':') + 1) : row.header;
  Value value;
  if (row.from == From::header) {
    value = unless_empty(request.header(name));
    // AWS accepts only "*", so its policies take the key to mean that no object is replaced.
    if (row.key == "s3:if-none-match" && value != "*") value.reset();
  } else if (row.from == From::parameter) {
    if (const std::string* const given = request.query.find(name)) value = *given;
  } else if (row.from == From::copy_source) {
    value = copy_source_value(request);
  } else if (row.from == From::tagging_header) {
    append_values(tagging_header_keys(request, set_of(request.operation)), key, values, any_case);
  } else if (row.from == From::retention_headers) {
    append_values(retention_header_keys(request), key, values, any_case);
  }
  if (value) values.push_back(*std::move(value));
}

}  // namespace

bool continues_upload(const Operation& operation) { return (set_of(&operation) & kContinues) != 0; }
bool creates_object(const Operation& operation) { return (set_of(&operation) & kCreates) != 0; }

void add_tag_keys(TextPairs& keys, const metadata::NameValues& tags) {
  for (const auto& [name, value] : tags) {
    keys.emplace_back(std::string(kRequestTag) + name, value);
    keys.emplace_back(kRequestTagKeys, name);
  }
}

void add_retention_keys(TextPairs& keys, const metadata::Retention& retention, UnixMs now) {
  constexpr UnixMs kDayMs = 86'400'000;
  if (retention.mode == metadata::RetentionMode::none) return;
  keys.emplace_back(kLockMode, name_of(retention.mode));
  keys.emplace_back(kRetainUntil, rfc3339(retention.until_ms));
  keys.emplace_back(kRemainingDays, std::to_string((retention.until_ms - now + kDayMs - 1) / kDayMs));
}

TextPairs upload_keys(const metadata::Attributes& attributes, UnixMs now) {
  using metadata::EncryptionMode;
  TextPairs keys;
  add_tag_keys(keys, attributes.tags);
  add_retention_keys(keys, attributes.retention, now);
  if (attributes.legal_hold != metadata::LegalHold::unset)
    keys.emplace_back(kLegalHold, name_of(attributes.legal_hold));
  keys.emplace_back(kStorageClass, attributes.storage_class.empty() ? "STANDARD" : attributes.storage_class);
  const metadata::Encryption& encryption = attributes.encryption;
  if (encryption.mode == EncryptionMode::sse_s3) keys.emplace_back(kEncryption, "AES256");
  if (encryption.mode == EncryptionMode::sse_kms) keys.emplace_back(kEncryption, "aws:kms");
  if (encryption.mode == EncryptionMode::sse_c) keys.emplace_back(kCustomerAlgorithm, "AES256");
  if (!encryption.kms_key.empty()) keys.emplace_back(kKmsKeyCondition, encryption.kms_key);
  return keys;
}

Value ConditionKeys::global_value(std::string_view key) const {
  const Fields& head = arrival_.head != nullptr ? *arrival_.head : *request_.headers;
  if (key == "aws:sourceip") return unless_empty(request_.source_address);
  if (key == "aws:securetransport") return of_bool(arrival_.secure);
  if (key == "aws:currenttime") return rfc3339(request_.received_ms);
  if (key == "aws:epochtime") return std::to_string(request_.received_ms / 1000);
  if (key == "aws:referer") return unless_empty(header(head, "Referer"));
  if (key == "aws:useragent") return unless_empty(header(head, "User-Agent"));
  if (key == "aws:requestedregion") return Value(request_.region);
  if (key == "aws:resourceaccount" || key == "s3:resourceaccount") return unless_empty(resource_account_);
  if (key == "aws:viaawsservice") return of_bool(false);
  if (key == identity::kOperationKey && request_.operation != nullptr) return Value(request_.operation->name);
  if (key == "s3:tlsversion") return unless_empty(arrival_.tls_version);
  if (key == "s3:versionid") return need_.version ? Value(metadata::to_string(*need_.version)) : Value();
  if (key == "s3:objectcreationoperation") {
    const unsigned operation = set_of(request_.operation);
    if ((operation & (kCreates | kContinues | kRename)) == 0) return {};
    return of_bool((operation & (kCreateUpload | kPart | kPartCopy)) == 0);
  }
  return signature_value(key);
}

Value ConditionKeys::signature_value(std::string_view key) const {
  using Signed = Arrival::Signed;
  if (arrival_.signature == Signed::no) return {};
  if (key == "s3:signatureversion") return arrival_.is_version_2 ? "AWS" : "AWS4-HMAC-SHA256";
  if (key == "s3:authtype") {
    if (arrival_.signature == Signed::in_form) return "POST";
    return arrival_.signature == Signed::in_header ? "REST-HEADER" : "REST-QUERY-STRING";
  }
  if (key == "s3:signatureage" && arrival_.signed_ms != 0) {
    return std::to_string(std::max<UnixMs>(request_.received_ms - arrival_.signed_ms, 0));
  }
  if (key == "s3:x-amz-content-sha256" && !arrival_.is_version_2 && arrival_.signature != Signed::in_form) {
    const bool in_header = arrival_.signature == Signed::in_header;
    return unless_empty(in_header ? request_.header("x-amz-content-sha256") : "UNSIGNED-PAYLOAD");
  }
  return {};
}

void ConditionKeys::find(std::string_view key, std::vector<std::string>& values) const { find_in(key, values, false); }

void ConditionKeys::find_any_case(std::string_view key, std::vector<std::string>& values) const {
  find_in(key, values, true);
}

void ConditionKeys::find_in(std::string_view key, std::vector<std::string>& values, bool any_case) const {
  const Resource& resource = need_.resource;
  if (resource.context != nullptr && append_values(*resource.context, key, values, any_case)) return;
  if (key.starts_with(kExistingTag)) {
    read_object_ = true;
    if (resource.object == nullptr) return;
    append_values(resource.object->attributes.tags, key.substr(kExistingTag.size()), values, any_case);
  } else if (Value value = global_value(key)) {
    values.push_back(*std::move(value));
  } else if (const KeyRow* const row = row_of(key)) {
    const unsigned operation = set_of(request_.operation);
    if ((row->in_head & operation) != 0) append_head_values(request_, *row, key, values, any_case);
    if ((row->late & operation) == 0) return;
    if (late_ != nullptr) {
      append_values(*late_, key, values, any_case);
    } else {
      missed_late_key_ = true;
    }
  }
}

metadata::NameValues ConditionKeys::all() const {
  std::vector<std::string> names(kOtherKeys.begin(), kOtherKeys.end());
  for (const KeyRow& row : kKeyRows) names.emplace_back(row.key);
  const TextPairs tags = tagging_header_keys(request_, set_of(request_.operation));
  for (const TextPairs* pairs : {need_.resource.context, late_, &tags}) {
    if (pairs == nullptr) continue;
    for (const auto& pair : *pairs) names.push_back(pair.first);
  }
  if (need_.resource.object != nullptr) {
    for (const auto& tag : need_.resource.object->attributes.tags)
      names.push_back(std::string(kExistingTag) + tag.first);
  }
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  metadata::NameValues found;
  for (const std::string& name : names) {
    std::vector<std::string> values;
    find(name, values);
    for (std::string& value : values) found.emplace_back(name, std::move(value));
  }
  return found;
}

}  // namespace firn::gateway
