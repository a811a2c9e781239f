#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <vector>

#include "files/posix_file.h"
#include "files/reserve.h"
#include "firn/metadata/node.h"
#include "server/gatekeeper.h"
#include "server/local_client.h"
#include "server/maintenance.h"
#include "server/replica.h"

namespace firn::metadata {

/// The metadata tier over the drives of one machine.
class LocalNode : public Node {
 public:
  LocalNode(Runtime& runtime, Options options, Events events);
  ~LocalNode() override;

  Result<> open();
  /// Initialises new drives with the rows that `fill` writes to an empty store.
  Result<> restore(const std::function<Result<>(RocksStore&)>& fill);

  /// A snapshot of the state, bound to one thread. While it is held, the node neither stops nor replaces the state.
  struct HeldState {
    Gatekeeper::Pass pass;
    std::shared_lock<std::shared_mutex> use;
    RocksReader reader;
  };
  /// The state includes all writes acknowledged so far. Blocks: not for io threads.
  Result<std::unique_ptr<HeldState>> hold_state();

  Client& client() override { return *client_; }
  LocalClient& local_client() { return *client_; }
  Status status() const override;
  void drive_failed(DriveIndex drive) override { maintenance_->drive_failed(drive); }
  void drive_returned(DriveIndex drive, std::filesystem::path directory) override;
  bool retire_drive(DriveIndex drive) override { return maintenance_->retire_drive(drive); }
  Task<> raise_level_to(std::uint32_t most) override;
  Task<> backup(std::filesystem::path file) override;
  Task<VerifyReport> verify() override;
  void stop() override;

 protected:
  /// Hooks that a cluster node overrides.
  virtual bool is_cluster() const { return false; }
  virtual Result<> prepare_log(const std::vector<LogSet::Drive>&) { return {}; }  ///< Before the state is opened.
  virtual Result<> open_log(const std::vector<LogSet::Drive>& members);           ///< After it.
  virtual void start();
  virtual void batch_applied();
  void look_for_members();
  virtual bool may_begin() const { return true; }      ///< Whether the local state is known to be the newest.
  virtual Clock& command_clock() { return clock_; }    ///< The source of command timestamps.
  virtual bool time_is_known() const { return true; }  ///< Whether that clock is reliable yet.
  /// Whether a command may move the state's time back to that clock.
  virtual bool may_reset_time() const { return true; }

 private:
  std::uint32_t known_level() const { return options_.feature_level == 0 ? kFeatureLevel : options_.feature_level; }
  Result<> lock_drives();
  Result<> lock_drive(const LogSet::Drive& drive);
  void unlock_drive(DriveIndex drive);
  Result<> clear_drives();
  /// Opens state and log with the state of one member, the authority.
  Result<> open_from(const LogSet::Drive& authority, const std::vector<LogSet::Drive>& members);
  Result<> open_state(const LogSet::Drive& authority);
  Result<> open_from_any();
  /// Brings the other members' copies of the state to the authority's, and records the members that are left.
  Result<std::vector<std::string>> fill_state(const LogSet::Drive& drive);
  Result<> gather_members();
  void close();
  void drive_lost(DriveIndex drive, const Error& why);
  Result<VerifyReport> verify_now();

 protected:
  Runtime& runtime_;
  const Options options_;
  const Events events_;
  Clock& clock_;
  Gatekeeper gatekeeper_;
  /// Guards the accessors that read the log. It closes last: the node's own threads call them while they stop.
  mutable Gatekeeper accessors_;
  std::mutex locks_mutex_;
  /// Guarded by locks_mutex_. A removed drive is unlocked so that it can be unmounted.
  std::map<DriveIndex, PosixFile> locks_;
  Reserve reserve_;
  std::unique_ptr<LogSet> set_;
  std::unique_ptr<StateMirror> mirror_;
  std::unique_ptr<RocksStore> store_;
  std::unique_ptr<StateGuard> guard_;
  std::atomic<StateGuard*> healer_{nullptr};  ///< RocksDB's threads may request repairs before the guard exists.
  std::unique_ptr<Replica> replica_;
  std::unique_ptr<DriveLog> log_;
  std::unique_ptr<Maintenance> maintenance_;
  std::atomic<Maintenance*> notified_{nullptr};
  std::unique_ptr<LocalClient> client_;
  bool stopped_ = false;
};

}  // namespace firn::metadata
