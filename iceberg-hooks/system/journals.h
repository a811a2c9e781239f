#pragma once

#include <chrono>
#include <map>
#include <vector>

#include "context.h"
#include "firn/gateway/journal.h"
#include "firn/jobs/job.h"

namespace firn::iceberg::system {

/// Writes the journals of the buckets in the metadata groups that this node leads.
///
/// Threads: io thread 0. A former leader may still be writing, which the tables' marks make harmless.
class Journals {
 public:
  /// `context` must outlive this object.
  explicit Journals(const Context& context) : context_(context) {}

  jobs::Job job();
  /// For the journals of all groups.
  Task<std::vector<SystemTables::Trouble>> list_troubles() const;

 private:
  struct Memory {
    unsigned failures = 0;
    std::chrono::steady_clock::time_point checked_at = {};  // For a gap, and for rows to expire.
  };
  using Memories = std::map<BucketId, Memory>;

  Task<jobs::Outcome> step(jobs::Run& run);
  /// Returns whether changes are left.
  Task<bool> serve(const metadata::ConsumerStatus& listed, Memory& memory);
  Task<bool> advance(gateway::Journal& journal, Memory& memory);

  const Context& context_;
  std::map<metadata::GroupId, Memories> memories_;
};

}  // namespace firn::iceberg::system
