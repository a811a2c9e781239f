#include "firn/events/targets.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <map>
#include <utility>

#include "firn/base/log.h"
#include "firn/metadata/entry_value.h"
#include "sender.h"
#include "stream.h"

namespace firn::events {
namespace {

using metadata::ConsumerStatus;

Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

Task<BucketStatus> bucket_status(metadata::Client& metadata, const ConsumerStatus& status) {
  const Stream stream(metadata, status.consumer.bucket, target_of(status.consumer));
  CO_TRY_LET(const StoredConfiguration current, co_await read_configuration(metadata, status.consumer.bucket));
  CO_TRY_LET(const Gaps gaps, co_await stream.gaps());
  CO_TRY_LET(const StreamState state, state_of(status.consumer));
  const BucketStatus row{.bucket = current.configuration.bucket,
                         .configured = current.configuration.names(stream.target()),
                         .lag_changes = lag_changes(status),
                         .lag_seconds = lag_seconds(status),
                         .error = state.error,
                         .gaps = gaps.count,
                         .skipped_changes = gaps.changes,
                         .last_gap_ms = gaps.last_ms};
  co_return row;
}

Task<> check_feature_level(metadata::Client& metadata, const TargetType& type) {
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await metadata.read(query));
  if (level >= type.feature_level) co_return Unit{};
  co_return client_error(
      Errc::feature_level_required,
      fmt::format("A {} target needs feature level {}. Run `firn raise-level`.", type.name, type.feature_level));
}

Task<> try_target(const Target& target, Task<> (Sender::*attempt)()) {
  const auto executor = co_await boost::asio::this_coro::executor;
  const auto sender = make_sender(executor, target);
  const Result<> outcome = co_await ((*sender).*attempt)();
  if (!outcome) co_return rejected("the target failed the check: " + outcome.error().detail);
  co_return Unit{};
}

}  // namespace

Task<> Targets::add(std::string name, Target target, AddOptions options) {
  if (!is_target_name(name)) {
    co_return client_error(Errc::invalid_argument,
                           "a target's name has 1 to 48 letters, digits, hyphens and underscores");
  }
  CO_TRY(check_target(target));
  CO_TRY(co_await check_feature_level(metadata_, row_of(kTargetTypes, target.type)));
  CO_TRY_LET(const metadata::Entry entry, co_await kTargetRegistry.prepare_write(metadata_, name, options.replace));
  if (!entry.value.empty()) {
    CO_TRY_LET(const Target old, kTargetRegistry.decode<Target>(entry));
    if (old.type != target.type)
      co_return rejected("the type of a target cannot change, because it is part of the ARN");
  }
  if (options.connect) CO_TRY(co_await try_target(target, &Sender::connect));
  CO_TRY(co_await kTargetRegistry.write(metadata_, entry, metadata::encode_value(target)));
  log::info("stored event target {}", name);
  co_return Unit{};
}

Task<std::uint64_t> Targets::remove(std::string name) {
  CO_TRY_LET(auto streams, co_await metadata::list_all_consumers(metadata_, kConsumerPrefix));
  std::erase_if(streams, [&name](const ConsumerStatus& status) { return target_of(status.consumer) != name; });
  if (streams.empty()) CO_TRY(co_await kTargetRegistry.read(metadata_, name));
  std::vector<std::pair<const ConsumerStatus*, StoredConfiguration>> backlogs;
  for (const ConsumerStatus& status : streams) {
    auto current = co_await read_configuration(metadata_, status.consumer.bucket);
    if (current.code() == Errc::no_such_bucket) continue;
    if (!current) co_return current.error();
    if (current->configuration.names(name)) {
      co_return rejected(fmt::format("bucket {} sends events to {}; change its notification configuration first",
                                     current->configuration.bucket, name));
    }
    backlogs.emplace_back(&status, *std::move(current));
  }
  std::uint64_t discarded = 0;
  for (const auto& backlog : backlogs) {
    const Stream stream(metadata_, backlog.first->consumer.bucket, name);
    CO_TRY(co_await stream.remove(backlog.second));
    discarded += lag_changes(*backlog.first);
  }
  CO_TRY(co_await kTargetRegistry.remove(metadata_, name));
  log::info("removed event target {}; unprocessed changes: {}", name, discarded);
  co_return discarded;
}

Task<> Targets::check(std::string name) {
  CO_TRY_LET(const auto target, co_await read_target(metadata_, name));
  if (!target) co_return kTargetRegistry.not_found(name);
  co_return co_await try_target(*target, &Sender::check);
}

Task<std::vector<TargetStatus>> Targets::list() {
  std::map<std::string, TargetStatus> by_name;
  CO_TRY_LET(const auto targets, co_await kTargetRegistry.read_all<Target>(metadata_));
  for (const auto& [name, target] : targets) by_name[name].target = target;
  CO_TRY_LET(const auto streams, co_await metadata::list_all_consumers(metadata_, kConsumerPrefix));
  for (const ConsumerStatus& status : streams) {
    auto row = co_await bucket_status(metadata_, status);
    if (row.code() == Errc::no_such_bucket) continue;
    if (!row) co_return row.error();
    by_name[target_of(status.consumer)].buckets.push_back(*std::move(row));
  }
  std::vector<TargetStatus> all;
  for (auto& [name, status] : by_name) {
    status.name = name;
    std::ranges::sort(status.buckets, {}, &BucketStatus::bucket);
    all.push_back(std::move(status));
  }
  co_return all;
}

}  // namespace firn::events
