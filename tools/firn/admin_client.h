#pragma once

#include <boost/json/object.hpp>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "firn/outbound/signer.h"
#include "http_client.h"
#include "terminal.h"

namespace firn::cli {

struct Credential {
  std::string access_key;
  std::string secret_key;
  std::string session_token = {};  ///< Empty for a long-term key.
};

/// The administration of a running server: docs/operations/admin-api.md lists its requests.
///
/// Threads: blocks the caller; any number may call at once.
class AdminClient {
 public:
  using Parameters = std::vector<std::pair<std::string, std::string>>;

  AdminClient(HttpClient http, Credential credential, Terminal terminal)
      : http_(std::move(http)), credential_(std::move(credential)), terminal_(terminal) {}

  /// `path` follows /firn/admin/v1/ and is not percent-encoded. A rejection is an Error with the server's message:
  /// Errc::access_denied for 403, Errc::conditional_request_conflict for 409, Errc::slow_down for 5xx, and otherwise
  /// Errc::invalid_request.
  /// A slow request shows a spinner, unless the caller has a Progress.
  Result<boost::json::object> call(const std::string& method, const std::string& path, Parameters parameters,
                                   const std::string& body = {}) const;

  /// A request to the S3 API. A rejection is an Error whose message starts with S3's error code and a colon. Its `code`
  /// is that of `code_of_status`.
  Result<outbound::Response> call_s3(outbound::UnsignedRequest request) const;

  /// S3 signs the path that it receives. The catalog, like other AWS services, encodes that path once more.
  enum class Path : bool { plain, encoded };
  /// Adds the host, signs and sends. Any response is a value, whatever its status.
  Result<outbound::Response> send(outbound::UnsignedRequest request, Path path = Path::plain) const;

  /// For another node of the same cluster, "host:port".
  AdminClient at(const std::string& address) const { return {http_.at(address), credential_, terminal_}; }

  /// For a command whose requests belong to one node, although the endpoint may be a load balancer. All calls of the
  /// result and of its copies go to the node that responds to the first.
  AdminClient pinned() const;
  /// For another node. If its address does not respond, calls go through the endpoint, which needs `pinned`.
  AdminClient at_node(std::uint64_t node, const std::string& address) const;
  /// Whether the endpoint of a pinned client also leads to other nodes. Sends GET `path` several times.
  bool is_load_balanced(const std::string& path) const;

  std::string url() const { return http_.endpoint().url(); }
  const Terminal& terminal() const { return terminal_; }
  std::chrono::seconds silence_max() const { return http_.options().silence_max; }

 private:
  struct Pin;

  Result<outbound::Response> send_to_node(const outbound::UnsignedRequest& request) const;

  HttpClient http_;
  Credential credential_;
  Terminal terminal_;
  std::shared_ptr<Pin> pin_;  ///< Null if any node may respond.
};

/// The parameters of AssumeRoleWithWebIdentity. Without a role, the token's claims give the rights.
struct WebToken {
  std::string token, role_arn, session_name;
};
/// Asks the server for temporary credentials.
Result<Credential> exchange_web_token(const HttpClient& http, const WebToken& web);

/// As AdminClient::call has them, and Errc::not_found for 404.
Errc code_of_status(unsigned status);
/// Whether the server rejected a request with this S3 error code. AdminClient keeps that code in `detail`.
inline bool has_s3_code(const Error& failure, std::string_view s3_code) { return failure.detail == s3_code; }
/// The error for a response that has none of Firn's formats.
Error unexpected_status(unsigned status);

/// Lets a command that polls outlast an election or a restart: four timeouts, which is a minute by default.
class Outage {
 public:
  explicit Outage(const AdminClient& server) : limit_(4 * server.silence_max()) {}

  /// Call it with each poll's result. True if polls have failed for too long, or the caller lacks the right.
  bool gives_up(const Result<boost::json::object>& response);

 private:
  std::chrono::seconds limit_;
  std::chrono::steady_clock::time_point last_response_ = std::chrono::steady_clock::now();
};

}  // namespace firn::cli
