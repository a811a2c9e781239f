#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/changes.h"

/// The steps that all readers of a change log share. Each reader decides when its work is durable, and how it handles
/// a gap. See docs/internals/decisions/0097.
namespace firn::metadata {

/// Reads a bucket's changes in order. Its position is only in memory.
///
/// Threads: one coroutine.
class ChangeReader {
 public:
  ChangeReader(Client& client, BucketId bucket, Position after) : client_(client), bucket_(bucket), position_(after) {}
  ChangeReader(Client& client, const Consumer& consumer) : ChangeReader(client, consumer.bucket, consumer.cursor) {}

  /// Returns up to `limit` changes, and none beyond `last_sequence`. Errc::consumer_lost if they were trimmed.
  Task<std::vector<Change>> next(std::uint32_t limit, std::uint64_t last_sequence = UINT64_MAX);
  /// The position of the last change that was returned.
  Position position() const { return position_; }
  /// Whether the log had further changes at the last read.
  bool has_more() const { return position_.sequence < head_sequence_; }

 private:
  Client& client_;
  const BucketId bucket_;
  Position position_;
  std::uint64_t head_sequence_ = 0;
};

Task<std::optional<ConsumerStatus>> find_consumer(Client& client, BucketId bucket, std::string name);
/// Reads all pages. `scope` is a bucket or a `group_scope`.
Task<std::vector<ConsumerStatus>> list_consumers(Client& client, BucketId scope, std::string_view name_prefix,
                                                 bool only_with_work = false);
/// The same for all metadata groups.
Task<std::vector<ConsumerStatus>> list_all_consumers(Client& client, std::string_view name_prefix);

/// Moves the consumer to the head of the log, unless it has changed since it was read.
ConsumerChange restart_at_head(const Consumer& consumer);
/// Executes that change, and begins a scan. Errc::revision_mismatch.
Task<> restart_with_scan(Client& client, Consumer consumer);

/// The number of changes after the cursor.
std::uint64_t lag_changes(const ConsumerStatus& status);
/// The age of the first change after the cursor.
std::uint64_t lag_seconds(const ConsumerStatus& status);

}  // namespace firn::metadata
