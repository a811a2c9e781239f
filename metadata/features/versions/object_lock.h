#pragma once

#include "firn/metadata/versions.h"

/// The rules of object lock, as pure functions. `command_ms` is the proposer's clock, or 0 if it is unknown. At time 0
/// no retention has ended and none can begin.
namespace firn::metadata {

bool has_lock(const Attributes& attributes);

/// Errc::invalid_request.
Result<> expect_object_lock(const Versioning& versioning);

/// Checks the lock that a write asks for, if any. Errc::invalid_request, invalid_argument, slow_down (at time 0).
Result<> check_requested_lock(const Versioning& versioning, const Attributes& attributes, UnixMs command_ms);

/// Errc::invalid_argument, invalid_retention_period.
Result<> check_default_retention(const DefaultRetention& rule);

/// The retention of a new version that asks for none. Errc::slow_down at time 0.
Result<Retention> default_retention(const DefaultRetention& rule, UnixMs command_ms);

/// Errc::object_locked if retention or a legal hold protects the version.
Result<> check_removable(const Attributes& version, UnixMs command_ms, bool bypass_governance);

/// Errc::object_locked if the change shortens retention that is in force, or changes its mode.
Result<> check_retention_change(const Retention& before, const Retention& after, UnixMs command_ms,
                                bool bypass_governance);

}  // namespace firn::metadata
