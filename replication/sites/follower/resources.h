#pragma once

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "firn/base/gate.h"
#include "firn/base/metrics.h"
#include "firn/base/thrown_log.h"
#include "firn/base/transfer_window.h"
#include "firn/metadata/recovered_buckets.h"
#include "firn/replication/repair.h"
#include "firn/replication/services.h"

/// The limits that the followers of all buckets share. Threads: io thread 0.
namespace firn::replication::follower {

using SteadyClock = std::chrono::steady_clock;

/// A condition variable for the coroutines of one thread.
class Signal {
 public:
  explicit Signal(const boost::asio::any_io_executor& executor) : timer_(executor, SteadyClock::time_point::max()) {}
  boost::asio::awaitable<void> wait();
  void notify() { timer_.cancel(); }

 private:
  boost::asio::steady_timer timer_;
};

/// The local versions that most recently received some content. An entry is a hint: the version may be gone.
class ContentIndex {
 public:
  const VersionName* find(const std::string& content) const;
  void put(std::string content, VersionName version);

 private:
  std::unordered_map<std::string, VersionName> recent_, older_;
  std::size_t recent_bytes_ = 0;
};

/// Reserved for a page until its size is known.
inline constexpr std::int64_t kPageReserveBytes = 8 << 20;

/// A follower waits for `scans`, `memory`, `window` and `writes` in this order only, so it cannot deadlock.
struct Resources {
  explicit Resources(const Services& parts);

  /// The io threads take turns.
  boost::asio::io_context& next_thread() { return services.runtime.io(++turn % services.runtime.io_threads()); }

  const Services& services;
  Budget scans{8};  ///< Pages of scans that wait for the log to reach their position.
  /// Changes and small bodies that are not committed yet. It also limits the page calls, to 16.
  Budget memory{16 * kPageReserveBytes};
  Budget window{kTransferWindowBytes};
  Budget writes{64};  ///< Bodies from pages and batches that are being written to the drives.
  Budget polls{8};    ///< Long polls. An active bucket that gets none is read again after the next summary.
  std::size_t commits = 0;
  std::size_t turn = 0;
  ContentIndex contents;
  ContentIndex delta_bases;  ///< By Pipeline::folder_of: the last committed version that came as a delta.
  metadata::RecoveredBuckets recovered;

  Counter& changes;
  Counter& received_bytes;
  Counter& shared_bytes;
  Counter& finished_transfers;
  Counter& failures;
};

/// Runs `work` on io thread 0 and inside `gate`, unless that is closed.
inline void spawn(Resources& resources, const std::shared_ptr<Gate>& gate, boost::asio::awaitable<void> work) {
  if (!gate->enter()) return;
  boost::asio::co_spawn(resources.services.runtime.io(0), std::move(work), [gate](const std::exception_ptr& thrown) {
    logs_thrown("site replication")(thrown);
    gate->leave();
  });
}

}  // namespace firn::replication::follower
