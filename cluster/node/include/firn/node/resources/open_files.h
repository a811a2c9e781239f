#pragma once

#include <cstddef>
#include <cstdint>

#include "firn/config/config.h"

namespace firn::server {

/// Divides the process's file descriptor limit, so that clients and unauthenticated peers cannot starve the drives and
/// the metadata.
struct OpenFiles {
  std::size_t segments = 0;     ///< Kept open on each drive.
  std::size_t peers = 0;        ///< Connections at the shard port.
  std::size_t connections = 0;  ///< For clients: the remainder, up to `connections_max`.
};

/// Connections that a node's shard port must accept: one from each io thread of every other node, and as many again for
/// peers that reconnect before their old connections time out.
std::size_t shard_connections_for(std::size_t nodes, std::size_t io_threads);

/// Errc::invalid_argument, with a message for people, when `limit` is too low to work at all.
Result<OpenFiles> share_open_files(std::uint64_t limit, const config::Config& config);

/// How many files this process may have open.
std::uint64_t open_files_limit();

}  // namespace firn::server
