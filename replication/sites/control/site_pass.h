#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "control/peer_watch.h"

namespace firn::replication {

/// The work that one node does for the whole site: it merges the set, stores the last contacts, and creates replicas.
///
/// Threads: io thread 0. Call `stop` before destroying it.
class SitePass {
 public:
  SitePass(const Services& services, const PeerWatch& watch) : services_(services), watch_(watch) {}

  /// Waits for no other site. Returns the number of buckets.
  Task<std::size_t> run(const Membership& membership);
  boost::asio::awaitable<void> stop();

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Missing {
    std::string name;
    Uuid uuid;
    bool failed = false;
  };

  Task<> merge(const Membership& membership, const Views& views);
  Task<> store_contacts(const Membership& membership, const SiteView& own);
  void start_creations(const Membership& membership, const Views& peers, const std::shared_ptr<const SiteView>& own);
  boost::asio::awaitable<void> create_all(Member source, Uuid self, std::vector<Missing> missing);
  Task<> create(const Member& source, Uuid self, Missing& missing);

  const Services& services_;
  const PeerWatch& watch_;
  std::map<Uuid, PeerWatch::Seen> stored_;  ///< By peer.
  std::set<Uuid> busy_sources_;
  std::map<Uuid, Time> not_before_;     ///< By bucket: the next attempt to create it.
  std::atomic<bool> stopping_ = false;  ///< `create` runs on any io thread.
};

}  // namespace firn::replication
