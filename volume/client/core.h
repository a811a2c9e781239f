#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <vector>

#include "admission.h"
#include "firn/base/runtime.h"
#include "firn/volume/client.h"
#include "read_health.h"
#include "slow_watch.h"
#include "view.h"

namespace firn::volume {

/// State shared by all writers and readers of one client. They own it jointly, so that work in flight can finish after
/// the client is destroyed.
///
/// Threads: any io thread; `connect`, `install_map` and `map` from any thread. Each io thread has its own view, and
/// checks a shared generation number for staleness, so threads do not contend.
class Core : public std::enable_shared_from_this<Core> {
 public:
  using SteadyTime = std::chrono::steady_clock::time_point;

  Core(Runtime& runtime, Client::Options options, Client::Events events);

  void connect(DriveIndex drive, std::shared_ptr<DriveService> service);
  void install_map(std::shared_ptr<const ClusterMap> map);
  void avoid(std::set<DriveIndex> drives);
  std::shared_ptr<const ClusterMap> map() const;
  /// Disables events, because their receiver is about to be destroyed.
  void silence() { silent_.store(true); }

  /// The calling io thread's newest view. Copy the pointer to keep the view over a suspension.
  const std::shared_ptr<const View>& view();
  /// False when no map newer than `version` came before `deadline`.
  boost::asio::awaitable<bool> wait_for_map(std::uint64_t version, SteadyTime deadline);

  /// The calling io thread's executor.
  boost::asio::io_context::executor_type executor() { return here().io->get_executor(); }
  ReadHealth& health() { return here().health; }
  SlowWatch& slow_watch() { return *here().slow_watch; }

  Admission& admission() { return *admission_; }
  Admission& read_budget() { return *read_budget_; }
  /// The budget for bypassing slow drives while stalled readers hold the read budget. Used only for data that a caller
  /// is waiting for, and released as soon as the other drives respond.
  Admission& detour_budget() { return *detour_budget_; }
  const Client::Options& options() const { return options_; }

  /// Reports the failure of a drive that is in. Errors from drives that are out are ignored.
  void drive_failed(DriveIndex drive, const Error& failure);
  void record_damaged(const DamagedRecord& record);

  /// Picks a set for a new extent, round-robin. Sets with all drives in come first, and sets with a full drive last.
  /// Null if none is writable.
  const StripeSet* choose_set(const View& view);
  /// The drive has no room: new extents of all threads go to sets without it for a while. False: there are none,
  /// and none are expected.
  bool drive_is_full(DriveIndex drive);

 private:
  struct alignas(64) Thread {
    explicit Thread(boost::asio::io_context& context)
        : io(&context), slow_watch(std::make_shared<SlowWatch>(context)) {}
    boost::asio::io_context* io;
    std::uint64_t generation = 0;
    std::shared_ptr<const View> view;
    std::list<boost::asio::steady_timer*> map_waiters;  // Cancelled when a map arrives.
    ReadHealth health;
    std::shared_ptr<SlowWatch> slow_watch;  // Shared with its own timer.
    std::size_t turn = 0;
  };
  struct FullDrive {
    DriveIndex drive;
    SteadyTime since, until;
  };

  Thread& here();
  std::vector<DriveIndex> full_drives();
  /// Null when all have a full drive, as far as we know.
  const StripeSet* find_room(const View& view, std::size_t turn);
  void replace_view(std::shared_ptr<const View> view);

  const Client::Options options_;
  const Client::Events events_;
  std::atomic<bool> silent_{false};
  // Shared with wake-ups they have posted to other threads.
  std::shared_ptr<Admission> admission_;
  std::shared_ptr<Admission> read_budget_;
  std::shared_ptr<Admission> detour_budget_;
  std::vector<std::unique_ptr<Thread>> threads_;

  mutable std::mutex mutex_;
  std::shared_ptr<const View> newest_;        // GUARDED_BY(mutex_)
  bool has_map_ = false;                      // GUARDED_BY(mutex_)
  std::atomic<std::uint64_t> generation_{1};  // The generation of newest_. Written under the mutex.

  std::vector<FullDrive> full_drives_;           // GUARDED_BY(mutex_)
  std::atomic<SteadyTime> none_is_full_from_{};  // Written under the mutex; spares writers taking it.
};

}  // namespace firn::volume
