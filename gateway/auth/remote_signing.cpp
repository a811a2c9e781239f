#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/join.hpp>
#include <locale>
#include <set>

#include "auth/hoisted_headers.h"
#include "auth/signature_v4.h"
#include "firn/base/ascii.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/gateway/client_auth.h"
#include "firn/identity/directory.h"
#include "firn/objects/names.h"
#include "http/header_lines.h"
#include "http/limits.h"
#include "http/target.h"
#include "s3/control_tags.h"
#include "s3/copy_source.h"
#include "s3/header_value.h"
#include "s3/operation.h"

namespace firn::gateway {
namespace {

constexpr std::size_t kRegionBytesMax = 63;
/// The signer sets these itself.
constexpr auto kReplacedHeaders =
    std::to_array<std::string_view>({"authorization", "host", "x-amz-date", "x-amz-security-token"});

Error invalid_signing_request(const char* message) { return client_error(Errc::invalid_argument, message); }

bool is_name(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
           c == '.';
  });
}

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return (c < 0x20 && c != '\t') || c == 0x7F; });
}

/// Only headers that affect what S3 does are signed. Clients change others, such as Range, and reuse the signature.
bool is_signed_header(std::string_view name) {
  return name == "host" || name == "content-md5" || name == "content-type" || name.starts_with("x-amz-");
}

struct Url {
  std::string_view host;
  Target target;
};

Result<Url> parse_url(std::string_view uri) {
  const bool https = uri.starts_with("https://");
  if ((!https && !uri.starts_with("http://")) || uri.size() > limits::kHeadBytesMax || has_control_character(uri)) {
    return invalid_signing_request("The URI to sign must be an absolute http or https URL.");
  }
  uri.remove_prefix(uri.find("//") + 2);
  std::string_view host = uri.substr(0, uri.find_first_of("/?#"));
  std::string_view rest = uri.substr(host.size());
  // Clients leave the default port out of the Host header.
  if (host.ends_with(https ? ":443" : ":80")) host = host.substr(0, host.rfind(':'));
  if (host.empty() || host.find_first_of("@ \t") != std::string_view::npos ||
      rest.find('#') != std::string_view::npos) {
    return invalid_signing_request("The URI to sign must have a host, and no user or fragment.");
  }
  const std::string_view path = rest.substr(0, rest.find('?'));
  rest.remove_prefix(std::min(path.size() + 1, rest.size()));
  return Url{host, {.raw_path = path.empty() ? "/" : path, .raw_query = rest}};
}

Result<Fields> headers_to_send(const TextPairs& given, std::string_view host, std::string_view date) {
  Fields fields;
  std::size_t bytes = 0;
  for (const auto& [name, value] : given) {
    bytes += name.size() + value.size();
    if (bytes > limits::kHeadBytesMax || given.size() > limits::kHeaderFieldsMax || !is_name(name) ||
        has_control_character(value)) {
      return invalid_signing_request("The headers to sign are malformed or too large.");
    }
    const std::string lower = boost::to_lower_copy(name, std::locale::classic());
    if (std::ranges::find(kReplacedHeaders, lower) == kReplacedHeaders.end()) fields.insert(name, value);
  }
  fields.set("Host", host);
  fields.set("x-amz-date", date);
  if (header(fields, "x-amz-content-sha256").empty()) fields.set("x-amz-content-sha256", "UNSIGNED-PAYLOAD");
  return fields;
}

Result<> describe_source(const Request& request, RemoteSignature& effect) {
  if (effect.operation == "RenameObject") {
    auto key = parse_rename_source(request.header("x-amz-rename-source"), request.bucket);
    if (!key) return std::move(key).error();
    effect.source_bucket = request.bucket;
    effect.source_key = *std::move(key);
  } else if (request.has_header("x-amz-copy-source")) {
    auto source = parse_copy_source(request.header("x-amz-copy-source"));
    if (!source) return std::move(source).error();
    effect.source_bucket = std::move(source->bucket);
    effect.source_key = std::move(source->key);
  }
  return Unit{};
}

/// Parses and routes the request with the functions that the session uses, so the two cannot disagree.
Result<RemoteSignature> describe(const ServiceRequest& caller, const Url& url, const RequestToSign& sent) {
  Request request{.method = boost::beast::http::string_to_verb(sent.method), .query = sent.query};
  const std::string_view host_bucket = bucket_of_host(url.host, *caller.domains);
  if (auto path = decode_path(sent.raw_path, host_bucket, request.bucket, request.key); !path) return path.error();
  // The paths of admin routes and of all mounts but S3 Control begin with invalid bucket names.
  if (request.method == Verb::unknown || !objects::check_bucket_name(request.bucket)) {
    return invalid_signing_request("Only S3 requests to a bucket can be signed.");
  }
  auto hoisted = with_hoisted_headers(sent.query, sent.headers);
  if (!hoisted) return std::move(hoisted).error();
  const Fields& with_query = *hoisted ? **hoisted : sent.headers;
  const std::optional<Fields> combined = with_combined_lines(with_query);
  request.headers = combined ? &*combined : &with_query;
  if (is_s3_control_request(request)) return invalid_signing_request("S3 Control requests cannot be signed.");
  const Operation& operation = route(request.method, scope_of(request), request.query, *request.headers);

  RemoteSignature effect{
      .operation = operation.name, .action = operation.action, .bucket = request.bucket, .key = request.key};
  for (const auto& given : sent.query.parameters()) effect.parameters.emplace_back(given.name, given.value);
  if (auto source = describe_source(request, effect); !source) return source.error();
  return effect;
}

Result<std::string> authorization_for(const RequestToSign& sent, const sigv4::Signer& signer) {
  std::set<std::string> names;
  for (const auto& field : sent.headers) {
    std::string name = boost::to_lower_copy(std::string(field.name_string()), std::locale::classic());
    if (is_signed_header(name)) names.insert(std::move(name));
  }
  const std::string signed_headers = boost::algorithm::join(names, ";");
  std::string canonical;
  if (!append_canonical_request(canonical, sent, signed_headers, trimmed(header(sent.headers, "x-amz-content-sha256")),
                                PathSpelling::reencoded)) {
    return invalid_signing_request("The request to sign is too large.");
  }
  const auto time = SigningTime::from_amz_date(header(sent.headers, "x-amz-date"));
  if (!time) return error(Errc::internal, "the clock is out of range");
  return sigv4::authorization_header(signer, time->text(), signed_headers, canonical);
}

Result<identity::TemporaryCredentials> signing_keys(const ServiceRequest& caller, const RemoteSignRequest& request) {
  if (request.credentials != nullptr) return *request.credentials;
  TRY_LET(const CallerCredential own, caller.credentials->of_caller(caller.identity));
  return identity::TemporaryCredentials{own.credential->access_key, own.credential->secret_key, own.token};
}

}  // namespace

Result<RemoteSignature> sign_for_caller(const ServiceRequest& caller, const RemoteSignRequest& request) {
  TRY_LET(const identity::TemporaryCredentials keys, signing_keys(caller, request));
  if (!is_name(request.region) || request.region.size() > kRegionBytesMax)
    return invalid_signing_request("The region is not valid.");
  const auto url = parse_url(request.uri);
  if (!url) return url.error();
  const auto query = parse_query(url->target.raw_query);
  if (!query) return query.error();
  auto fields = headers_to_send(request.headers, url->host, amz_date(caller.received_ms));
  if (!fields) return fields.error();
  if (!keys.token.empty()) fields->set("x-amz-security-token", keys.token);
  const RequestToSign sent{.method = request.method,
                           .raw_path = url->target.raw_path,
                           .raw_query = url->target.raw_query,
                           .query = *query,
                           .headers = *fields};
  auto result = describe(caller, *url, sent);
  if (!result) return result;
  auto authorization = authorization_for(sent, {keys.access_key, keys.secret_key, request.region});
  if (!authorization) return std::move(authorization).error();
  for (const auto& field : *fields) result->headers.emplace_back(field.name_string(), field.value());
  result->headers.emplace_back("Authorization", *std::move(authorization));
  return result;
}

}  // namespace firn::gateway
