#include "s3/encryption/bucket_default.h"

#include <utility>
#include <vector>

#include "firn/base/try.h"
#include "firn/metadata/encryption.h"
#include "firn/metadata/entry_value.h"
#include "firn/objects/key_source.h"
#include "firn/objects/store.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_elements.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

using metadata::Encryption;
using metadata::EncryptionMode;

constexpr std::string_view kRoot = "ServerSideEncryptionConfiguration";
constexpr std::string_view kDefault = "ApplyServerSideEncryptionByDefault";

Result<> read_default(const XmlElement& element, Encryption& encryption) {
  for (const XmlElement& child : element.children()) {
    if (child.name() != "SSEAlgorithm" && child.name() != "KMSMasterKeyID") return Errc::malformed_xml;
  }
  const std::string_view algorithm = element.child_text("SSEAlgorithm");
  if (algorithm == "aws:kms:dsse") {
    return client_error(Errc::not_implemented, "Dual-layer encryption is not implemented.");
  }
  if (encryption.is_on() || (algorithm != "AES256" && algorithm != "aws:kms")) return Errc::malformed_xml;
  encryption.mode = algorithm == "AES256" ? EncryptionMode::sse_s3 : EncryptionMode::sse_kms;
  encryption.kms_key = element.child_text("KMSMasterKeyID");
  if (encryption.mode == EncryptionMode::sse_s3 && !encryption.kms_key.empty()) {
    return invalid_argument("a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms", kDefault,
                            "");
  }
  if (!is_kms_key_name(encryption.kms_key)) return invalid_argument("The KMS key id is not valid.", kDefault, "");
  return Unit{};
}

Result<> expect_nothing_blocked(const XmlElement& element) {
  for (const XmlElement& type : element.children()) {
    if (type.text() == "NONE") continue;
    return client_error(Errc::not_implemented,
                        "BlockedEncryptionTypes is not implemented. Deny SSE-C with a bucket policy.");
  }
  return Unit{};
}

}  // namespace

Result<std::string> parse_bucket_encryption(std::string_view document) {
  TRY_LET(const XmlDocument xml, XmlDocument::parse(document));
  const std::vector<XmlElement> rules = xml.root().children();
  if (xml.root().name() != kRoot || rules.size() != 1 || rules.front().name() != "Rule") return Errc::malformed_xml;
  Encryption encryption;
  for (const XmlElement& child : rules.front().children()) {
    if (child.name() == kDefault) {
      TRY(read_default(child, encryption));
    } else if (child.name() == "BlockedEncryptionTypes") {
      TRY(expect_nothing_blocked(child));
    } else if (child.name() == "BucketKeyEnabled" && (child.text() == "true" || child.text() == "false")) {
      encryption.bucket_key_enabled = child.text() == "true";
    } else {
      return Errc::malformed_xml;
    }
  }
  if (!encryption.is_on()) return Errc::malformed_xml;
  return metadata::encode_value(encryption);
}

Result<std::string> render_bucket_encryption(std::string_view value) {
  TRY_LET(const Encryption encryption, metadata::decode_value<Encryption>(value));
  XmlWriter xml(kRoot);
  xml.open("Rule");
  xml.open(kDefault);
  xml.plain("SSEAlgorithm", encryption.mode == EncryptionMode::sse_kms ? "aws:kms" : "AES256");
  xml.optional("KMSMasterKeyID", encryption.kms_key);
  xml.close(kDefault);
  xml.boolean("BucketKeyEnabled", encryption.bucket_key_enabled);
  xml.close("Rule");
  return std::move(xml).finish();
}

Task<> check_bucket_encryption(objects::Store& store, BucketId bucket, std::string_view value) {
  CO_TRY_LET(const Encryption encryption, metadata::decode_value<Encryption>(value));
  objects::KeySource* const keys = store.key_source();
  if (keys == nullptr) co_return Errc::kms_not_configured;
  CO_TRY(co_await keys->current(bucket, encryption.kms_key));
  co_return Unit{};
}

}  // namespace firn::gateway
