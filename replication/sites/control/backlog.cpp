#include "control/backlog.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "control/local_buckets.h"
#include "firn/base/try.h"
#include "firn/metadata/consumers.h"

namespace firn::replication {
namespace {

/// Each costs a query. Further backlogs have no size in bytes.
constexpr std::size_t kSizedBacklogsMax = 1'000;

/// Each change has the bucket's running total of bytes. The size stays unknown if the first change is trimmed.
Task<> measure_backlog(metadata::Client& client, const metadata::BoundBucket& written, std::uint64_t cursor,
                       Backlog& backlog) {
  const metadata::ReadChanges query{.bucket = written.binding.bucket, .after = cursor, .limit = 1};
  const auto page = co_await client.read(query);
  if (!page || page->changes.empty()) co_return Unit{};
  using Kind = metadata::Change::Kind;
  const metadata::Change& first = page->changes.front();
  const bool adds_bytes = first.kind == Kind::put || first.kind == Kind::upload_completed;
  backlog.bytes = written.total_bytes - first.total_bytes + (adds_bytes ? first.size_bytes : 0);
  co_return Unit{};
}

}  // namespace

Task<std::vector<std::optional<Backlog>>> read_backlogs(const Services& services,
                                                        const std::vector<AbsentReplica>& replicas) {
  std::vector<std::optional<Backlog>> backlogs(replicas.size());
  if (replicas.empty()) co_return backlogs;
  CO_TRY_LET(const auto rows, co_await metadata::list_all_consumers(services.metadata, metadata::kPeerConsumerPrefix));
  std::map<std::pair<BucketId, std::string>, const metadata::ConsumerStatus*> consumers;
  for (const metadata::ConsumerStatus& row : rows) consumers[{row.consumer.bucket, row.consumer.name}] = &row;

  std::vector<Task<>> measurements;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const metadata::BoundBucket& written = *replicas[i].written;
    const std::string name = std::string(metadata::kPeerConsumerPrefix) + to_string(replicas[i].site);
    const auto found = consumers.find({written.binding.bucket, name});
    if (found == consumers.end()) continue;
    const metadata::Consumer& consumer = found->second->consumer;
    const std::uint64_t cursor = std::min(consumer.cursor.sequence, written.head.sequence);
    Backlog& backlog = backlogs[i].emplace();
    backlog = {.changes = written.head.sequence - cursor, .sync_pending = consumer.scanning};
    if (backlog.changes == 0) {
      backlog.bytes = backlog.seconds = 0;
    } else if (!consumer.lost) {
      backlog.seconds = metadata::lag_seconds(*found->second);
      if (measurements.size() == kSizedBacklogsMax) continue;
      measurements.push_back(measure_backlog(services.metadata, written, cursor, backlog));
    }
  }
  CO_TRY(co_await run_all(services.runtime, std::move(measurements)));
  co_return backlogs;
}

}  // namespace firn::replication
