#pragma once

#include <string>

#include "firn/identity/directory.h"

namespace firn::minio_admin {

/// Creates or updates a user as MinIO has them: with an access key whose id is the user's name. A new secret ends the
/// user's sessions. Fails if that key belongs to someone else.
Result<identity::Entity> put_user(identity::Transaction& transaction, const std::string& name,
                                  const std::string& secret, bool enabled);

/// Returns the group, after creating it if necessary.
Result<identity::Entity> ensure_group(identity::Transaction& transaction, const std::string& name);

}  // namespace firn::minio_admin
