#pragma once

#include <span>

#include "s3/operation.h"

namespace firn::gateway {

/// All S3 operations, in the order of docs/s3-compatibility.md. Unsupported ones return NotImplemented.
std::span<const Operation> operations();

/// Whether it responds with NotImplemented.
bool is_absent(const Operation& operation);
/// Whether it reads or deletes a setting that no bucket can have. The response is S3's for an unset setting.
bool is_of_unset_setting(const Operation& operation);
/// Whether the handler does more than report an unset setting or return NotImplemented.
bool is_implemented(const Operation& operation);

/// The fallbacks for requests that match no row of the table.
const Operation& not_implemented_operation();
const Operation& method_not_allowed_operation();
/// Handles every OPTIONS request.
const Operation& preflight_operation();

}  // namespace firn::gateway
