#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/json_reader.h"
#include "firn/identity/external.h"
#include "signing_key.h"

/// JSON Web Tokens and key sets. No I/O. Failures are Errc::invalid_identity_token unless stated.
namespace firn::federation {

struct PublicKey {
  std::string id;         ///< May be empty.
  std::string algorithm;  ///< Empty: any that fits the key's type.
  SigningKey key;
};
using KeySet = std::vector<PublicKey>;

/// A token that is well-formed. Nothing in it is verified.
struct Jwt {
  std::string text;
  std::string algorithm, key_id, issuer;
  boost::json::object claims;
};

Error invalid_token(std::string why);
/// Empty unless the text is an object within the limits.
boost::json::object parse_object(std::string_view text);

/// Accepts only the RSA and ECDSA algorithms.
Result<Jwt> parse_jwt(std::string_view text);
/// The RSA and EC signing keys of a JWKS document.
KeySet parse_key_set(std::string_view document);
bool is_signed_by(const Jwt& token, const KeySet& keys);

/// Checks the audience and the times of a token whose signature is right. Errc::expired_token too.
Result<identity::WebIdentity> read_claims(const Jwt& token, const identity::OidcProvider& provider, UnixMs now);

/// The URL without its scheme and a trailing slash, as in ARNs and condition keys.
std::string_view issuer_name(std::string_view url);

}  // namespace firn::federation
