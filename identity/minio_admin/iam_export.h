#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/identity/model.h"

namespace firn::minio_admin {

/// The contents of the archive that `mc admin cluster iam export` writes.
struct IamExport {
  template <class T>
  using ByName = std::map<std::string, T, std::less<>>;
  using Names = std::vector<std::string>;

  struct User {
    std::string secret;
    bool enabled = true;
  };
  struct Group {
    Names members;
    bool enabled = true;
  };
  struct ServiceAccount {
    identity::AccessKey key;  ///< Without its account and user.
    std::string parent;
    bool is_of_ldap = false, is_of_openid = false;  ///< How the parent signed in.
  };

  ByName<std::string> policies;  ///< The document is empty if it has no statements.
  ByName<User> users;
  ByName<Group> groups;
  ByName<ServiceAccount> service_accounts;
  ByName<Names> user_policies, group_policies, sts_policies;
  Names other_files;
  bool has_user_mappings = false;  ///< Without that file, users keep their attached policies.
};

/// Errc::invalid_argument for a malformed archive, or one that inflates beyond the limits. Blocks.
Result<IamExport> read_export(std::string_view zip);

}  // namespace firn::minio_admin
