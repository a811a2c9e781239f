#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Distinguished names (RFC 4514) and search filters (RFC 4515). All functions are thread-safe.
namespace firn::ldap {

/// The spelling that names a user or group in Firn: attribute types in lower case, no optional spaces, and escapes for
/// the characters that a name must not have. Nothing if `text` is not a DN, or is longer than `kLdapNameBytesMax`.
std::optional<std::string> normal_dn(std::string_view text);
/// Whether `dn` is `base` or lies below it. Both are normal.
bool is_below(std::string_view dn, std::string_view base);
/// The value that a DN begins with: "ann" for "uid=ann,dc=example". Empty if it is not a DN.
std::string first_value(std::string_view dn);
/// The "dc=" parts that end a DN, in lower case. Empty if there are none.
std::string domain_of(std::string_view dn);
/// Escapes the equals signs in the values of a DN. RFC 4514 allows bare ones, but Samba rejects them.
std::string strict_dn(std::string_view dn);

/// `text` as a value in a filter, where it matches only itself.
std::string filter_value(std::string_view text);
std::string binary_filter_value(std::string_view bytes);
/// Replaces %s and %d in one pass. The arguments are inserted as they are.
std::string fill_filter(std::string_view filter, std::string_view login, std::string_view dn);

/// An assertion "(attribute=before%safter)" of a filter.
struct LoginAssertion {
  std::string attribute, before, after;
};
std::vector<LoginAssertion> login_assertions(std::string_view filter);

}  // namespace firn::ldap
