#include "src/open_reads.h"

namespace firn::objects {

void OpenReads::begin(metadata::GroupId group, std::uint64_t next_freed, Time now) {
  const std::lock_guard lock(mutex_);
  Readers& readers = readers_[{group, next_freed}];
  ++readers.count;
  readers.last_begun = now;
}

void OpenReads::end(metadata::GroupId group, std::uint64_t next_freed) {
  const std::lock_guard lock(mutex_);
  const auto found = readers_.find({group, next_freed});
  if (--found->second.count == 0) readers_.erase(found);
}

std::uint64_t OpenReads::since(metadata::GroupId group, Time now) const {
  const std::lock_guard lock(mutex_);
  for (auto at = readers_.lower_bound({group, 0}); at != readers_.end() && at->first.first == group; ++at) {
    if (now - at->second.last_begun < kAgeMax) return at->first.second;
  }
  return metadata::kNeverFreed;
}

}  // namespace firn::objects
