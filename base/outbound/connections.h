#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <list>

#include "firn/outbound/client.h"

namespace firn::outbound {

class Transfer;

/// Limits the requests that one client has under way, and serves those that wait in order.
///
/// Threads: one io thread.
class Connections {
 public:
  using Time = std::chrono::steady_clock::time_point;

  /// The right to use one connection, from `acquire` until `release` or its destruction.
  class Slot {
   public:
    explicit Slot(Connections& owner) : owner_(owner), wake_(owner.executor_) {}
    ~Slot() { release(); }
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;

    /// Errc::slow_down if too many requests wait, or at the deadline. Errc::cancelled after `close`.
    Task<> acquire(Time deadline);
    void release();
    /// From now on a waiting request may abort `transfer` and take the slot. Null ends that.
    void set_idle(Transfer* transfer);

   private:
    friend class Connections;
    Connections& owner_;
    boost::asio::steady_timer wake_;
    bool held_ = false;
    Transfer* idle_ = nullptr;
    Time idle_since_;
  };

  Connections(boost::asio::any_io_executor executor, const Target& target);
  void close();
  bool closed() const { return closed_; }

 private:
  void grant();
  void evict_idle();

  const boost::asio::any_io_executor executor_;
  const std::size_t held_max_, waiting_max_;
  std::list<Slot*> held_, waiting_;
  bool closed_ = false;
};

}  // namespace firn::outbound
