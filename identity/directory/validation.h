#pragma once

#include "firn/base/result.h"
#include "firn/identity/model.h"

/// The checks of a record that need no other record. Errc::validation_error, malformed_policy, limit_exceeded.
namespace firn::identity {

Result<> validate(const Account& account);
Result<> validate(const Entity& entity);
Result<> validate(const ManagedPolicy& managed);
Result<> validate(const AccessKey& key);
Result<> validate(const OidcProvider& provider);

}  // namespace firn::identity
