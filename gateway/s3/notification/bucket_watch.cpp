#include "s3/notification/bucket_watch.h"

#include <string>
#include <utility>

#include "firn/base/clock.h"
#include "firn/base/try.h"
#include "firn/metadata/consumers.h"
#include "firn/metadata/watch.h"

namespace firn::gateway {
namespace {

constexpr int kStartAttemptsMax = 5;
/// Bounds a watch's memory to about 1 MiB.
constexpr std::uint32_t kChangesPerPoll = 200;

/// Whether the consumer may be removed before a new client has moved it.
bool is_stale(const metadata::ConsumerStatus& status) {
  const std::chrono::milliseconds age(system_clock_source().now_unix_ms() - status.oldest_ms);
  return status.consumer.lost || (status.oldest_ms != 0 && age > metadata::kWatchAbandoned - 3 * metadata::kWatchLag);
}

}  // namespace

Task<std::optional<metadata::ConsumerStatus>> BucketWatch::find_consumer() {
  return metadata::find_consumer(client_, bucket_, std::string(metadata::kWatchConsumer));
}

Task<> BucketWatch::start() {
  for (int attempt = 0; attempt < kStartAttemptsMax; ++attempt) {
    CO_TRY_LET(const auto status, co_await find_consumer());
    if (status && !is_stale(*status)) {
      position_ = marked_ = status->head;
      marked_at_ = std::chrono::steady_clock::now();
      co_return Unit{};
    }
    using Action = metadata::ConsumerChange::Action;
    metadata::ChangeConsumers command{.bucket = bucket_};
    command.consumers.push_back({.action = status ? Action::restart : Action::add,
                                 .name = std::string(metadata::kWatchConsumer),
                                 .expected = status ? status->consumer.revision : metadata::kAbsent});
    const auto changed = co_await client_.execute(command);
    if (!changed && changed.code() != Errc::revision_mismatch) co_return changed.error();
  }
  co_return Errc::slow_down;
}

Task<std::vector<metadata::Change>> BucketWatch::poll() {
  if (std::chrono::steady_clock::now() - marked_at_ >= metadata::kWatchLag) CO_TRY(co_await advance_consumer());
  metadata::ChangeReader reader(client_, bucket_, position_);
  auto changes = co_await reader.next(kChangesPerPoll);
  position_ = reader.position();
  co_return changes;
}

Task<> BucketWatch::advance_consumer() {
  CO_TRY_LET(const auto status, co_await find_consumer());
  if (!status || status->consumer.lost) co_return Errc::consumer_lost;
  if (marked_.sequence > status->consumer.cursor.sequence) {
    metadata::AdvanceConsumer command{bucket_, status->consumer};
    command.consumer.cursor = marked_;
    const auto advanced = co_await client_.execute(command);
    if (!advanced && advanced.code() != Errc::revision_mismatch) co_return advanced.error();
  }
  marked_ = position_;
  marked_at_ = std::chrono::steady_clock::now();
  co_return Unit{};
}

}  // namespace firn::gateway
