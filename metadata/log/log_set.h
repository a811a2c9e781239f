#pragma once

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "firn/base/buffer.h"
#include "firn/base/ids.h"
#include "firn/base/result.h"
#include "firn/metadata/node.h"

namespace firn::metadata {

/// A record has room for this many members, and as many retired drives.
inline constexpr std::size_t kLogSetDrivesMax = 64;

/// Which drives hold log and state: docs/internals/formats/log-set.md.
struct LogSetRecord {
  std::uint16_t drives = 0;  ///< n: falls when one is retired.
  std::uint16_t losses = 0;  ///< m
  std::uint64_t number = 0;
  std::uint64_t incarnation = 0;
  Uuid identity;
  std::vector<DriveIndex> members;  ///< Rising.
  /// Oldest first. They no longer count towards n, and are ignored if configured again.
  std::vector<DriveIndex> retired;
  /// A forced membership change of several groups is in progress, and blocks startup.
  bool forcing = false;

  bool has(DriveIndex drive) const;
  bool has_retired(DriveIndex drive) const;
  std::size_t full_size(std::size_t living) const { return std::min<std::size_t>(losses + std::size_t{1}, living); }
};

/// Encodes and decodes a record's page. Decoding yields nothing without a valid record. Errc::unsupported_version.
std::string make_log_set_page(const LogSetRecord& record);
Result<std::optional<LogSetRecord>> parse_log_set_page(ByteView page);

/// The record of the drive at `directory` that counts, or nothing. Errc::unsupported_version.
Result<std::optional<LogSetRecord>> read_log_set(const std::filesystem::path& directory);
Result<> write_log_set(const std::filesystem::path& directory, const LogSetRecord& record);

/// Keeps the record of the log set on every living drive, and decides at start which one counts.
///
/// Threads: any. Changes are made one after another, each under a lock held while drives are written.
/// Durability: a change that returned is on every living drive, and on n - m of them at least.
class LogSet {
 public:
  using Drive = Node::Drive;
  struct Options {
    std::vector<Drive> drives;  ///< The drives that are present.
    std::uint16_t drive_count = 0;
    std::uint16_t losses = 0;  ///< Fewer are tolerated while the node has no more drives than this.
    std::function<bool(DriveIndex)> is_preferred = {};  ///< As in Node::Options.
  };
  /// Called without the lock, after the drive was recorded out of the set.
  using DriveFailed = std::function<void(DriveIndex, const Error&)>;

  /// Finds the record that counts, or begins formatting. Changes nothing on drives that were formatted before.
  static Result<std::unique_ptr<LogSet>> open(Options options);

  /// Formatting is unfinished, so log and state start empty.
  bool fresh() const { return fresh_; }
  /// Whether the last start may have used only drives that are now absent. Log and state could then miss acknowledged
  /// writes. Cleared by `begin` or `outrank`.
  bool perhaps_old() const { return perhaps_old_; }
  /// The first record of this process: the members that are left, and a new incarnation.
  Result<> begin(const std::vector<DriveIndex>& members);

  /// Replaces `begin` once a possibly stale log has caught up. From then on, the records on missing drives are
  /// superseded. Until then, a start with those drives can still determine the newest copy.
  Result<> outrank(UnixMs now);

  /// Between starts: records LogSetRecord::forcing.
  Result<> note_forcing(bool forcing);

  /// Removes a failed or missing drive. Errc::durability_unavailable if too few remain, after which nothing may be
  /// acknowledged.
  Result<> drop(DriveIndex drive, const Error& why);
  /// Makes a living drive, which must hold log and state, a member.
  Result<> add(DriveIndex drive);
  /// Ends a drive's membership, and leaves it among the living. Another member must remain.
  Result<> release(DriveIndex drive);
  /// Reports a returned, replaced or new drive. It receives the record and may then become a member. This is deferred
  /// while the local log may be stale.
  Result<> returned(Drive drive);
  /// Removes a drive permanently, so that later starts do not need it. Idempotent. Errc::durability_unavailable while
  /// no other drive has log and state.
  Result<> retire(DriveIndex drive);

  LogSetRecord record() const;
  std::vector<Drive> living() const;
  /// The same, with the preferred drives first.
  std::vector<Drive> candidates() const;
  bool is_preferred(DriveIndex drive) const { return is_preferred_ && is_preferred_(drive); }
  /// The live members.
  std::vector<Drive> present_members() const;
  /// Changes with every record.
  std::uint64_t number() const { return number_.load(std::memory_order_acquire); }
  bool broken() const { return broken_.load(std::memory_order_acquire); }
  void on_drive_failed(DriveFailed call) { drive_failed_ = std::move(call); }

 private:
  using Failed = std::vector<std::pair<DriveIndex, Error>>;
  explicit LogSet(const Options& options);
  Result<> find(const Options& options);
  void settle_count(std::size_t named);
  /// Sets the drive count, and the configured number of tolerated losses as far as the count allows.
  void count(std::size_t drives);
  std::size_t living_min() const { return std::size_t{record_.drives} - record_.losses; }
  Result<> format(const Options& options);
  /// Records `record_` under the next number. Failing drives are taken out too. Holds the lock.
  Result<> write(Failed& failed);
  void report(const Failed& failed);
  /// Runs `work` under the lock, then reports failed drives without it.
  template <class Work>
  Result<> change(Work work);

  mutable std::mutex mutex_;
  LogSetRecord record_;
  std::map<DriveIndex, std::filesystem::path> living_;
  std::map<DriveIndex, std::filesystem::path> late_;  ///< Drives that become live at `outrank`.
  const std::uint16_t losses_;
  const std::function<bool(DriveIndex)> is_preferred_;
  bool fresh_ = false;
  std::atomic<bool> perhaps_old_{false};
  std::atomic<std::uint64_t> number_{0};
  std::atomic<bool> broken_{false};
  DriveFailed drive_failed_;
};

}  // namespace firn::metadata
