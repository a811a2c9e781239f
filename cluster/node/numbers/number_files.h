#pragma once

#include <boost/asio/awaitable.hpp>
#include <filesystem>
#include <optional>
#include <vector>

#include "firn/cluster/membership/numbering.h"

namespace firn::server {

struct NodeServices;

// The file firn.node on each drive: docs/internals/formats/node-numbers.md. All but the last function block.

/// The newest copy; nothing if no drive has one. Errc::invalid_argument if the drives belong to different nodes.
Result<std::optional<Numbering>> read_numbering(const std::vector<std::filesystem::path>& drives);
Result<> write_numbering(const std::filesystem::path& drive, const Numbering& numbering);

/// Deletes Firn's files from the drives of a retired node. It can be repeated after an interruption.
/// Errc::invalid_argument, and nothing is deleted, if a drive does not name that node or is in use.
Result<> erase_retired_drives(const std::vector<std::filesystem::path>& drives, const Numbering& retired);

/// Keeps the file current on all open drives. Runs on io thread 0 until the node closes.
boost::asio::awaitable<void> keep_number_files(const NodeServices& node);

}  // namespace firn::server
