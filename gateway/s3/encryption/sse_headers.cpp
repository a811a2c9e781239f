#include "s3/encryption/sse_headers.h"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <string_view>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/objects/key_source.h"
#include "firn/objects/store.h"
#include "s3/error_elements.h"

namespace firn::gateway {
namespace {

using metadata::Encryption;
using metadata::EncryptionMode;

constexpr std::string_view kMethod = "x-amz-server-side-encryption";
constexpr std::string_view kKmsKey = "x-amz-server-side-encryption-aws-kms-key-id";
constexpr std::string_view kKmsContext = "x-amz-server-side-encryption-context";
constexpr std::string_view kBucketKey = "x-amz-server-side-encryption-bucket-key-enabled";
constexpr std::size_t kCustomerKeyBytes = 32;
/// The context is stored in the version's record, which every read decodes.
constexpr std::size_t kKmsContextBytesMax = 2048;

struct CustomerHeaders {
  std::string_view algorithm, key, md5;
};
constexpr CustomerHeaders kOfObject{"x-amz-server-side-encryption-customer-algorithm",
                                    "x-amz-server-side-encryption-customer-key",
                                    "x-amz-server-side-encryption-customer-key-MD5"};
constexpr CustomerHeaders kOfSource{"x-amz-copy-source-server-side-encryption-customer-algorithm",
                                    "x-amz-copy-source-server-side-encryption-customer-key",
                                    "x-amz-copy-source-server-side-encryption-customer-key-MD5"};

/// Only the parameters of a signed query have been turned into headers. Ignoring another one would store plaintext.
Result<> reject_in_query(const Request& request) {
  for (const Query::Parameter& parameter : request.query.parameters()) {
    const std::string_view name = parameter.name;
    if (!boost::beast::iequals(name.substr(0, kMethod.size()), kMethod) || request.has_header(name)) continue;
    return invalid_argument("Encryption parameters must be sent as headers.", name, "");
  }
  return Unit{};
}

/// A policy and the handler must not see different values of one header.
Result<> reject_repeated(const Request& request) {
  for (const std::string_view name : {kMethod, kKmsKey, kOfObject.algorithm}) {
    if (request.headers->count(name) > 1) return invalid_argument("The header must not be repeated.", name, "");
  }
  return Unit{};
}

bool has_any(const Request& request, const CustomerHeaders& names) {
  return request.has_header(names.algorithm) || request.has_header(names.key) || request.has_header(names.md5);
}

/// Never repeats a header's value: it could be the key.
Error invalid_customer_request(std::string_view demand) {
  return invalid_argument(
      "Requests specifying Server Side Encryption with Customer provided keys must " + std::string(demand) + ".",
      kMethod, "");
}

Result<std::string> customer_key(const Request& request, const CustomerHeaders& names) {
  std::string key;
  if (!has_any(request, names)) return key;
  if (!request.may_send_keys) return invalid_customer_request("be made over a secure connection");
  if (request.header(names.algorithm).empty()) return invalid_customer_request("provide a valid encryption algorithm");
  if (request.header(names.key).empty()) return invalid_customer_request("provide an appropriate secret key");
  if (request.header(names.algorithm) != "AES256") return Errc::invalid_encryption_algorithm;
  if (request.header(names.md5).empty()) {
    return invalid_customer_request("provide the client calculated MD5 of the secret key");
  }
  if (!from_base64(request.header(names.key), key) || key.size() != kCustomerKeyBytes) {
    return invalid_argument("The secret key was invalid for the specified algorithm.", kMethod, "");
  }
  if (to_base64(md5(as_bytes(key))) != request.header(names.md5)) {
    return invalid_argument("The calculated MD5 hash of the key did not match the hash that was provided.", kMethod,
                            "");
  }
  return key;
}

/// A JSON object of strings, in Base64.
bool is_kms_context(std::string_view encoded) {
  std::string text;
  if (encoded.size() > kKmsContextBytesMax || !from_base64(encoded, text)) return false;
  const boost::json::value context = parse_json(text);
  return context.is_object() &&
         std::ranges::all_of(context.get_object(), [](const auto& pair) { return pair.value().is_string(); });
}

Result<Encryption> kms_encryption(const Request& request) {
  Encryption encryption{.mode = EncryptionMode::sse_kms,
                        .kms_key = std::string(request.header(kKmsKey)),
                        .kms_context = std::string(request.header(kKmsContext)),
                        .bucket_key_enabled = boost::beast::iequals(request.header(kBucketKey), "true")};
  if (!is_kms_key_name(encryption.kms_key)) return invalid_argument("The KMS key id is not valid.", kKmsKey, "");
  if (!encryption.kms_context.empty() && !is_kms_context(encryption.kms_context)) {
    return invalid_argument(
        "The encryption context must be a JSON object of strings, in at most 2,048 characters of Base64.", kKmsContext,
        "");
  }
  return encryption;
}

/// A named key as it was sent, or the ARN of the default key in MinIO's form. Empty if that key is not configured.
std::string shown_kms_key(const Request& request, const Encryption& encryption) {
  const objects::KeySource* const keys = request.store != nullptr ? request.store->key_source() : nullptr;
  if (!encryption.kms_key.empty() || keys == nullptr) return encryption.kms_key;
  const std::string name = keys->default_master_key();
  return name.empty() ? name : "arn:aws:kms:" + name;
}

Result<Encryption> managed_encryption(const Request& request) {
  const std::string_view method = request.header(kMethod);
  if (method == "aws:kms") return kms_encryption(request);
  if (method == "aws:kms:dsse") return client_error(Errc::not_implemented, "Dual-layer encryption is not implemented.");
  if (request.has_header(kMethod) && method != "AES256") {
    return invalid_argument("The encryption method specified is not supported", kMethod, method);
  }
  if (request.has_header(kKmsKey) || request.has_header(kKmsContext)) {
    return invalid_argument(
        "Server Side Encryption with AWS KMS managed key requires HTTP header x-amz-server-side-encryption : aws:kms",
        kMethod, "");
  }
  return Encryption{.mode = method.empty() ? EncryptionMode::none : EncryptionMode::sse_s3};
}

}  // namespace

bool is_kms_key_name(std::string_view name) {
  constexpr std::size_t kNameBytesMax = 256;
  return name.size() <= kNameBytesMax && std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
}

Result<> read_encryption(const Request& request, Encryption& encryption, std::string& key) {
  TRY(reject_in_query(request));
  TRY(reject_repeated(request));
  TRY_LET(encryption, managed_encryption(request));
  if (!has_any(request, kOfObject)) return Unit{};
  if (encryption.is_on()) {
    return invalid_argument(
        "Server Side Encryption with Customer provided key is incompatible with the encryption method specified",
        kMethod, request.header(kMethod));
  }
  TRY_LET(key, customer_key(request, kOfObject));
  encryption.mode = EncryptionMode::sse_c;
  return Unit{};
}

Result<std::string> customer_key_of(const Request& request) { return customer_key(request, kOfObject); }

Result<std::string> source_customer_key_of(const Request& request) { return customer_key(request, kOfSource); }

Result<> reject_encryption_of_read(const Request& request) {
  if (!request.has_header(kMethod)) return Unit{};
  return invalid_argument("x-amz-server-side-encryption header is not supported for this operation.", kMethod,
                          request.header(kMethod));
}

void add_encryption_headers(Reply& reply, const Request& request, const Encryption& encryption) {
  switch (encryption.mode) {
    case EncryptionMode::none:
      return;
    case EncryptionMode::sse_s3:
      reply.add(std::string(kMethod), "AES256");
      return;
    case EncryptionMode::sse_kms:
      reply.add(std::string(kMethod), "aws:kms");
      if (std::string key = shown_kms_key(request, encryption); !key.empty())
        reply.add(std::string(kKmsKey), std::move(key));
      if (encryption.bucket_key_enabled) reply.add(std::string(kBucketKey), "true");
      if (request.has_header(kKmsContext) && !encryption.kms_context.empty()) {
        reply.add(std::string(kKmsContext), encryption.kms_context);
      }
      return;
    case EncryptionMode::sse_c:
      if (!request.has_header(kOfObject.md5)) return;
      reply.add(std::string(kOfObject.algorithm), "AES256");
      reply.add(std::string(kOfObject.md5), std::string(request.header(kOfObject.md5)));
      return;
  }
}

}  // namespace firn::gateway
