#pragma once

#include <openssl/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/buffer.h"
#include "firn/base/digest.h"
#include "firn/replication/call_codec.h"
#include "firn/replication/site_set.h"

/// Keys, heads and signatures of calls: docs/internals/formats/site-protocol.md. Members are sent by position: append
/// only.
namespace firn::replication {

inline constexpr std::string_view kSitePath = "/firn/site/v1";
inline constexpr std::uint32_t kProtocolVersion = 1;
inline constexpr std::string_view kHeadHeader = "x-firn-site";
inline constexpr std::string_view kSignatureHeader = "x-firn-site-signature";
inline constexpr std::string_view kRejectedHeader = "x-firn-site-rejected";

inline constexpr std::size_t kRequestBytesMax = 1 << 20;
inline constexpr std::size_t kResponseBytesMax = 64 << 20;
inline constexpr std::size_t kFailureBytesMax = 4 << 10;
/// A status follows each block of a response, so that a stream can report a failure after its first byte.
inline constexpr std::uint64_t kBlockBytes = 4 << 20;
inline constexpr std::size_t kBlockStatusBytes = 2;
inline constexpr std::size_t kTagBytes = 16;

/// Values of kRejectedHeader. These responses are unsigned, because the sites share no key.
namespace rejected {
inline constexpr std::string_view kMalformed = "malformed", kVersion = "version", kNoSet = "no-set",
                                  kOtherSet = "other-set", kOtherSite = "other-site", kUnknownCaller = "unknown-caller",
                                  kSignature = "signature";
}  // namespace rejected

struct RequestHead {
  std::uint32_t version = 0;
  Uuid set, sender, receiver;
  UnixMs time_ms = 0;
  Uuid nonce;
  bool once = false;  ///< The receiving node rejects a repeat.
};

struct ResponseHead {
  Uuid nonce;  ///< A repeated request must not get the same body key.
  std::uint64_t length_bytes = 0;
  bool failed = false;  ///< The payload is a CallFailure.
};

struct CallFailure {
  std::uint32_t code = 0;  ///< An Errc.
  std::string message;
};

template <class Head>
std::string format_head(const Head& head) {
  return to_base64(encode_call(head));
}

template <class Head>
std::optional<Head> parse_head(std::string_view text) {
  std::string bytes;
  Head head;
  if (!from_base64(text, bytes) || !decode_call(bytes, head)) return std::nullopt;
  return head;
}

/// The key that only this site and `peer` can derive. Each thread caches it.
Result<std::string> shared_key(const Membership& membership, const Member& peer);

// Signatures are hexadecimal. A head is signed as formatted.
std::string sign_request(std::string_view key, std::string_view head, std::string_view call, std::string_view body);
std::string sign_response(std::string_view key, std::string_view head, std::string_view request_signature);

/// A new head for a call to `peer`.
std::string format_request_head(const Membership& membership, const Member& peer, bool once);

struct Sender {
  const Member* member = nullptr;  ///< In the membership. It may be removed. Null if the request is rejected.
  std::string_view rejection;      ///< Then a value of kRejectedHeader.
  RequestHead head;
  std::string key;
};
/// `membership` is null if this site is in no set.
Sender verify_request(const Membership* membership, std::string_view head, std::string_view signature,
                      std::string_view call, std::string_view body);

/// As in S3.
inline constexpr UnixMs kClockSkewMaxMs = 15 * 60'000;
/// Errc::request_time_too_skewed.
Result<> check_clocks(const Membership& membership, const Sender& sender, UnixMs now_ms);

/// Authenticates the body of one response: AES-256-GMAC under a key that is used once.
class BodyMac {
 public:
  BodyMac(std::string_view key, std::string_view response_signature);
  void update(ByteView bytes);
  /// kTagBytes raw bytes. Once.
  std::string finish();

 private:
  std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> context_;
};

}  // namespace firn::replication
