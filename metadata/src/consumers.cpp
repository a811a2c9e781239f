#include "firn/metadata/consumers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "firn/base/clock.h"

namespace firn::metadata {

Task<std::vector<Change>> ChangeReader::next(std::uint32_t limit, std::uint64_t last_sequence) {
  if (position_.sequence >= last_sequence) co_return std::vector<Change>();
  const std::uint64_t count = std::min<std::uint64_t>(last_sequence - position_.sequence, limit);
  const ReadChanges query{bucket_, position_.sequence, static_cast<std::uint32_t>(count)};
  CO_TRY_LET(ChangePage page, co_await client_.read(query));
  head_sequence_ = page.head.sequence;
  if (!page.changes.empty()) position_ = page.changes.back().position;
  co_return std::move(page.changes);
}

Task<std::optional<ConsumerStatus>> find_consumer(Client& client, BucketId bucket, std::string name) {
  const ListConsumers query{.scope = bucket, .name_prefix = std::move(name), .limit = 1};
  CO_TRY_LET(auto page, co_await client.read(query));
  std::optional<ConsumerStatus> found;
  if (!page.rows.empty() && page.rows.front().consumer.name == query.name_prefix) found = std::move(page.rows.front());
  co_return found;
}

Task<std::vector<ConsumerStatus>> list_consumers(Client& client, BucketId scope, std::string_view name_prefix,
                                                 bool only_with_work) {
  ListConsumers query{.scope = scope, .name_prefix = std::string(name_prefix), .only_with_work = only_with_work};
  for (std::vector<ConsumerStatus> all;;) {
    CO_TRY_LET(auto page, co_await client.read(query));
    std::ranges::move(page.rows, std::back_inserter(all));
    if (!page.truncated || page.rows.empty()) co_return all;
    query.after_bucket = all.back().consumer.bucket;
    query.after_name = all.back().consumer.name;
  }
}

Task<std::vector<ConsumerStatus>> list_all_consumers(Client& client, std::string_view name_prefix) {
  std::vector<ConsumerStatus> all;
  for (GroupId group; group.value < client.groups(); ++group.value) {
    CO_TRY_LET(auto consumers, co_await list_consumers(client, group_scope(group), name_prefix));
    std::ranges::move(consumers, std::back_inserter(all));
  }
  co_return all;
}

ConsumerChange restart_at_head(const Consumer& consumer) {
  return {.action = ConsumerChange::Action::restart,
          .name = consumer.name,
          .holds_bytes = consumer.holds_bytes,
          .expected = consumer.revision};
}

Task<> restart_with_scan(Client& client, Consumer consumer) {
  ChangeConsumers command{.bucket = consumer.bucket};
  command.consumers.emplace_back(restart_at_head(consumer)).scan = true;
  CO_TRY(co_await client.execute(command));
  co_return Unit{};
}

std::uint64_t lag_changes(const ConsumerStatus& status) {
  return status.head.sequence - std::min(status.head.sequence, status.consumer.cursor.sequence);
}

std::uint64_t lag_seconds(const ConsumerStatus& status) {
  if (status.oldest_ms == 0) return 0;
  return std::max<UnixMs>(system_clock_source().now_unix_ms() - status.oldest_ms, 0) / 1000;
}

}  // namespace firn::metadata
