#pragma once

#include <optional>

#include "firn/config/ldap.h"
#include "values.h"

namespace firn::config {

/// Nothing if LDAP is off. Invalid variables of MinIO switch it off, with a warning.
Result<std::optional<Ldap>> understand_ldap(const Values& values, Warnings& warnings);

}  // namespace firn::config
