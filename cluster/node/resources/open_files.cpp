#include "firn/node/resources/open_files.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>

#include "firn/volume/drive.h"
#include "firn/volume/shard_server.h"

namespace firn::server {
namespace {

/// Rings, timers and queues of the threads, logs, listening sockets, and files that are open for a moment.
constexpr std::uint64_t kProcessFiles = 256;
/// Per metadata group: the tables that its store keeps open.
constexpr std::uint64_t kMetadataGroup = 512;
/// Per metadata group and log drive in a cluster: 12 GiB in 32 MiB files, which are all open while the log is retained
/// for a lagging node.
constexpr std::uint64_t kMetadataLog = 400;
constexpr std::uint64_t kMetadataLogs = 2;
/// Per drive: 64 index tables, segments being written, and the metadata log and state.
constexpr std::uint64_t kDrive = 128;
/// For the metadata port: unauthenticated peers, and peers that reconnect before their old connection times out.
constexpr std::uint64_t kMetadataPort = 512;
/// To each other node: one for metadata, and one for shards from each thread. At least this many are set aside.
constexpr std::uint64_t kNodeMin = 32;
/// An io thread's event loop, ring and listener. kProcessFiles includes those of the first kIoThreadsIncluded.
constexpr std::uint64_t kIoThread = 6;
constexpr std::uint64_t kIoThreadsIncluded = 16;
/// Other nodes may have more io threads than this one. Where descriptors are plentiful, allow for this many on each.
constexpr std::size_t kPeerThreadsAllowedFor = 256;

/// Lower limits. With fewer descriptors, files would be opened and closed constantly.
constexpr std::uint64_t kSegmentsMin = 16;
constexpr std::uint64_t kPeersMin = 256;
constexpr std::uint64_t kConnectionsMin = 64;

}  // namespace

std::size_t shard_connections_for(std::size_t nodes, std::size_t io_threads) {
  return (std::max<std::size_t>(nodes, 1) - 1) * io_threads * 2;
}

Result<OpenFiles> share_open_files(std::uint64_t limit, const config::Config& config) {
  const std::uint64_t drives = config.drives.size();
  const std::uint64_t threads = config.io_threads;
  std::uint64_t reserve =
      kProcessFiles + drives * kDrive + (std::max(threads, kIoThreadsIncluded) - kIoThreadsIncluded) * kIoThread;
  OpenFiles files;
  if (config.cluster) {
    const std::size_t nodes = config.cluster->nodes.size();
    const std::uint64_t ample =
        std::max(volume::ShardServer::Options{}.connections_max, shard_connections_for(nodes, kPeerThreadsAllowedFor));
    files.peers = std::max(shard_connections_for(nodes, threads), std::clamp(limit / 8, kPeersMin, ample));
    const std::uint64_t group = kMetadataGroup + std::min(drives, kMetadataLogs) * kMetadataLog;
    reserve +=
        config.cluster->metadata_groups * group + kMetadataPort + nodes * std::max(kNodeMin, threads + 1) + files.peers;
  } else {
    reserve += kMetadataGroup;
  }
  const std::uint64_t needed = reserve + drives * kSegmentsMin + kConnectionsMin;
  // The budget is rarely used in full. Half of it serves a few clients, though without a guarantee.
  if (limit < needed / 2) {
    return client_error(Errc::invalid_argument,
                        fmt::format("this process may have {} files open, and needs {} with {} drives: raise the limit "
                                    "(LimitNOFILE= of systemd, ulimit -Hn of a shell)",
                                    limit, needed, drives));
  }
  const std::uint64_t left = std::max(limit, needed) - reserve;
  files.segments = std::min<std::uint64_t>(volume::Drive::Options{}.open_segments_max,
                                           std::max(kSegmentsMin, left / 2 / std::max<std::uint64_t>(drives, 1)));
  const std::uint64_t clients = limit < needed ? limit / 4 : left - drives * files.segments;
  files.connections = std::min<std::uint64_t>(config.connections_max, clients);
  return files;
}

std::uint64_t open_files_limit() {
  rlimit limit{};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

}  // namespace firn::server
