#pragma once

#include <cstdint>

#include "firn/base/result.h"

namespace firn::server {

class Node;

/// Deletes the former metadata files of catalog tables that have lost too many shards, and returns their number. A
/// restored backup lists those that expiry has deleted since. On io thread 0.
Task<std::uint64_t> remove_lost_metadata_files(Node& node);

}  // namespace firn::server
