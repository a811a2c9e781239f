#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "firn/volume/remote_drives.h"
#include "remote/dial.h"
#include "remote/link.h"

namespace firn::volume {

/// One peer: its status, and one link per io thread.
///
/// Threads: any, unless noted. Shared by its owner and its drives, which may be released in any order.
class Peer : public std::enable_shared_from_this<Peer> {
 public:
  Peer(Runtime& runtime, std::shared_ptr<Dial> dial, std::shared_ptr<const RemoteDrives::Events> events);

  NodeId node() const { return dial_->node(); }
  Runtime& runtime() const { return runtime_; }
  const RemoteDrives::Options& options() const { return dial_->options(); }
  /// Begins to watch it.
  void start();
  void move_to(PeerAddress address);
  PeerStatus status() const;
  /// Closes its connections, and prevents new ones.
  Task<> stop();

  /// Sends `call` over the calling io thread's link.
  boost::asio::awaitable<void> ask(Call& call);

 private:
  Link& link(std::size_t thread);  ///< On that io thread.
  static Task<> stop_link(std::shared_ptr<Peer> self, std::size_t thread);
  // Events from the watching link, on the first io thread.
  void seen(const std::vector<wire::ServedDrive>& drives);
  void lost(const Error& why, Link::Loss how);
  void forget_links(const Error& why);
  bool is_news(const std::string& why, bool left);

  Runtime& runtime_;
  const std::shared_ptr<Dial> dial_;
  const std::shared_ptr<const RemoteDrives::Events> events_;  // Shared with the other peers.
  std::vector<std::shared_ptr<Link>> links_;                  ///< Each its io thread's.
  std::map<DriveIndex, wire::ServedDrive> drives_;            ///< The first io thread's.
  std::set<std::string> said_;                                ///< The connection errors that are already logged.
  mutable std::mutex mutex_;
  PeerStatus status_;
};

}  // namespace firn::volume
