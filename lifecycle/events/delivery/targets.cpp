#include "firn/events/targets.h"
#include "firn/metadata/replaceable_entries.h"
#include "firn/metadata/sealed_entries.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/this_coro.hpp>
#include <map>
#include <utility>

#include "firn/base/log.h"
#include "firn/metadata/entry_value.h"
#include "sender.h"
#include "stream.h"
#include "target_checks.h"

namespace firn::events {
namespace {

using metadata::ConsumerStatus;
using metadata::EntryChange;

/// Bounds the memory, the connections and the threads of a node.
constexpr std::size_t kTargetsMax = 32;

Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }
Error unknown(const std::string& name) { return rejected("there is no event target " + name); }

Task<metadata::Page<metadata::Entry>> list_entries(metadata::Client& metadata) {
  const metadata::ListEntries query{.scope = metadata::kClusterScope, .kind = std::string(kTargetKind)};
  return metadata::read_replaceable(metadata, query);
}

Task<metadata::Revision> change_target(metadata::Client& metadata, EntryChange change) {
  change.kind = kTargetKind;
  return metadata::change_sealed(metadata, std::move(change));
}

Task<std::vector<ConsumerStatus>> all_streams(metadata::Client& metadata) {
  std::vector<ConsumerStatus> all;
  for (metadata::GroupId group; group.value < metadata.groups(); ++group.value) {
    CO_TRY_LET(const auto streams, co_await list_streams(metadata, group, false));
    all.insert(all.end(), streams.begin(), streams.end());
  }
  co_return all;
}

Task<BucketStatus> bucket_status(metadata::Client& metadata, const ConsumerStatus& status) {
  const Stream stream(metadata, status.consumer.bucket, target_of(status.consumer));
  CO_TRY_LET(const StoredConfiguration current, co_await read_configuration(metadata, status.consumer.bucket));
  CO_TRY_LET(const Gaps gaps, co_await stream.gaps());
  CO_TRY_LET(const StreamState state, state_of(status.consumer));
  const BucketStatus row{.bucket = current.configuration.bucket,
                         .configured = current.configuration.names(stream.target()),
                         .lag_changes = lag_changes(status),
                         .lag_seconds = lag_seconds(status, system_clock_source().now_unix_ms()),
                         .error = state.error,
                         .gaps = gaps.count,
                         .skipped_changes = gaps.changes,
                         .last_gap_ms = gaps.last_ms};
  co_return row;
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
  CO_TRY_LET(const auto page, co_await list_entries(metadata_));
  EntryChange change{EntryChange::Action::put, {}, name, metadata::encode_value(target), metadata::kAbsent};
  if (const auto entry = std::ranges::find(page.rows, name, &metadata::Entry::key); entry != page.rows.end()) {
    if (!options.replace) co_return rejected("event target " + name + " exists already; use --replace to change it");
    Target old = target;
    if (!entry->value.empty()) {
      CO_TRY_LET(old, metadata::decode_value<Target>(entry->value));
    }
    if (old.type != target.type)
      co_return rejected("the type of a target cannot change, because it is part of the ARN");
    change.expected = entry->revision;
  } else if (page.rows.size() >= kTargetsMax) {
    co_return rejected(fmt::format("there cannot be more than {} event targets", kTargetsMax));
  }
  if (options.connect) CO_TRY(co_await try_target(target, &Sender::connect));
  CO_TRY(co_await change_target(metadata_, std::move(change)));
  log::info("stored event target {}", name);
  co_return Unit{};
}

Task<std::uint64_t> Targets::remove(std::string name) {
  CO_TRY_LET(const auto page, co_await list_entries(metadata_));
  const bool exists = std::ranges::find(page.rows, name, &metadata::Entry::key) != page.rows.end();
  CO_TRY_LET(auto streams, co_await all_streams(metadata_));
  std::erase_if(streams, [&name](const ConsumerStatus& status) { return target_of(status.consumer) != name; });
  if (!exists && streams.empty()) co_return unknown(name);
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
  const EntryChange change{.action = EntryChange::Action::remove, .key = name};
  CO_TRY(co_await change_target(metadata_, change));
  log::info("removed event target {}; unprocessed changes: {}", name, discarded);
  co_return discarded;
}

Task<> Targets::check(std::string name) {
  CO_TRY_LET(const auto target, co_await read_target(metadata_, name));
  if (!target) co_return unknown(name);
  co_return co_await try_target(*target, &Sender::check);
}

Task<std::vector<TargetStatus>> Targets::list() {
  std::map<std::string, TargetStatus> by_name;
  CO_TRY_LET(const auto page, co_await list_entries(metadata_));
  for (const metadata::Entry& entry : page.rows) {
    if (entry.value.empty()) {
      co_return metadata::missing_master_key("event target", entry,
                                             "firn event-target add " + entry.key + " --replace");
    }
    CO_TRY_LET(by_name[entry.key].target, metadata::decode_value<Target>(entry.value));
  }
  CO_TRY_LET(const auto streams, co_await all_streams(metadata_));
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
