#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/result.h"
#include "http_client.h"

namespace firn::cli {

struct Credential {
  std::string access_key;
  std::string secret_key;
};

/// The administration of a running server: docs/operations/administration.md lists its requests.
///
/// Threads: blocks the caller; any number may call at once.
class AdminClient {
 public:
  using Parameters = std::vector<std::pair<std::string, std::string>>;

  AdminClient(HttpClient http, Credential credential) : http_(std::move(http)), credential_(std::move(credential)) {}

  /// `path` is what follows /firn/admin/v1/. A refusal is an Error whose message is the server's.
  Result<boost::json::object> call(const std::string& method, const std::string& path, Parameters parameters,
                                   const std::string& body = {}) const;

  /// Starts a job and waits for its end, however long that takes. Its result.
  Result<boost::json::object> run_job(const std::string& name, Parameters parameters) const;

  /// For another node of the same cluster, "host:port".
  AdminClient at(const std::string& address) const { return {http_.at(address), credential_}; }

 private:
  HttpClient http_;
  Credential credential_;
};

}  // namespace firn::cli
