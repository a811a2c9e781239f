#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/result.h"
#include "firn/gateway/authorizer.h"

namespace firn::identity {
class Directory;
}

namespace firn::objects {
class ObjectReader;
}

namespace firn::gateway {

class CredentialSource;

/// A request to a mounted service. Paths are relative to the mount's prefix: "/v1/config", or empty.
struct ServiceRequest {
  std::string method;    ///< "GET", "POST" …
  std::string raw_path;  ///< As sent.
  std::string path;      ///< Percent-decoded. Valid UTF-8 without NUL.
  /// The path split at '/' and then decoded, with '+' as the client means it: {"v1", "config"}.
  std::vector<std::string> segments;
  TextPairs parameters;                  ///< The decoded query, in the order sent.
  TextPairs headers;                     ///< Names in lower case, in the order sent.
  std::string body;                      ///< Empty in Service::route.
  std::string peer;                      ///< The client's address and port.
  std::string_view source_address = {};  ///< Behind a trusted proxy, that of its client.
  Identity identity;                     ///< Anonymous in Service::route and on public routes.
  /// The secret of the key that signed the request. MinIO's admin API encrypts bodies with it.
  std::string_view secret_key = {};
  std::string request_id;
  bool tls = false;
  UnixMs received_ms = 0;

  // Set by the gateway, which outlives the request.
  identity::Directory* directory = nullptr;  ///< Null in a gateway that knows only the root credential.
  Access* access = nullptr;  ///< Checks further resources that the request touches. Null in Service::route.
  const CredentialSource* credentials = nullptr;      ///< For the functions of client_auth.h.
  const std::vector<std::string>* domains = nullptr;  ///< The same.
  const std::string* server_url = nullptr;  ///< Set if another site has forwarded the request: its `--server-url`.

  /// The first value of that name, or null.
  const std::string* parameter(std::string_view name) const;
  const std::string* header(std::string_view lower_case_name) const;
  /// The same as `access->check_policies`.
  Result<> authorize(std::string_view action, const Resource& resource) const;
};

/// The length of a response that lasts until the client leaves. The gateway checks the route's action again before it
/// sends each piece.
inline constexpr std::uint64_t kOpenEndedBytes = UINT64_MAX;

/// The gateway adds Content-Length, Date and the request id. It drops the body for HEAD, 204 and 304.
struct ServiceResponse {
  unsigned status = 200;
  TextPairs headers;
  std::string body;
  /// Sent in place of `body`, and already prepared. A failure cuts the connection.
  std::shared_ptr<objects::ObjectReader> stream = {};
  /// Replaces the route's label, for a service that learns the operation from the body. Must have static storage.
  std::string_view operation = {};
  std::string_view error_code = {};  ///< For the audit log, if the service renders an error itself. Static storage.
  std::shared_ptr<const void> reservation = {};  ///< Released when the response has been sent.
};

/// The service's classification of a request, made from its head alone.
struct ServiceRoute {
  std::string_view operation;  ///< Label in metrics and the access log. Must have static storage.
  /// Checked before the handler runs, with `bucket` and `name` as the resource. Must have static storage.
  std::string_view action;
  std::string bucket;
  std::string name;
  /// A longer body is rejected with Errc::max_message_length_exceeded. Capped at kServiceBodyBytesMax.
  std::size_t body_bytes_max = 0;
  /// Skips authentication and authorisation: health probes, and routes that check a secret themselves.
  bool is_public = false;
  std::size_t index = 0;  ///< For the service's own use, such as the row of its route table.
  /// The action or its resource is in the body, so the handler calls `access->check`. The gateway replaces the
  /// response with an error if the handler succeeds without that.
  bool handler_authorizes = false;
  /// `name` is a prefix, below which some resource must allow the action. With `handler_authorizes`, that is only
  /// checked before a large body is read.
  bool names_prefix = false;
  bool parses_json = false;  ///< The parsed body counts against the budget for documents too.
};

/// All bodies share the gateway's 64 MiB budget for documents. Beyond it a request fails with Errc::slow_down.
inline constexpr std::size_t kServiceBodyBytesMax = std::size_t{16} << 20;

/// An HTTP service on the S3 port. The gateway calls `route`, authenticates, authorises, reads the body, and calls
/// `handle`.
///
/// Threads: any io thread, concurrently.
class Service {
 public:
  virtual ~Service() = default;
  /// Runs before authentication, so it must only parse. A failure is reported to authenticated clients only.
  virtual Result<ServiceRoute> route(const ServiceRequest& request) const = 0;
  /// Both arguments outlive the task. A failure is rendered in the mount's error format.
  virtual Task<ServiceResponse> handle(const ServiceRequest& request, const ServiceRoute& route) = 0;
};

/// The credentials that a mount accepts.
enum class Authentication : std::uint8_t {
  /// S3's Signature V4 in the Authorization header. Presigned URLs and Signature V2 are rejected.
  s3_header,
  /// A bearer token from `token_response`, or Signature V4 as Iceberg REST clients send it.
  bearer_or_sigv4,
  /// Signature V4 for the service "iam" or "sts", or none: the handler then sees an anonymous identity.
  query_api,
};

/// A failure, for a mount's error format to render.
struct ServiceError {
  Errc code = Errc::internal;
  unsigned status = 500;          ///< S3's status for the code.
  std::string_view message;       ///< For the client. May quote the request, so it needs escaping.
  bool unauthenticated = false;   ///< The credentials are missing, wrong or expired.
  std::string_view s3_code = {};  ///< S3's name for the code.
  std::string_view request_id = {};
};

/// One row of the mount table.
///
/// The prefix matches whole path segments, on any Host. One exception: if the Host names a bucket, a preflight request
/// or a request signed for the service "s3" addresses an object in that bucket.
struct Mount {
  /// "/_iceberg". Its first segment must not be a valid bucket name. Empty for Authentication::query_api, which gets
  /// the requests to "/" that are a POST or have the parameter Action.
  std::string prefix;
  Authentication authentication = Authentication::s3_header;
  Service* service = nullptr;                                      ///< Must outlive the server.
  ServiceResponse (*error_format)(const ServiceError&) = nullptr;  ///< Null: S3's XML.
  bool follows_writer = false;  ///< A site that forwards requests sends them to the writer of the route's bucket.
};

}  // namespace firn::gateway
