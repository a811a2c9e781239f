#pragma once

#include <memory>
#include <vector>

#include "files/posix_file.h"
#include "firn/metadata/node.h"
#include "log/log_set.h"
#include "log/raft_log.h"

namespace firn::metadata {

/// The log of a stopped cluster node. Its locks keep the node from starting.
struct StoppedLog {
  std::vector<PosixFile> locks;
  std::unique_ptr<LogSet> set;
  std::unique_ptr<RaftLog> log;
};
/// Errc::already_exists while the node runs, not_found for drives without a cluster's metadata.
Result<StoppedLog> open_stopped(const Node::Options& options);
/// Makes the node the only member, and these drives' contents authoritative. See RaftLog.
Result<> stand_alone(const Node::Options& options, UnixMs now, std::string_view leap);

}  // namespace firn::metadata
