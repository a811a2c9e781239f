#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "auth/authenticator.h"
#include "auth/catalog_signature.h"
#include "firn/gateway/service.h"
#include "http/body_reader.h"
#include "http/server_context.h"
#include "s3/request.h"

namespace firn::gateway {

/// A failure in the mount's own error format, which must not be null.
Reply mount_error_reply(const Mount& mount, const Error& failure, bool unauthenticated, std::string_view request_id);

/// Whether a failure of MountedCall::authenticate is about the credentials, and not about reading the body.
bool is_credential_failure(Errc code);

/// Verifies S3's Signature V4 in the Authorization header. Other mechanisms are Errc::access_denied: Signature V2
/// leaves the query unsigned, and a presigned URL is meant to be handed to others.
Result<Authenticated> authenticate_by_header(const CredentialSource& credentials, const RequestToSign& request,
                                             UnixMs now);

/// One request to a mounted service: route, authenticate, authorise, read the body, handle.
///
/// Threads: the session's coroutine. Memory: the body, counted in the gateway's document budget.
class MountedCall {
 public:
  /// All must outlive the call.
  struct Parts {
    ServerContext& context;
    const Mount& mount;
    Request& request;  ///< Receives the identity, for the access log.
    const RequestToSign& signed_parts;
    BodyReader& body;
  };
  /// Routes the request.
  MountedCall(Parts parts, std::string peer);

  /// Empty if the service has no route for the request. The handler may replace it.
  std::string_view operation() const { return operation_; }
  /// Empty if the request names none.
  std::string_view bucket() const { return route_ ? std::string_view(route_->bucket) : std::string_view(); }
  /// Set by a service that renders its own errors.
  std::string_view error_code() const { return error_code_; }
  /// Leaves the identity anonymous on a public route.
  Task<> authenticate();
  /// After `authenticate` has succeeded.
  Task<Reply> respond();

 private:
  Task<> load_credentials();
  Task<CallerCredential> check_credentials();
  Result<CallerCredential> check_s3_header();
  Task<CallerCredential> check_sigv4(CatalogSignature::Api api);
  Task<> sign_in_with_web_token(std::string token);
  Task<> prepare_public_route();
  Result<> check_response(const ServiceResponse& response);
  Task<> read_body(DocumentMemory& memory);

  Parts parts_;
  ServiceRequest request_;
  Result<ServiceRoute> route_;
  std::string_view operation_, error_code_;
  CredentialPtr signer_;                              // Owns `request_.secret_key`.
  std::optional<DocumentMemory::Share> body_memory_;  // Set once the body is read.
};

}  // namespace firn::gateway
