#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/base/cluster_identity.h"
#include "firn/base/result.h"
#include "wire/channel.h"
#include "wire/frame.h"

// The handshake's authentication logic, without I/O.
namespace firn::volume::wire {

inline constexpr std::uint16_t kProtocolVersion = 2;
inline constexpr std::uint16_t kProtocolVersionMin = 1;
/// The first version whose proofs are bound to one TLS connection.
inline constexpr std::uint16_t kBoundVersion = 2;

using Nonce = std::array<std::uint8_t, 32>;
using Proof = std::array<std::uint8_t, 32>;

inline constexpr std::uint32_t kWatchFlag = 1;
/// The client retries requests that an overloaded drive rejects. Older clients do not set this flag.
inline constexpr std::uint32_t kAsksAgainFlag = 2;

struct HelloBody {
  std::uint16_t version_min;
  std::uint16_t version_max;
  std::uint32_t from;
  std::uint32_t to;
  std::array<std::uint8_t, 16> cluster;
  Nonce nonce;
  std::uint32_t flags;
};

struct ChallengeBody {
  std::uint16_t version;
  std::uint16_t zero;
  std::uint32_t node;
  std::array<std::uint8_t, 16> cluster;
  Nonce nonce;
};
static_assert(sizeof(HelloBody) == 64 && sizeof(ChallengeBody) == 56);

Nonce fresh_nonce();

/// The client's first words to `to`.
HelloBody make_hello(const ClusterIdentity& own, NodeId to, std::uint32_t flags);
/// The server's response. Errc::unsupported_version, or invalid_argument for another cluster or node.
Result<ChallengeBody> answer_hello(const ClusterIdentity& own, const HelloBody& hello);
/// Checks that the client supports the version, and has reached the intended cluster and node.
Result<> check_challenge(const HelloBody& hello, const ChallengeBody& challenge);

enum class Side : std::uint8_t { client, server };
/// `binding`: of the channel over which `hello` and `challenge` went.
Proof prove(Side side, std::string_view key, const HelloBody& hello, const ChallengeBody& challenge,
            const ChannelBinding& binding);
/// Errc::access_denied when the other side has another key, or is at the end of another TLS connection. Takes the same
/// time wherever they differ.
Result<> check_proof(const Proof& expected, const Proof& found);

/// Validates the node's key and loads its TLS files. Null without TLS. Errc::invalid_argument if the key is too short;
/// io_error for the files.
Result<std::shared_ptr<TlsFiles>> load_identity(const ClusterIdentity& own);

/// The body of a handshake frame, or the error that it carries. Errc::corrupt for any other frame.
template <class Body>
Result<Body> handshake_body(const Frame& frame, FrameKind kind) {
  if (frame.kind() != kind) return error(Errc::corrupt, "unexpected handshake message");
  if (auto failure = failure_of(frame)) return std::move(*failure);
  Body body;
  if (frame.body.size() != sizeof body || frame.header.payload_bytes != 0) {
    return error(Errc::corrupt, "handshake message has the wrong length");
  }
  std::memcpy(&body, frame.body.data(), sizeof body);
  return body;
}

inline constexpr FrameBounds kHandshakeBounds{.body_bytes_max = kHandshakeBodyBytesMax, .payload_bytes_max = 0};

}  // namespace firn::volume::wire
