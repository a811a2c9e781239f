#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/gateway/audit.h"
#include "http/console_call.h"
#include "http/server_context.h"
#include "s3/request_access.h"

namespace firn::gateway {

/// A request that the console's cookie has authenticated. All members must outlive its response.
struct OuterRequest {
  ServerContext& context;
  ConsolePort& port;
  const Request& request;
  std::string_view host;  ///< As the browser sent it.
  std::string_view peer;
};

/// Runs S3 reads of the outer request's bucket, one at a time, as if the browser had sent each of them now. Each checks
/// the cookie and the rights again, and has its own line in the audit log, which names the outer request's id.
///
/// Threads: the outer request's coroutine.
class InnerRequests {
 public:
  explicit InnerRequests(const OuterRequest& outer);
  ~InnerRequests() { report(); }
  InnerRequests(const InnerRequests&) = delete;
  InnerRequests& operator=(const InnerRequests&) = delete;

  /// ListObjectsV2, with URL-encoded keys. `token` is empty for the first page.
  Task<Reply> list(std::string prefix, std::string token);
  /// GetObject or HeadObject. With an `etag`, it fails if the object has another one.
  Task<Reply> read(Verb method, std::string key, std::string etag);
  /// Counts bytes of the latest reply's stream.
  void count_sent(std::uint64_t bytes) { unreported_->sent_bytes += bytes; }

 private:
  /// Returns only a reply with the status 200. The message of a failure names `subject`.
  Task<Reply> run(Verb method, std::string key, Query query, std::string subject);
  Task<Reply> authenticate_and_run(const Operation& operation);
  void report();

  const OuterRequest outer_;
  Fields headers_;
  Request request_;
  DecisionLog decisions_;
  RequestAccess access_;
  std::optional<AuditRecord> unreported_;
  std::chrono::steady_clock::time_point begun_;
};

}  // namespace firn::gateway
