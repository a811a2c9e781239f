#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <pugixml.hpp>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/gateway/client_auth.h"
#include "locations.h"
#include "rest/handlers.h"

namespace firn::iceberg::rest {
namespace {

/// The keys that may be signed for.
struct Scope {
  std::string prefix;
  bool before_uuid = false;  ///< `prefix` must be followed by a UUID and a slash.

  bool contains(std::string_view key) const {
    constexpr std::size_t kUuidBytes = 36;
    if (!key.starts_with(prefix)) return false;
    if (!before_uuid) return true;
    key.remove_prefix(prefix.size());
    return key.find_first_not_of("0123456789abcdef-") == kUuidBytes && key[kUuidBytes] == '/';
  }
};

/// A staged table has no row yet, and Spark purges a table after dropping it. Both use the name's default locations.
Task<Scope> scope_of(Call& call) {
  const auto row = co_await call.catalog.find(call.caller, call.kind, call.name);
  if (row && row->pointer.location) co_return Scope{*row->pointer.location};
  if (row) co_return Errc::access_denied;
  if (row.code() != Errc::no_such_table) co_return row.error();
  CO_TRY(call.authorize("s3tables:CreateTable", call.name));
  CO_TRY_LET(const std::string stem, co_await call.catalog.location_stem(call.caller, call.name));
  CO_TRY_LET(std::string prefix, key_prefix(call.caller.warehouse.name, stem));
  prefix.pop_back();
  co_return Scope{std::move(prefix), true};
}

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
  // The signature must cover a body that was checked.
  if (payload) request.headers.emplace_back("x-amz-content-sha256", to_hex(sha256(as_bytes(*payload))));
  return request;
}

/// Whether a DeleteObjects body names only keys in `scope`. Every Key element counts, wherever it stands.
bool deletes_within(std::string_view xml, const Scope& scope) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_ws_pcdata, pugi::encoding_utf8)) {
    return false;
  }
  return !document.find_node([&scope](pugi::xml_node node) {
    if (!std::string_view(node.name()).ends_with("Key")) return false;
    return node.first_child() != node.last_child() || !scope.contains(node.child_value());
  });
}

bool stays_within(const gateway::RemoteSignature& signature, const Call& call, const Scope& scope) {
  const std::string& warehouse = call.caller.warehouse.name;
  if (signature.bucket != warehouse) return false;
  if (!signature.source_bucket.empty() &&
      (signature.source_bucket != warehouse || !scope.contains(signature.source_key))) {
    return false;
  }
  if (!signature.key.empty()) return scope.contains(signature.key);
  if (signature.operation == "DeleteObjects")
    return deletes_within(optional_text(call.body, "body").value_or(""), scope);
  if (signature.operation != "ListObjects" && signature.operation != "ListObjectsV2") return false;
  bool limited = false;
  for (const auto& [name, value] : signature.parameters) {
    if (name != "prefix") continue;
    if (!scope.contains(value)) return false;
    limited = true;
  }
  return limited;
}

}  // namespace

Task<Response> sign_request(Call& call) {
  CO_TRY_LET(const gateway::RemoteSignRequest request, read_request(call.body));
  CO_TRY_LET(const Scope scope, co_await scope_of(call));
  CO_TRY_LET(const gateway::RemoteSignature signature, gateway::sign_for_caller(call.request, request));
  if (!stays_within(signature, call, scope)) {
    co_return client_error(Errc::access_denied, fmt::format("The {} request is not limited to the location of {}",
                                                            signature.operation, display_name(call.name)));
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
