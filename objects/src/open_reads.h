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

/// Readers that are open, by where the freed queue of their metadata group ended when they found their record: of what
/// was freed before they need nothing, of what was freed since perhaps all. No clock.
///
/// Threads: any; a mutex is held for a few instructions. Memory: an entry for each place of a queue that open readers
/// have.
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

/// Counts for as long as it is there.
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
