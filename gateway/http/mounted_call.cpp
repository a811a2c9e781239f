#include "http/mounted_call.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/case_conv.hpp>
#include <locale>
#include <memory>
#include <utility>

#include "auth/bearer_token.h"
#include "auth/scrape_token.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"
#include "firn/gateway/authorized_bucket.h"
#include "firn/gateway/decision_causes.h"
#include "firn/gateway/scrape.h"
#include "firn/gateway/site_relay.h"
#include "firn/identity/sessions.h"
#include "firn/objects/body.h"
#include "load/throttle.h"
#include "s3/open_ended.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/s3_errors.h"
#include "s3/system_tables/protection.h"

namespace firn::gateway {
namespace {

/// The session has already rejected paths with invalid escapes.
std::string decoded(std::string_view raw, PlusSign plus) {
  std::string text;
  return append_percent_decoded(text, raw, plus) ? text : std::string(raw);
}

/// Iceberg's Java client sends '+' for a space. Its Rust and Go clients send it for itself.
PlusSign plus_of(std::string_view user_agent) {
  const bool is_literal = user_agent.starts_with("iceberg-rs/") || user_agent.starts_with("GoIceberg/");
  return is_literal ? PlusSign::plus : PlusSign::space;
}

std::vector<std::string> segments_of(std::string_view raw_path, PlusSign plus) {
  std::vector<std::string> segments;
  while (!raw_path.empty()) {
    raw_path.remove_prefix(1);
    const std::string_view segment = raw_path.substr(0, raw_path.find('/'));
    segments.push_back(decoded(segment, plus));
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
                         .segments = segments_of(raw_path, plus_of(sent.header("User-Agent"))),
                         .peer = std::move(peer),
                         .source_address = sent.source_address,
                         .request_id = sent.request_id,
                         .tls = sent.tls,
                         .received_ms = sent.received_ms,
                         .directory = sent.directory,
                         .credentials = &sent.access->credentials(),
                         .domains = &parts.context.options.domains};
  if (sent.relayed != nullptr) request.server_url = &sent.relayed->server_url;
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

class OpenEndedServiceStream final : public OpenEndedBody {
 public:
  OpenEndedServiceStream(std::unique_ptr<ReplyBody> source, Request& request, CredentialPtr signer,
                         std::string_view action)
      : source_(std::move(source)), request_(request), signer_(std::move(signer)), action_(action) {}

  Task<ByteView> next() override {
    CO_TRY_LET(const ByteView piece, co_await source_->next());
    const Resource store;
    CO_TRY(co_await authorize_again(request_, signer_, action_, store));
    co_return piece;
  }

 private:
  const std::unique_ptr<ReplyBody> source_;
  Request& request_;
  const CredentialPtr signer_;
  const std::string_view action_;
};

Reply to_reply(ServiceResponse response) {
  Reply reply{.status = response.status, .headers = std::move(response.headers), .content = std::move(response.body)};
  reply.reservation = std::move(response.reservation);
  if (response.stream) reply.stream = std::make_unique<ServiceStream>(std::move(response.stream));
  return reply;
}

bool is_web_token(std::string_view token, const Security& security) {
  return security.web_tokens != nullptr && security.directory != nullptr && !is_own_bearer_token(token) &&
         std::ranges::count(token, '.') == 2;
}

Result<CallerCredential> as_caller(const identity::TemporaryCredentials& issued, identity::PrincipalPtr principal) {
  Credential credential{identity::next_serial(), issued.access_key, issued.secret_key, issued.expires_ms,
                        std::move(principal)};
  return CallerCredential{std::make_shared<const Credential>(std::move(credential)), issued.token};
}

/// The query parameters of Firn's and MinIO's admin APIs that name what a request acts on.
constexpr auto kTargetParameters =
    std::to_array<std::string_view>({"accessKey", "account", "bucket", "group", "name", "policyName", "status", "table",
                                     "user", "userOrGroup", "warehouse"});

/// A denied caller's body up to this size costs little, and the handler then names the resource.
constexpr std::uint64_t kSmallBodyBytes = 16 << 10;

/// An estimate of the memory that Boost.JSON takes to parse the text.
std::size_t parsed_json_bytes(std::string_view text) {
  constexpr std::size_t kBytesPerValue = 48;
  std::size_t values = 0;
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') is_quoted = !is_quoted;
    if (!is_quoted && (c == ',' || c == '[' || c == '{')) ++values;
  }
  return text.size() + values * kBytesPerValue;
}

Result<> reserve_for_parsing(std::string_view body, DocumentMemory::Share& memory) {
  const std::size_t bytes = parsed_json_bytes(body);
  if (body.size() + bytes > DocumentMemory::kBytesMax) {
    return client_error(Errc::max_message_length_exceeded, "The request has too many JSON values.");
  }
  if (!memory.grow(bytes)) return error(Errc::slow_down, "the memory limit for request documents is reached");
  return Unit{};
}

RequestAccess& access_of(const ServiceRequest& request) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): MountedCall::respond sets it.
  return *static_cast<RequestAccess*>(request.access);
}

}  // namespace

bool was_denied_explicitly(const ServiceRequest& request) { return access_of(request).was_denied_explicitly(); }

bool depends_on_grants(const ServiceRequest& request, std::string_view action, const Resource& resource) {
  return access_of(request).depends_on_grants({action, resource});
}

Reply mount_error_reply(const Mount& mount, const Error& failure, bool unauthenticated, std::string_view request_id) {
  const S3ErrorRow& row = s3_error(failure.code);
  return to_reply(mount.error_format({.code = failure.code,
                                      .status = row.status,
                                      .message = failure.message.empty() ? row.message : failure.message,
                                      .unauthenticated = unauthenticated,
                                      .s3_code = row.code,
                                      .request_id = request_id}));
}

bool is_credential_failure(Errc code) {
  const unsigned status = s3_error(code).status;
  return status == 401 || status == 403 || code == Errc::invalid_token || code == Errc::expired_token ||
         code == Errc::invalid_identity_token || code == Errc::authorization_header_malformed;
}

Result<Authenticated> authenticate_by_header(const CredentialSource& credentials, const RequestToSign& request,
                                             UnixMs now) {
  auto authenticated = SignatureAuthenticator(credentials).authenticate(request, now);
  if (authenticated && authenticated->mechanism != Mechanism::header) return Errc::access_denied;
  return authenticated;
}

metadata::RequestClient& metadata_of(const ServiceRequest& request) { return access_of(request).buckets().client(); }

Task<metadata::Bucket> find_authorized_bucket(objects::Store& store, const ServiceRequest& request,
                                              const ServiceRoute& route) {
  const auto* const decided = access_of(request).buckets().loaded(route.bucket);
  if (decided == nullptr) co_return Errc::no_such_bucket;
  if (!decided->found) co_return decided->found.error();
  metadata::RequestClient& client = metadata_of(request);
  metadata::Bucket bucket = *decided->found;
  // The decision came before the end of the body, which a client can delay.
  if (client.expirations() != decided->expirations) {
    metadata::ReadToken token;
    CO_TRY_LET(bucket, co_await store.find_bucket(route.bucket, &token));
    client.add(token);
    if (bucket.id != decided->found->id) co_return Errc::no_such_bucket;
  }
  if (!request.body.empty() || request.header("transfer-encoding") != nullptr) {
    CO_TRY(co_await check_no_new_system_tables(store, bucket.id, decided->access, client.token()));
  }
  co_return bucket;
}

MountedCall::MountedCall(Parts parts, std::string peer)
    : parts_(parts), request_(service_request(parts, std::move(peer))), route_(parts.mount.service->route(request_)) {
  if (route_) operation_ = route_->operation;
}

Task<> MountedCall::authenticate() {
  if (const Identity& known = parts_.request.identity; !known.anonymous()) {  // By the console's cookie.
    CO_TRY_LET(const CallerCredential caller, request_.credentials->of_caller(known));
    signer_ = caller.credential;
    request_.secret_key = signer_->secret_key;
    co_return Unit{};
  }
  if (route_ && route_->is_public) co_return Unit{};
  const Authentication kind = parts_.mount.authentication;
  const std::string_view authorization = parts_.request.header("Authorization");
  if (kind == Authentication::query_api && authorization.empty()) co_return Unit{};
  RequestAccess& access = *parts_.request.access;
  const auto bearer = credentials_of_scheme(authorization, "Bearer");
  if (kind == Authentication::bearer_or_sigv4 && bearer && is_web_token(*bearer, access.security())) {
    co_return co_await sign_in_with_web_token(std::string(*bearer));
  }
  Result<CallerCredential> caller = co_await check_credentials();
  if (access.credentials().missed()) {
    CO_TRY(co_await load_credentials());
    caller = co_await check_credentials();
  }
  if (!caller) co_return caller.error();
  signer_ = caller->credential;
  if (!bearer) {
    access.arrival().signature = Arrival::Signed::in_header;
    request_.secret_key = signer_->secret_key;
  }
  assign_identity(parts_.request.identity, signer_->access_key, signer_->principal);
  access.credentials().set_caller(std::move(caller));
  co_return Unit{};
}

/// The directory's barrier is the one that the request's other reads share.
Task<> MountedCall::load_credentials() {
  RequestAccess& access = *parts_.request.access;
  if (route_ && !route_->bucket.empty()) {
    co_await access.buckets().load(route_->bucket);
  } else {
    access.credentials().note_barrier(co_await access.buckets().client().barrier());
  }
  CO_TRY(co_await access.credentials().load());
  co_return Unit{};
}

Task<CallerCredential> MountedCall::check_credentials() {
  const Authentication kind = parts_.mount.authentication;
  if (route_ && route_->action == kScrapeAction) {
    co_return verify_scrape_token(*request_.credentials, parts_.request.header("Authorization"), request_.received_ms);
  }
  if (kind == Authentication::s3_header) co_return check_s3_header();
  if (kind == Authentication::query_api) co_return co_await check_sigv4(CatalogSignature::Api::query);
  if (const auto token = credentials_of_scheme(parts_.request.header("Authorization"), "Bearer")) {
    co_return verify_bearer_token(*request_.credentials, *token, request_.received_ms);
  }
  co_return co_await check_sigv4(CatalogSignature::Api::catalog);
}

Result<CallerCredential> MountedCall::check_s3_header() {
  TRY_LET(const Authenticated known,
          authenticate_by_header(*request_.credentials, parts_.signed_parts, request_.received_ms));
  TRY(parts_.body.begin_payload(known, *parts_.request.headers));
  parts_.request.access->arrival().signed_ms = known.signed_ms;
  return CallerCredential{known.credential, std::string(known.token)};
}

Task<CallerCredential> MountedCall::check_sigv4(CatalogSignature::Api api) {
  CO_TRY_LET(const auto signature,
             CatalogSignature::read(parts_.signed_parts, *request_.credentials, request_.received_ms, api));
  parts_.request.access->arrival().signed_ms = signature.signed_ms();
  if (signature.stated_sha256().empty()) {
    // The signature cannot be checked before the body is read.
    CO_TRY(co_await read_body(parts_.context.unverified_documents));
    co_return signature.verify(sha256(as_bytes(request_.body)));
  }
  CO_TRY_LET(CallerCredential caller, signature.verify(signature.stated_sha256()));
  const Authenticated hashed{.payload = PayloadForm::sha256, .payload_sha256 = signature.stated_sha256()};
  CO_TRY(parts_.body.begin_payload(hashed, *parts_.request.headers));
  co_return caller;
}

/// The token must come from a provider of the account that owns the warehouse.
Task<> MountedCall::sign_in_with_web_token(std::string token) {
  RequestAccess& access = *parts_.request.access;
  std::string account(identity::kDefaultAccount);
  if (route_ && !route_->bucket.empty()) {
    const KnownBucket* const bucket = co_await access.buckets().load(route_->bucket);
    if (bucket->failure) co_return *bucket->failure;
    if (bucket->access != nullptr) account = bucket->access->owner_account();
  }
  CO_TRY_LET(const identity::SnapshotPtr snapshot, co_await access.credentials().load());
  CO_TRY_LET(const identity::WebIdentity web,
             co_await access.security().web_tokens->verify(snapshot, std::move(account), std::move(token)));
  CO_TRY_LET(const identity::Session session, identity::web_identity_session(*snapshot, web, request_.received_ms));
  CO_TRY_LET(identity::PrincipalPtr principal, snapshot->resolve(session));
  // The token has no key with which S3 requests could be signed remotely, so it gets temporary credentials.
  if (request_.method == "POST") {
    const auto issued = co_await access.security().directory->issue_after_barrier(session);
    access.credentials().set_caller(issued ? as_caller(*issued, principal) : Result<CallerCredential>(issued.error()));
  }
  assign_identity(parts_.request.identity, "oidc:" + web.provider.id + ':' + web.subject, std::move(principal));
  co_return Unit{};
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

Task<> MountedCall::prepare_public_route() {
  if (route_->body_bytes_max > 0) CO_TRY(co_await read_body(parts_.context.unverified_documents));
  if (parts_.mount.authentication != Authentication::bearer_or_sigv4) co_return Unit{};
  // The token endpoint cannot wait. A failure matters only if it then needs the directory: see check_response.
  [[maybe_unused]] const auto loaded = co_await parts_.request.access->credentials().load();
  co_return Unit{};
}

Result<> MountedCall::check_response(const ServiceResponse& response) {
  constexpr unsigned kFirstError = 400;
  constexpr unsigned kNotSignedIn = 401;
  const Request& sent = parts_.request;
  if (response.status < kFirstError) {
    if (route_->is_public || sent.access->has_decided()) return Unit{};
    return error(Errc::internal, "the handler ran without a decision");
  }
  if (sent.access->credentials().missed()) return error(Errc::slow_down, "the directory cannot be loaded");
  const bool is_guess = response.status == kNotSignedIn || response.error_code == "InvalidIdentityToken";
  const bool is_flood =
      is_guess && parts_.context.failed_sign_ins.is_flood(sent.source_address, parts_.context.clock.steady_now());
  if (is_flood) return Errc::too_many_attempts;
  return Unit{};
}

Task<Reply> MountedCall::respond() {
  if (!route_) co_return route_.error();
  const ServiceRoute& route = *route_;
  request_.identity = parts_.request.identity;
  request_.access = parts_.request.access;
  if (route.is_public) {
    CO_TRY(co_await prepare_public_route());
  } else {
    for (const std::string_view name : kTargetParameters) {
      if (const std::string* value = request_.parameter(name)) request_.access->note_target(name, *value);
    }
    const Resource resource{.bucket = route.bucket, .name = route.name, .any_key = route.names_prefix};
    const auto length = parse_number<std::uint64_t>(parts_.request.header("Content-Length"));
    if (!route.handler_authorizes || (route.names_prefix && (!length || *length > kSmallBodyBytes))) {
      CO_TRY(co_await request_.access->check(route.action, resource));
    } else if (!route.bucket.empty()) {
      co_await parts_.request.access->buckets().load(route.bucket);  // For ServiceRequest::authorize.
    }
    const KnownBucket* const bucket = parts_.request.access->buckets().loaded(route.bucket);
    if (Throttle::limits(bucket) &&
        (!route.handler_authorizes || request_.access->check_policies(route.action, resource))) {
      CO_TRY(co_await parts_.request.throttle->admit_bucket(bucket));
    }
    ServerContext& context = parts_.context;
    DocumentMemory& memory = request_.identity.anonymous() ? context.unverified_documents : context.documents;
    if (!body_memory_) CO_TRY(co_await read_body(memory));
    if (route.parses_json && body_memory_) CO_TRY(reserve_for_parsing(request_.body, *body_memory_));
  }
  CO_TRY_LET(ServiceResponse response, co_await parts_.mount.service->handle(request_, route));
  if (!response.operation.empty()) operation_ = response.operation;
  CO_TRY(check_response(response));
  error_code_ = response.error_code;
  Reply reply = to_reply(std::move(response));
  if (reply.stream && reply.stream->length_bytes() == kOpenEndedBytes) {
    reply.stream =
        std::make_unique<OpenEndedServiceStream>(std::move(reply.stream), parts_.request, signer_, route.action);
  }
  co_return reply;
}

}  // namespace firn::gateway
