#pragma once

#include <span>

#include "s3/operation.h"

namespace firn::gateway {

/// Every operation S3 has, in the order of docs/s3-compatibility.md. Those Firn does not offer answer NotImplemented.
std::span<const Operation> operations();

/// Whether it responds with NotImplemented.
bool is_absent(const Operation& operation);
/// Reads or deletes a setting that no bucket has: answered as S3 does where there is none.
bool is_of_unset_setting(const Operation& operation);
/// Whether the row's handler does more than that, or answer NotImplemented.
bool is_implemented(const Operation& operation);

/// What a request gets that no row of the table names.
const Operation& not_implemented_operation();
const Operation& method_not_allowed_operation();
/// What every OPTIONS gets.
const Operation& preflight_operation();

}  // namespace firn::gateway
