#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/entry_value.h"

/// The ACL of a bucket or an object. Members are stored by position (wire.h), and the numbers are on disk.
namespace firn::gateway {

enum class Grantee : std::uint8_t { account = 0, all_users = 1, authenticated_users = 2, log_delivery = 3 };
enum class Permission : std::uint8_t { read = 0, write = 1, read_acp = 2, write_acp = 3, full_control = 4 };

struct Grant {
  Grantee grantee = Grantee::account;
  std::string account;  ///< The id, for Grantee::account.
  Permission permission = Permission::read;

  bool is_public() const { return grantee == Grantee::all_users || grantee == Grantee::authenticated_users; }
  friend bool operator==(const Grant&, const Grant&) = default;
};

inline Grant full_control(std::string_view account) {
  return {Grantee::account, std::string(account), Permission::full_control};
}

struct Acl {
  std::vector<Grant> grants;

  bool is_public() const { return std::ranges::any_of(grants, &Grant::is_public); }
  /// Whether it grants nothing to anyone else.
  bool names_only(std::string_view account) const {
    return std::ranges::all_of(grants, [account](const Grant& grant) { return grant.account == account; });
  }
  /// Whether it has only grants that are implied while ACLs are disabled.
  bool is_implied(std::string_view owner) const {
    return std::ranges::all_of(grants, [owner](const Grant& grant) { return grant == full_control(owner); });
  }
};

/// The value to store. It is empty for the default, the owner's full control.
inline std::string encode_acl(const Acl& acl, std::string_view owner) {
  if (acl.grants.size() == 1 && acl.grants.front() == full_control(owner)) return {};
  return metadata::encode_value(acl);
}

inline Result<Acl> decode_acl(std::string_view value, std::string_view owner) {
  if (value.empty()) return Acl{{full_control(owner)}};
  return metadata::decode_value<Acl>(value);
}

}  // namespace firn::gateway
