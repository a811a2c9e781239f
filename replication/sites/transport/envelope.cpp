#include "transport/envelope.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <map>

#include "firn/base/assert.h"
#include "firn/base/random_bytes.h"
#include "firn/replication/peers.h"

namespace firn::replication {
namespace {

constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kCachedKeysMax = 256;
/// A varint of this many bytes holds the length of a nested message of up to 256 MiB.
constexpr std::size_t kNestedLengthBytes = 4;

using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

const unsigned char* raw(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
unsigned char* writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

Key load_private(std::string_view key) {
  return {EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, raw(key), key.size()), EVP_PKEY_free};
}

/// Each part with its length, so that no two lists give the same text.
std::string joined(std::initializer_list<std::string_view> parts) {
  std::string text;
  for (const std::string_view part : parts) metadata::wire::append_bytes(text, 1, part);
  return text;
}

/// Nothing for a malformed key, or one of small order.
std::optional<std::string> x25519(std::string_view private_key, std::string_view public_key) {
  const Key own = load_private(private_key);
  const Key other(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, raw(public_key), public_key.size()),
                  EVP_PKEY_free);
  if (!own || !other) return std::nullopt;
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(EVP_PKEY_CTX_new(own.get(), nullptr),
                                                                            EVP_PKEY_CTX_free);
  std::string secret(kKeyBytes, '\0');
  std::size_t size = secret.size();
  if (!context || EVP_PKEY_derive_init(context.get()) != 1 ||
      EVP_PKEY_derive_set_peer(context.get(), other.get()) != 1 ||
      EVP_PKEY_derive(context.get(), writable(secret), &size) != 1) {
    return std::nullopt;
  }
  return secret;
}

/// HKDF-SHA256 (RFC 5869) with one block of output.
std::string hkdf(std::string_view salt, std::string_view secret, const std::string& info) {
  return hmac_sha256(hmac_sha256(salt, secret), info + '\1');
}

}  // namespace

std::size_t codec::begin_nested(std::string& out, std::size_t tag) {
  wire::append_bytes(out, tag, {});
  out.append(kNestedLengthBytes - 1, '\0');
  return out.size();
}

void codec::end_nested(std::string& out, std::size_t start) {
  std::size_t length = out.size() - start;
  for (std::size_t at = start - kNestedLengthBytes; at < start; ++at, length >>= 7) {
    out[at] = static_cast<char>((length & 0x7f) | (at + 1 < start ? 0x80 : 0));
  }
}

Result<KeyPair> generate_key_pair() {
  KeyPair pair{.private_key = std::string(kKeyBytes, '\0'), .public_key = std::string(kKeyBytes, '\0')};
  fill_random(std::as_writable_bytes(std::span(pair.private_key)));
  const Key key = load_private(pair.private_key);
  std::size_t size = kKeyBytes;
  if (!key || EVP_PKEY_get_raw_public_key(key.get(), writable(pair.public_key), &size) != 1) {
    return error(Errc::internal, "OpenSSL cannot create an X25519 key");
  }
  return pair;
}

Result<std::string> shared_key(const Membership& membership, const Member& peer) {
  if (membership.private_key.empty()) {
    return client_error(Errc::kms_unavailable, "the private key of site " + membership.own().name +
                                                   " is sealed under a missing master key; see firn kms status");
  }
  thread_local std::map<std::string, std::string> cache;
  const auto [low, high] = std::minmax(membership.self, peer.id);
  const std::string salt = to_string(membership.set.id);
  const std::string info = "firn site key v1" + to_string(low) + to_string(high);
  std::string inputs = joined({membership.private_key, peer.public_key, salt, info});
  if (const auto found = cache.find(inputs); found != cache.end()) return found->second;

  const auto secret = x25519(membership.private_key, peer.public_key);
  if (!secret) return client_error(Errc::access_denied, "site " + peer.name + " has an invalid public key");
  if (cache.size() >= kCachedKeysMax) cache.clear();
  return cache.emplace(std::move(inputs), hkdf(salt, *secret, info)).first->second;
}

std::string sign_request(std::string_view key, std::string_view head, std::string_view call, std::string_view body) {
  return to_hex(hmac_sha256(key, joined({"request", head, call, body})));
}

std::string sign_response(std::string_view key, std::string_view head, std::string_view request_signature) {
  return to_hex(hmac_sha256(key, joined({"response", head, request_signature})));
}

std::string format_request_head(const Membership& membership, const Member& peer, bool once) {
  return format_head(RequestHead{.version = kProtocolVersion,
                                 .set = membership.set.id,
                                 .sender = membership.self,
                                 .receiver = peer.id,
                                 .time_ms = system_clock_source().now_unix_ms(),
                                 .nonce = random_uuid(),
                                 .once = once});
}

Sender verify_request(const Membership* membership, std::string_view head, std::string_view signature,
                      std::string_view call, std::string_view body) {
  const auto parsed = parse_head<RequestHead>(head);
  if (head.empty() || !parsed) return {.rejection = rejected::kMalformed};
  if (parsed->version != kProtocolVersion) return {.rejection = rejected::kVersion};
  if (membership == nullptr) return {.rejection = rejected::kNoSet};
  if (parsed->set != membership->set.id) return {.rejection = rejected::kOtherSet};
  if (parsed->receiver != membership->self) return {.rejection = rejected::kOtherSite};
  const auto member = std::ranges::find(membership->set.members, parsed->sender, &Member::id);
  if (member == membership->set.members.end() || member->id == membership->self) {
    return {.rejection = rejected::kUnknownCaller};
  }
  auto key = shared_key(*membership, *member);
  if (!key || !equal_in_constant_time(signature, sign_request(*key, head, call, body))) {
    return {.rejection = rejected::kSignature};
  }
  return {.member = &*member, .head = *parsed, .key = *std::move(key)};
}

Result<> check_clocks(const Membership& membership, const Sender& sender, UnixMs now_ms) {
  if (sender.head.time_ms >= now_ms - kClockSkewMaxMs && sender.head.time_ms <= now_ms + kClockSkewMaxMs) return {};
  return client_error(Errc::request_time_too_skewed,
                      fmt::format("the clocks of the sites {} and {} differ by more than {} minutes",
                                  membership.own().name, sender.member->name, kClockSkewMaxMs / 60'000));
}

BodyMac::BodyMac(std::string_view key, std::string_view response_signature)
    : context_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  static const EVP_CIPHER* const kCipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  constexpr std::array<unsigned char, 12> kIv{};
  const std::string body_key = hmac_sha256(key, joined({"body", response_signature}));
  FIRN_ASSERT(context_ && EVP_EncryptInit_ex2(context_.get(), kCipher, raw(body_key), kIv.data(), nullptr) == 1);
}

void BodyMac::update(ByteView bytes) {
  int ignored = 0;
  FIRN_ASSERT(bytes.size() <= kBlockBytes);
  FIRN_ASSERT(
      EVP_EncryptUpdate(context_.get(), nullptr, &ignored, raw(as_text(bytes)), static_cast<int>(bytes.size())) == 1);
}

std::string BodyMac::finish() {
  std::string tag(kTagBytes, '\0');
  int ignored = 0;
  FIRN_ASSERT(EVP_EncryptFinal_ex(context_.get(), writable(tag), &ignored) == 1);
  FIRN_ASSERT(EVP_CIPHER_CTX_ctrl(context_.get(), EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
  return tag;
}

}  // namespace firn::replication
