#include "http/mounted_call.h"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <locale>
#include <memory>
#include <utility>

#include "auth/bearer_token.h"
#include "auth/uri_encoding.h"
#include "firn/base/digest.h"
#include "firn/objects/body.h"
#include "s3/request_body.h"
#include "s3/s3_errors.h"

namespace firn::gateway {
namespace {

/// The session has already rejected paths with invalid escapes.
std::string decoded(std::string_view raw, PlusSign plus) {
  std::string text;
  return append_percent_decoded(text, raw, plus) ? text : std::string(raw);
}

std::vector<std::string> segments_of(std::string_view raw_path) {
  std::vector<std::string> segments;
  while (!raw_path.empty()) {
    raw_path.remove_prefix(1);
    const std::string_view segment = raw_path.substr(0, raw_path.find('/'));
    segments.push_back(decoded(segment, PlusSign::space));
    raw_path.remove_prefix(segment.size());
  }
  return segments;
}

ServiceRequest service_request(const MountedCall::Parts& parts, std::string peer) {
  const Request& sent = parts.request;
  const std::string_view raw_path = sent.raw_path.substr(parts.mount.prefix.size());
  ServiceRequest request{.method = std::string(parts.signed_parts.method),
                         .raw_path = std::string(raw_path),
                         .path = decoded(raw_path, PlusSign::plus),
                         .segments = segments_of(raw_path),
                         .peer = std::move(peer),
                         .request_id = sent.request_id,
                         .tls = sent.tls,
                         .received_ms = sent.received_ms,
                         .credentials = &parts.context.credentials,
                         .domains = &parts.context.options.domains};
  for (const auto& parameter : sent.query.parameters()) {
    request.parameters.emplace_back(parameter.name, parameter.value);
  }
  for (const auto& field : *sent.headers) {
    request.headers.emplace_back(boost::to_lower_copy(std::string(field.name_string()), std::locale::classic()),
                                 std::string(field.value()));
  }
  return request;
}

class ServiceStream final : public ReplyBody {
 public:
  explicit ServiceStream(std::shared_ptr<objects::ObjectReader> reader) : reader_(std::move(reader)) {}
  std::uint64_t length_bytes() const override { return reader_->length_bytes(); }
  Task<ByteView> next() override { return reader_->next(); }

 private:
  std::shared_ptr<objects::ObjectReader> reader_;
};

Reply to_reply(ServiceResponse response) {
  Reply reply{.status = response.status, .headers = std::move(response.headers), .content = std::move(response.body)};
  if (response.stream) reply.stream = std::make_unique<ServiceStream>(std::move(response.stream));
  return reply;
}

}  // namespace

Reply mount_error_reply(const Mount& mount, const Error& failure, bool unauthenticated) {
  const S3ErrorRow& row = s3_error(failure.code);
  return to_reply(mount.error_format({.code = failure.code,
                                      .status = row.status,
                                      .message = failure.message.empty() ? row.message : failure.message,
                                      .unauthenticated = unauthenticated}));
}

bool is_credential_failure(Errc code) {
  const unsigned status = s3_error(code).status;
  return status == 401 || status == 403 || code == Errc::invalid_token || code == Errc::authorization_header_malformed;
}

Result<Authenticated> authenticate_by_header(const ServerContext& context, const RequestToSign& request, UnixMs now) {
  auto authenticated = context.authenticator.authenticate(request, now);
  if (authenticated && authenticated->mechanism != Mechanism::header) return Errc::access_denied;
  return authenticated;
}

MountedCall::MountedCall(Parts parts, std::string peer)
    : parts_(parts), request_(service_request(parts, std::move(peer))), route_(parts.mount.service->route(request_)) {}

Task<> MountedCall::authenticate() {
  if (route_ && route_->is_public) co_return Unit{};
  CredentialPtr credential;
  if (parts_.mount.authentication == Authentication::s3_header) {
    CO_TRY_LET(credential, check_s3_header());
  } else {
    CO_TRY_LET(credential, co_await check_bearer_or_sigv4());
  }
  request_.identity = credential->identity;
  parts_.request.identity = credential->identity;
  co_return Unit{};
}

Result<CredentialPtr> MountedCall::check_s3_header() {
  auto authenticated = authenticate_by_header(parts_.context, parts_.signed_parts, request_.received_ms);
  if (!authenticated) return std::move(authenticated).error();
  if (auto begun = parts_.body.begin_payload(*authenticated, *parts_.request.headers); !begun) return begun.error();
  return authenticated->credential;
}

Task<CredentialPtr> MountedCall::check_bearer_or_sigv4() {
  const CredentialSource& credentials = parts_.context.credentials;
  const UnixMs now = request_.received_ms;
  if (const auto token = credentials_of_scheme(parts_.request.header("Authorization"), "Bearer")) {
    co_return verify_bearer_token(credentials, *token, now);
  }
  CO_TRY_LET(const auto signature, CatalogSignature::read(parts_.signed_parts, credentials, now));
  if (signature.stated_sha256().empty()) {
    // The signature cannot be checked before the body is read.
    CO_TRY(co_await read_body(parts_.context.unverified_documents));
    co_return signature.verify(sha256(as_bytes(request_.body)));
  }
  CO_TRY_LET(CredentialPtr credential, signature.verify(signature.stated_sha256()));
  const Authenticated hashed{.payload = PayloadForm::sha256, .payload_sha256 = signature.stated_sha256()};
  CO_TRY(parts_.body.begin_payload(hashed, *parts_.request.headers));
  co_return credential;
}

Task<> MountedCall::read_body(DocumentMemory& memory) {
  // A body for an unknown route is needed only to check its signature.
  constexpr std::size_t kUnroutedBytesMax = 64 * 1024;
  const std::size_t bytes_max = route_ ? std::min(route_->body_bytes_max, kServiceBodyBytesMax) : kUnroutedBytesMax;
  CO_TRY_LET(Document document, co_await read_whole_body(parts_.body, memory, bytes_max));
  request_.body = std::move(document.text);
  body_memory_.emplace(std::move(document.memory));
  co_return Unit{};
}

Task<Reply> MountedCall::respond() {
  if (!route_) co_return route_.error();
  const ServiceRoute& route = *route_;
  if (route.is_public) {
    if (route.body_bytes_max > 0) CO_TRY(co_await read_body(parts_.context.unverified_documents));
  } else {
    CO_TRY(request_.authorize(route.action, {.bucket = route.bucket, .name = route.name}));
    if (!body_memory_) CO_TRY(co_await read_body(parts_.context.documents));
  }
  CO_TRY_LET(ServiceResponse response, co_await parts_.mount.service->handle(request_, route));
  co_return to_reply(std::move(response));
}

}  // namespace firn::gateway
