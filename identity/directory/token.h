#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/identity/directory.h"

/// Session tokens (docs/internals/formats/identity.md). All functions are thread-safe.
namespace firn::identity {

/// A token must fit into a request's head, and into a presigned URL. 200 group ids of Entra ID take 5,700 bytes.
inline constexpr std::size_t kTokenBytesMax = 8000;

/// Stored by position (wire.h): append only.
struct TokenContents {
  Session session;
  /// Tells the parent key from a later key with the same id, and from itself with another secret.
  std::string parent_mark;
};

/// A key is empty if it does not exist yet.
struct TokenKeys {
  std::string shared;  ///< Other sites have it too.
  std::string local;   ///< Only it can seal a session of the server's root.
};

struct OpenedToken {
  TokenContents contents;
  std::string secret_key;
};

/// Errc::packed_policy_too_large.
Result<TemporaryCredentials> seal_token(const TokenContents& contents, const TokenKeys& keys, bool is_local);
/// Errc::invalid_token, unless one of `keys` sealed exactly this token for this access key.
Result<OpenedToken> open_token(std::string_view access_key, std::string_view token, const TokenKeys& keys);

/// Without padding.
std::string to_url_base64(std::string_view bytes);

/// The plaintext of a token. Errc::packed_policy_too_large, invalid_token.
Result<std::string> pack_token(const TokenContents& contents);
Result<TokenContents> unpack_token(std::string_view packed);

}  // namespace firn::identity
