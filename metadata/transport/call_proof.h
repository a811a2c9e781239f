#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/cluster_identity.h"
#include "firn/base/lru_cache.h"
#include "firn/base/mutex.h"
#include "firn/base/result.h"

// Call authentication: docs/internals/formats/metadata-protocol.md. Logic only, without gRPC.
namespace firn::metadata::transport {

inline constexpr std::uint16_t kProtocolVersion = 1;
inline constexpr std::uint16_t kProtocolVersionMin = 1;

using Nonce = std::array<std::uint8_t, 32>;
using Mac = std::array<std::uint8_t, 32>;

/// Travels with each call, as the metadata entry `firn-call-bin`.
struct CallHeader {
  std::uint16_t version;
  std::uint16_t version_min;  ///< The lowest the caller speaks.
  std::uint32_t from;
  std::uint32_t to;
  std::uint32_t zero;
  std::array<std::uint8_t, 16> cluster;
  std::array<std::uint8_t, 16> caller;  ///< Random, of the calling process.
  std::uint64_t sequence;               ///< Unique among the caller's calls.
  Nonce server;                         ///< The server process's random nonce. A call without it obtains it.
  Mac mac;
};
static_assert(sizeof(CallHeader) == 120 && std::has_unique_object_representations_v<CallHeader>);

Nonce fresh_nonce();

/// The parts of a call that its proof covers.
struct CallSubject {
  std::string_view method;   ///< "Hello", "Messages", "Snapshot"
  std::string_view content;  ///< The request, where there is one.
};

/// The proof of a call under one key.
Mac mac_of(std::string_view key, const CallHeader& header, const CallSubject& subject);

/// Proves the calls of one process.
///
/// Threads: any.
class CallSigner {
 public:
  CallSigner(std::string key, NodeId own);
  CallHeader sign(NodeId to, const Uuid& cluster, const Nonce& server, const CallSubject& subject);

 private:
  const std::string key_;
  const NodeId own_;
  std::array<std::uint8_t, 16> caller_;
  std::mutex mutex_;
  std::uint64_t sequence_ = 0;
};

/// A replay window. Accepts each of a caller's sequence numbers once, and none far below the highest.
class SequenceWindow {
 public:
  bool take(std::uint64_t sequence);

 private:
  static constexpr std::uint64_t kWidth = 64;
  std::uint64_t highest_ = 0;
  std::uint64_t seen_ = 0;  ///< Bit i: highest_ - i.
};

/// Authenticates one process's incoming calls.
///
/// Threads: any. Memory: 64 bytes for each calling process, the 1,024 latest.
class CallJudge {
 public:
  CallJudge(std::string key, NodeId own, std::string accepted_key = {});

  const Nonce& nonce() const { return nonce_; }
  /// Returns the key that produced the header's proof or `second_mac`. Errc::request_expired: wrong nonce, so retry
  /// with `nonce()`; access_denied: wrong key or a replay; unsupported_version; invalid_argument: wrong node. Any node
  /// accepts a Hello addressed to node 0.
  Result<std::string_view> check(const CallHeader& header, const CallSubject& subject,
                                 std::string_view second_mac = {});

 private:
  static constexpr std::size_t kCallersMax = 1024;
  using Caller = std::array<std::uint8_t, 16>;
  bool is_new(const Caller& caller, std::uint64_t sequence);

  const std::array<std::string, 2> keys_;  // The second may be empty.
  const NodeId own_;
  const Nonce nonce_;
  Mutex mutex_;
  LruCache<Caller, SequenceWindow> callers_ FIRN_GUARDED_BY(mutex_){kCallersMax};
};

/// The server's proof that it also has the key, and sent `answer` in response to this call.
std::string answer_proof(std::string_view key, const CallHeader& call, std::string_view answer);

std::optional<CallHeader> parse_call(std::string_view bytes);
std::string_view bytes_of(const CallHeader& header);

}  // namespace firn::metadata::transport
