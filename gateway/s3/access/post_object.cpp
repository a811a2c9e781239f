#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "auth/uri_encoding.h"
#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "firn/objects/store.h"
#include "firn/objects/text_body.h"
#include "s3/access/form.h"
#include "s3/access/form_policy.h"
#include "s3/access/form_reader.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/cause.h"
#include "s3/checksum_headers.h"
#include "s3/conditions.h"
#include "s3/document_memory.h"
#include "s3/encryption/sse_headers.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/lifecycle/lifecycle_cache.h"
#include "s3/lock_headers.h"
#include "s3/minio/dialect.h"
#include "s3/object_headers.h"
#include "s3/owner.h"
#include "s3/request_checks.h"
#include "s3/version_ids.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

/// A file up to this length is read into memory first, so that it is stored without padding and can be inline.
constexpr std::uint64_t kBufferedBytesMax = 256 * 1024;

/// Makes the request look like the PutObject that a form stands for, until the end of the scope.
class FormHeaders {
 public:
  FormHeaders(Request& request, Fields headers)
      : request_(request), headers_(std::move(headers)), sent_(std::exchange(request.headers, &headers_)) {
    // Policies and the owner check read these from the request itself.
    for (const std::string_view name : {"Referer", "User-Agent", "x-amz-expected-bucket-owner"}) {
      if (const auto found = sent_->find(name); found != sent_->end()) headers_.set(name, found->value());
    }
  }
  ~FormHeaders() { request_.headers = sent_; }
  FormHeaders(const FormHeaders&) = delete;
  FormHeaders& operator=(const FormHeaders&) = delete;

 private:
  Request& request_;
  Fields headers_;
  const Fields* sent_;
};

Result<std::string_view> required_field(const FormHead& form, std::string_view name) {
  if (const std::string_view value = form.value(name); !value.empty()) return value;
  return invalid_argument("Bucket POST must contain a field named '" + std::string(name) +
                              "'. If it is specified, please check the order of the fields.",
                          name, "");
}

/// The signature is empty for an anonymous form.
Result<FormSignature> signature_of(const FormHead& form) {
  FormSignature signature{.token = form.value("x-amz-security-token")};
  if (form.find("x-amz-credential") != nullptr || form.find("x-amz-signature") != nullptr) {
    TRY_LET(const std::string_view algorithm, required_field(form, "x-amz-algorithm"));
    if (algorithm != "AWS4-HMAC-SHA256")
      return invalid_argument("Unsupported algorithm.", "x-amz-algorithm", algorithm);
    TRY(required_field(form, "x-amz-date"));
    TRY_LET(signature.credential, required_field(form, "x-amz-credential"));
    TRY_LET(signature.signature, required_field(form, "x-amz-signature"));
  } else if (form.find("awsaccesskeyid") != nullptr || form.find("signature") != nullptr) {
    TRY_LET(signature.access_key, required_field(form, "awsaccesskeyid"));
    TRY_LET(signature.signature, required_field(form, "signature"));
  } else {
    return FormSignature{};
  }
  TRY_LET(signature.policy, required_field(form, "policy"));
  return signature;
}

Task<objects::PutRequest> put_request(const Request& request) {
  CO_TRY(validate_write(request));
  objects::PutRequest put{.key = request.key, .cause = cause_of(request, metadata::Cause::Kind::form)};
  CO_TRY_LET(put.attributes, request_attributes(request));
  CO_TRY(read_encryption(request, put.attributes.encryption, put.customer_key));
  ChecksumAlgorithm kept = ChecksumAlgorithm::crc64nvme;
  if (const std::string_view name = request.header("x-amz-checksum-algorithm"); !name.empty()) {
    CO_TRY_LET(kept, parse_checksum_algorithm(name));
  }
  CO_TRY_LET(put.integrity, stated_integrity(request, kept));
  CO_TRY_LET(put.bucket, bucket_id(request));
  if (has_lock(put.attributes)) CO_TRY(co_await require_object_lock(request, put.bucket));
  CO_TRY(co_await set_owner_and_acl(request, put.attributes));
  if (has_quota(request)) CO_TRY(co_await check_metadata_quota(request, bytes_of(put.attributes)));
  co_return put;
}

Task<objects::PutResult> store_file(const Request& request, objects::PutRequest put, FormReader& reader) {
  if (reader.length_bytes() > kBufferedBytesMax) {
    CO_TRY(co_await check_quota(request, reader.length_bytes()));
    co_return co_await request.store->put(std::move(put), reader);
  }
  const std::size_t room = static_cast<std::size_t>(reader.length_bytes()) + 1;
  DocumentMemory::Share memory(*request.documents);
  if (!memory.grow(room)) co_return error(Errc::slow_down, "the memory limit for request documents is reached");
  std::string file(room, '\0');
  std::size_t filled = 0;
  while (true) {
    CO_TRY_LET(const std::size_t count, co_await reader.read(std::as_writable_bytes(std::span(file)).subspan(filled)));
    if (count == 0) break;
    filled += count;
  }
  CO_TRY(co_await check_quota(request, filled));
  objects::TextBody body(std::string_view(file).substr(0, filled));
  co_return co_await request.store->put(std::move(put), body);
}

/// Empty if the form names no usable URL. S3 then ignores the field.
std::string redirect_location(const Request& request, const FormHead& form, std::string_view etag) {
  std::string_view url = form.value("success_action_redirect");
  if (url.empty()) url = form.value("redirect");
  const bool is_http = url.starts_with("http://") || url.starts_with("https://");
  if (!is_http || std::ranges::any_of(url, [](unsigned char c) { return c <= ' ' || c >= 0x7f; })) return {};
  std::string location(url.substr(0, url.find('#')));
  const std::string_view fragment = url.substr(location.size());
  location += location.find('?') == std::string::npos ? '?' : '&';
  location += "bucket=" + request.bucket + "&key=";
  append_percent_encoded(location, request.key);
  location += "&etag=";
  append_percent_encoded(location, gateway::quoted(etag));
  return location.append(fragment);
}

Reply success_reply(const Request& request, const FormHead& form, std::string_view etag) {
  if (std::string target = redirect_location(request, form, etag); !target.empty()) {
    Reply reply{.status = 303};
    reply.add("Location", std::move(target));
    return reply;
  }
  std::string location = (request.tls ? "https://" : "http://") + request.host + std::string(request.raw_path);
  if (!location.ends_with('/')) location += '/';
  append_percent_encoded(location, request.key, "/");
  const std::string_view status = form.value("success_action_status");
  Reply reply{.status = status == "200" ? 200U : 204U};
  if (status == "201") {
    XmlWriter xml("PostResponse", "");
    xml.element("Location", location);
    xml.element("Bucket", request.bucket);
    xml.element("Key", request.key);
    xml.etag(etag);
    reply = xml_reply(std::move(xml));
    reply.status = 201;
  }
  reply.add("Location", std::move(location));
  return reply;
}

}  // namespace

// PostObject. The signature, the policy and the signer's rights are checked before the file is read.
Task<Reply> post_object(Request& request) {
  CO_TRY_LET(std::string delimiter, form_delimiter(request.header("Content-Type")));
  CO_TRY(reject_conditions(request));
  const auto body_bytes = request.body->length_bytes();
  if (!body_bytes) co_return Errc::missing_content_length;
  FormReader reader(*request.body, *body_bytes, std::move(delimiter));
  CO_TRY_LET(const FormHead form, co_await reader.read_head());
  CO_TRY_LET(const std::string_view key, required_field(form, "key"));
  CO_TRY_LET(const FormSignature signature, signature_of(form));
  if (!signature.signature.empty()) CO_TRY(co_await authenticate_form(request, signature));
  LengthRange lengths;
  if (form.find("policy") != nullptr) {
    CO_TRY_LET(lengths, check_form_policy(form, request.bucket, request.received_ms));
  }
  CO_TRY(objects::check_key(key));
  CO_TRY_LET(request.key, stored_key(request, std::string(key)));
  CO_TRY_LET(Fields headers, headers_of_form(form));
  const FormHeaders as_put_object(request, std::move(headers));
  CO_TRY(co_await authorize_form(request));
  CO_TRY_LET(const objects::PutRequest put, co_await put_request(request));
  CO_TRY(reader.limit_length(lengths));
  CO_TRY_LET(const objects::PutResult stored, co_await store_file(request, put, reader));

  Reply reply = success_reply(request, form, stored.committed.etag);
  reply.add("ETag", gateway::quoted(stored.committed.etag));
  add_checksum_headers(reply, stored.checksum, 0);
  add_version_id(reply, stored.committed.version);
  add_encryption_headers(reply, request, stored.encryption);
  const ExpiringObject object{
      .size_bytes = stored.size_bytes, .modified_ms = stored.committed.modified_ms, .tags = &put.attributes.tags};
  co_await add_expiration(request, put.bucket, object, reply);
  co_return reply;
}

}  // namespace firn::gateway
