#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/runtime.h"
#include "firn/gateway/authorizer.h"
#include "firn/identity/directory.h"
#include "firn/ldap/server.h"

namespace firn::minio_admin {

/// The limit for the archive as it is sent.
inline constexpr std::size_t kExportBytesMax = std::size_t{4} << 20;

struct ImportRequest {
  const gateway::Identity& caller;
  std::string_view zip;  ///< From `mc admin cluster iam export`.
  /// The name of MinIO's root, whose service accounts go to the default account's root. Empty: the caller's access key
  /// if that is the server's root key.
  std::string root_user = {};
  bool dry_run = false;
  ldap::Server* ldap = nullptr;  ///< Without it, LDAP's users and groups are left out.
};

struct ImportReport {
  enum class Kind : std::uint8_t { file, policy, member, service_account, user_mapping, group_mapping, sts_mapping };
  struct Skipped {
    Kind kind = Kind::file;
    std::string name, reason;
  };
  std::vector<std::string> policies, users, groups, service_accounts;
  std::vector<Skipped> skipped;
  std::vector<std::string> warnings;  ///< About imported policies. Each begins with the name of one.
};

std::string_view to_string(ImportReport::Kind kind);

/// Creates or updates the export's identities in the default account, all or none.
Task<ImportReport> import_iam(identity::Directory& directory, Runtime& runtime, const ImportRequest& request);

}  // namespace firn::minio_admin
