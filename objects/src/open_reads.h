#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "firn/metadata/groups.h"
#include "firn/metadata/model.h"

namespace firn::objects {

/// Tracks open readers by the end of their group's free queue at lookup time. A reader needs no extent freed earlier,
/// but may need any freed later. No clock.
///
/// Threads: any; a mutex is held for a few instructions. Memory: one entry per queue position with open readers.
class OpenReads {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// How long a reader delays reclamation. Reading 5 GiB at 1 MB/s takes 90 minutes, but a trickling client must not
  /// pin the space of everything deleted meanwhile.
  static constexpr std::chrono::hours kAgeMax{4};

  void begin(metadata::GroupId group, std::uint64_t next_freed, Time now);
  void end(metadata::GroupId group, std::uint64_t next_freed);
  /// The lowest sequence under which something was freed, or will be, that a reader may need; kNeverFreed without one.
  std::uint64_t since(metadata::GroupId group, Time now) const;

 private:
  struct Readers {
    std::size_t count = 0;
    Time last_begun{};
  };
  mutable std::mutex mutex_;
  std::map<std::pair<metadata::GroupId, std::uint64_t>, Readers> readers_;  // Guarded by mutex_.
};

/// Counts as an open read for its lifetime.
class OpenRead {
 public:
  OpenRead(std::shared_ptr<OpenReads> all, metadata::GroupId group, std::uint64_t next_freed)
      : all_(std::move(all)), group_(group), next_freed_(next_freed) {
    all_->begin(group_, next_freed_, std::chrono::steady_clock::now());
  }
  ~OpenRead() { all_->end(group_, next_freed_); }
  OpenRead(const OpenRead&) = delete;
  OpenRead& operator=(const OpenRead&) = delete;

 private:
  const std::shared_ptr<OpenReads> all_;
  const metadata::GroupId group_;
  const std::uint64_t next_freed_;
};

}  // namespace firn::objects
