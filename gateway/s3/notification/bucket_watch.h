#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "firn/metadata/changes.h"
#include "firn/metadata/client.h"

namespace firn::gateway {

/// One client's position in a bucket's change log. metadata/watch.h describes the consumer that keeps the log.
///
/// Threads: one coroutine.
class BucketWatch {
 public:
  BucketWatch(metadata::Client& client, BucketId bucket) : client_(client), bucket_(bucket) {}

  /// Every change after this call is reported.
  Task<> start();
  /// The next changes, if there are any. Errc::consumer_lost: some are gone, because the client was too slow.
  Task<std::vector<metadata::Change>> poll();

 private:
  using Time = std::chrono::steady_clock::time_point;

  Task<std::optional<metadata::ConsumerStatus>> find_consumer();
  Task<> advance_consumer();

  metadata::Client& client_;
  const BucketId bucket_;
  metadata::Position position_;
  metadata::Position marked_;  ///< The position at `marked_at_`.
  Time marked_at_;
};

}  // namespace firn::gateway
