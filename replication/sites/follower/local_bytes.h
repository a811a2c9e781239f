#pragma once

#include <cstdint>

#include "firn/metadata/replay.h"
#include "follower/pipeline.h"

/// A record does not prove that its bytes exist: a restore, lost drives or a tier may have left it without them.
namespace firn::replication::follower {

enum class ReadDepth : std::uint8_t { last_byte, all_bytes };

/// Reads a version from the drives and from its tier. False if it is gone or damaged. Errc::tier_unavailable,
/// cancelled. On any io thread.
Task<bool> can_read(const Pipeline& pipeline, metadata::SharedVersion version, ReadDepth depth);

}  // namespace firn::replication::follower
