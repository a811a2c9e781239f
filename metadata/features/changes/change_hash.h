#pragma once

#include <cstdint>

#include "firn/metadata/changes.h"

/// The hash chain of the change log. Its inputs are a format: docs/internals/formats/change-log.md.
namespace firn::metadata {

/// Covers all that a client can read of the version. Leaves out its order, slices and tier.
std::uint64_t hash_record(const Object& record);

/// The hash of the change's position, which follows the position with the hash `previous`.
std::uint64_t hash_change(std::uint64_t previous, const Change& change);

/// Starts a new chain after a time in which changes were not logged.
std::uint64_t hash_restart(std::uint64_t previous, const VersionOrder& order, std::uint64_t request_id);

}  // namespace firn::metadata
