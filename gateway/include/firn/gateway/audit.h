#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/clock.h"
#include "firn/gateway/authorizer.h"

namespace firn::gateway {

/// One authorisation decision.
struct AuditCheck {
  std::string action, resource;
  bool allowed = false;
  std::string_view reason = {};  ///< Has static storage.
  std::string policy = {}, sid = {};
};

/// One finished request. It has neither the query nor any header with a secret, a token or a signature.
struct AuditRecord {
  UnixMs time = 0;
  std::string_view request_id;
  const identity::Principal* principal = nullptr;  ///< Null unless the request was authenticated.
  std::string_view access_key;                     ///< Also after a wrong signature, if the key exists.
  std::string_view source_address, peer, user_agent;
  std::string_view operation, method, raw_path;
  std::string_view bucket, key;                    ///< Decoded. Empty unless it is an S3 request that names them.
  std::span<const TextPairs::value_type> targets;  ///< From the query or the body. Names are literals.
  const AuditCheck* decisive = nullptr;  ///< The check that denied the request, or else the first. Null if none ran.
  std::span<const AuditCheck> checks;    ///< In order.
  std::size_t checks_omitted = 0;
  unsigned status = 0;
  std::string_view error_code;
  std::uint64_t received_bytes = 0, sent_bytes = 0;
  std::chrono::nanoseconds duration{0};
};

/// Whether it is a successful probe, scrape or call of another site. These never stop, even while no
/// client uses the store.
inline bool is_routine(const AuditRecord& record) {
  constexpr unsigned kErrorMin = 400;
  const std::string_view name = record.operation;
  if (record.status >= kErrorMin || !record.bucket.empty()) return false;
  return name == "Health" || name == "Metrics" || name == "SiteCall";
}

class AuditSink {
 public:
  virtual ~AuditSink() = default;
  /// From any io thread, after the response. Must not block.
  virtual void record(const AuditRecord& record) = 0;
};

}  // namespace firn::gateway
