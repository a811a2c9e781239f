#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/algorithm/string/predicate.hpp>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/gateway/client_auth.h"
#include "rest/handlers.h"

namespace firn::iceberg::rest {
namespace {

Result<gateway::RemoteSignRequest> read_request(const json::object& body) {
  if (optional_text(body, "provider").value_or("s3") != "s3") return invalid("Only S3 requests can be signed");
  gateway::RemoteSignRequest request{std::string(text(body, "method")), std::string(text(body, "uri")),
                                     std::string(text(body, "region"))};
  const auto payload = optional_text(body, "body");
  for (const auto& header : child(body, "headers")) {
    const std::string_view name = header.key();
    TRY(check_shape(child(body, "headers"), "headers", {{name, Shape::string_list}}));
    if (payload && boost::algorithm::iequals(name, "x-amz-content-sha256")) continue;
    for (const json::value& value : header.value().as_array()) request.headers.emplace_back(name, value.as_string());
  }
  // The signature must cover the submitted body.
  if (payload) request.headers.emplace_back("x-amz-content-sha256", to_hex(sha256(as_bytes(*payload))));
  return request;
}

/// The signature uses the caller's own key, so S3 checks the caller's rights and the table lends none. The table's
/// location is no usable limit: engines also write outside it, before the table exists and after it is dropped.
bool stays_within(const gateway::RemoteSignature& signature, const std::string& warehouse) {
  if (signature.bucket != warehouse) return false;
  if (!signature.source_bucket.empty() && signature.source_bucket != warehouse) return false;
  return !signature.key.empty() || signature.operation == "DeleteObjects" || signature.operation == "ListObjects" ||
         signature.operation == "ListObjectsV2";
}

}  // namespace

Task<Response> sign_request(Call& call) {
  CO_TRY_LET(const gateway::RemoteSignRequest request, read_request(call.body));
  CO_TRY_LET(const gateway::RemoteSignature signature, gateway::sign_for_caller(call.request, request));
  if (!stays_within(signature, call.caller.warehouse.name)) {
    co_return client_error(Errc::access_denied,
                           fmt::format("The {} request is not limited to the objects of the warehouse {}",
                                       signature.operation, call.caller.warehouse.name));
  }
  json::object headers;
  for (const auto& [name, value] : signature.headers) {
    headers.emplace(name, json::array()).first->value().as_array().emplace_back(value);
  }
  json::object body;
  body["uri"] = request.uri;
  body["headers"] = std::move(headers);
  co_return json_response(body);
}

json::object signing_config(const Call& call) {
  const std::string* wanted = call.request.header("x-iceberg-access-delegation");
  if (call.kind != metadata::TableKind::table || !wanted || wanted->find("remote-signing") == std::string::npos)
    return {};
  const std::string levels = fmt::to_string(fmt::join(call.name.levels, "\x1f"));
  const std::string endpoint = fmt::format("v1/{}/namespaces/{}/tables/{}/sign", call.caller.warehouse.name,
                                           encode_name(levels), encode_name(call.name.name));
  return {{"s3.remote-signing-enabled", "true"},
          {"signer.endpoint", endpoint},
          {"s3.signer.endpoint", endpoint},  // PyIceberg, and Java before 1.11.
          {"s3.signer", "S3V4RestSigner"},
          {"py-io-impl", "pyiceberg.io.fsspec.FsspecFileIO"}};  // PyIceberg's default FileIO cannot sign remotely.
}

}  // namespace firn::iceberg::rest
