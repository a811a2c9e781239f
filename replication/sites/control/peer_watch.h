#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "control/site_view.h"

namespace firn::replication {

/// The time between two passes over that many buckets. It keeps their cost at a few percent of a core.
std::chrono::microseconds pass_interval(std::size_t buckets);

/// Polls the summaries of the peers for all jobs of a node. Each peer has its own loop, so a hanging one delays no
/// other.
///
/// Threads: io thread 0. Memory: one summary for each peer.
class PeerWatch {
 public:
  explicit PeerWatch(const Services& services) : services_(services) {}

  /// The loops run while there is a user. `release` by the last one waits for their end.
  void acquire() { ++users_; }
  boost::asio::awaitable<void> release();
  /// Starts, updates and ends loops to match the peers. Only for users.
  void track(const Membership& membership);

  /// The peers whose latest poll succeeded.
  Views views() const;
  /// Rises whenever `views` changes.
  std::uint64_t generation() const { return generation_; }

  struct Seen {
    std::shared_ptr<const SiteView> view;  ///< Null before the first contact.
    UnixMs time_ms = 0;
    bool reachable = false;
  };
  Seen last_seen(const Uuid& peer) const;

 private:
  struct Loop {
    explicit Loop(boost::asio::io_context& io) : timer(io) {}
    Member peer;
    Uuid set;
    bool wanted = true;
    Seen seen;
    std::uint64_t view_revision = 0;  ///< The revision of `peer` when `seen.view` was read.
    std::string problem;
    boost::asio::steady_timer timer;
  };
  boost::asio::awaitable<void> run(Loop& loop);
  Task<> poll(Loop& loop);

  const Services& services_;
  std::map<Uuid, Loop> loops_;
  std::size_t users_ = 0;
  std::uint64_t generation_ = 0;
  metadata::Revision tracked_ = metadata::kAbsent;
};

/// Returns when `done` is true. For waits that are rare and short.
template <class Condition>
boost::asio::awaitable<void> wait_until(Runtime& runtime, Condition done) {
  boost::asio::steady_timer timer(runtime.io(0));
  while (!done()) {
    timer.expires_after(std::chrono::milliseconds(5));
    co_await timer.async_wait(boost::asio::use_awaitable);
  }
}

}  // namespace firn::replication
