#include "token.h"

#define ZLIB_CONST
#include <zlib.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "firn/base/aead.h"
#include "firn/base/digest.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/metadata/wire.h"

namespace firn::identity {
namespace {

constexpr char kVersion = 1;
constexpr char kSharedKey = 0, kLocalKey = 1;
constexpr std::size_t kHeaderBytes = 2;
constexpr std::size_t kSealBytes = 12 + 16;  // The nonce and the tag.
constexpr std::size_t kUnpackedBytesMax = 64 << 10;
constexpr std::size_t kAccessKeyLetters = 16;
constexpr std::size_t kSecretBytes = 30;  // 40 characters, as on AWS.
constexpr int kRawDeflate = -15, kMemoryLevel = 8;

/// Primes the compression. It is part of the format: a change needs a new version.
constexpr std::string_view kDictionary =
    R"("NotAction""NotResource""Deny""StringEquals"arn:aws:iam::aws:policy/aws:principaltag/jwt:preferred_username)"
    R"(jwt:groupsjwt:emailjwt:issjwt:audjwt:subhttps://arn:aws:s3tables:::bucket//table/"s3:GetBucketLocation",)"
    R"("s3:AbortMultipartUpload","s3:ListMultipartUploadParts","s3:GetObjectVersion","s3:DeleteObject",)"
    R"("s3:PutObject","s3:ListBucket"],"Condition":{"StringLike":{"s3:prefix":["000000000000)"
    R"({"Version":"2012-10-17","Statement":[{"Sid":"Effect":"Allow","Action":["s3:GetObject"],)"
    R"("Resource":["arn:aws:s3:::/*"]}]})";

const unsigned char* raw(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }
unsigned char* writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

Error invalid_token() { return error(Errc::invalid_token, "the session token is invalid"); }
Error too_large() {
  return client_error(
      Errc::packed_policy_too_large,
      "The session's policies, tags and claims exceed a token of 8,000 characters, which holds about 200 group ids.");
}

/// Accepts only the one spelling that `to_url_base64` gives.
bool from_url_base64(std::string_view token, std::string& bytes) {
  std::string text(token);
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  text.append((4 - text.size() % 4) % 4, '=');
  return from_base64(text, bytes) && to_url_base64(bytes) == token;
}

/// Each token has its own key. It depends on the access key, so a token works with no other.
std::string cipher_key(std::string_view key, std::string_view access_key) {
  return hmac_sha256(key, std::string("cipher").append(access_key));
}

std::string secret_of(std::string_view key, std::string_view token) {
  return to_url_base64(hmac_sha256(key, std::string("secret").append(token)).substr(0, kSecretBytes));
}

void aim(z_stream& stream, std::string_view in, std::string& out) {
  stream.next_in = raw(in);
  stream.avail_in = static_cast<uInt>(in.size());
  stream.next_out = writable(out);
  stream.avail_out = static_cast<uInt>(out.size());
}

}  // namespace

std::string to_url_base64(std::string_view bytes) {
  std::string text = to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

Result<std::string> pack_token(const TokenContents& contents) {
  const std::string plain = metadata::wire::encode(contents);
  if (plain.size() > kUnpackedBytesMax) return too_large();
  z_stream stream{};
  // Z_FILTERED skips short matches, which in random ids cost more than the digits themselves.
  if (deflateInit2(&stream, Z_BEST_COMPRESSION, Z_DEFLATED, kRawDeflate, kMemoryLevel, Z_FILTERED) != Z_OK) {
    return error(Errc::internal, "cannot start the compression of a token");
  }
  std::string packed(kTokenBytesMax / 4 * 3 - kHeaderBytes - kSealBytes, '\0');
  aim(stream, plain, packed);
  const bool fits = deflateSetDictionary(&stream, raw(kDictionary), kDictionary.size()) == Z_OK &&
                    deflate(&stream, Z_FINISH) == Z_STREAM_END;
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  if (!fits) return too_large();
  return packed;
}

Result<TokenContents> unpack_token(std::string_view packed) {
  z_stream stream{};
  if (inflateInit2(&stream, kRawDeflate) != Z_OK) return error(Errc::internal, "cannot start to decompress a token");
  std::string plain(kUnpackedBytesMax, '\0');
  aim(stream, packed, plain);
  const bool ended = inflateSetDictionary(&stream, raw(kDictionary), kDictionary.size()) == Z_OK &&
                     inflate(&stream, Z_FINISH) == Z_STREAM_END;
  plain.resize(stream.total_out);
  inflateEnd(&stream);
  TokenContents contents;
  if (!ended || !metadata::wire::decode(plain, contents)) return invalid_token();
  return contents;
}

Result<TemporaryCredentials> seal_token(const TokenContents& contents, const TokenKeys& keys, bool is_local) {
  const std::string& key = is_local ? keys.local : keys.shared;
  if (key.empty()) return error(Errc::internal, "there is no token key");
  TRY_LET(const std::string packed, pack_token(contents));
  const std::string header{kVersion, is_local ? kLocalKey : kSharedKey};
  TemporaryCredentials credentials{.expires_ms = contents.session.expires_ms};
  credentials.access_key = "ASIA" + random_text("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", kAccessKeyLetters);
  credentials.token = to_url_base64(header + aead_seal(cipher_key(key, credentials.access_key), header, packed));
  credentials.secret_key = secret_of(key, credentials.token);
  return credentials;
}

Result<OpenedToken> open_token(std::string_view access_key, std::string_view token, const TokenKeys& keys) {
  std::string bytes;
  if (token.size() > kTokenBytesMax || !from_url_base64(token, bytes)) return invalid_token();
  if (bytes.size() <= kHeaderBytes + kSealBytes || bytes[0] != kVersion) return invalid_token();
  const bool is_local = bytes[1] == kLocalKey;
  const std::string& key = is_local ? keys.local : keys.shared;
  if (key.empty()) return invalid_token();
  const std::string_view header = std::string_view(bytes).substr(0, kHeaderBytes);
  const std::optional<std::string> packed =
      aead_open(cipher_key(key, access_key), header, std::string_view(bytes).substr(kHeaderBytes));
  if (!packed) return invalid_token();
  TRY_LET(TokenContents contents, unpack_token(*packed));
  // Another site must not be able to make itself root here.
  if (contents.session.subject == Subject::server_root && !is_local) return invalid_token();
  return OpenedToken{std::move(contents), secret_of(key, token)};
}

}  // namespace firn::identity
