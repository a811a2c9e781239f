#include "stream.h"

#include <string_view>

#include "firn/metadata/entry_value.h"

namespace firn::events {
namespace {

using metadata::ConsumerChange;
using metadata::ConsumerStatus;
using metadata::EntryChange;

constexpr std::string_view kGapsKind = "event-gaps";
/// Leaves room for other changes in the command that removes them.
constexpr std::uint32_t kGenerationsPerPage = metadata::kEntryChangesMax / 2;

EntryChange removal(std::string_view kind, std::string key) {
  return {.action = EntryChange::Action::remove, .kind = std::string(kind), .key = std::move(key)};
}

}  // namespace

Result<StreamState> state_of(const metadata::Consumer& consumer) {
  if (consumer.state.empty()) return StreamState{};
  return metadata::decode_value<StreamState>(consumer.state);
}

std::string target_of(const metadata::Consumer& consumer) { return consumer.name.substr(kConsumerPrefix.size()); }

Task<std::optional<ConsumerStatus>> Stream::status() const {
  return metadata::find_consumer(metadata_, bucket_, std::string(kConsumerPrefix) + target_);
}

Task<Configuration> Stream::rules(std::uint64_t generation) const {
  if (generation == 0) co_return Configuration{};
  const metadata::GetEntry query{bucket_, std::string(kGenerationKind), generation_key(target_, generation)};
  CO_TRY_LET(const auto entry, co_await metadata_.read(query));
  if (!entry) co_return error(Errc::revision_mismatch, "the rules at the cursor were removed");
  co_return metadata::decode_value<Configuration>(entry->value);
}

Task<Gaps> Stream::gaps() const {
  const metadata::GetEntry query{bucket_, std::string(kGapsKind), target_};
  CO_TRY_LET(const auto entry, co_await metadata_.read(query));
  if (!entry) co_return Gaps{};
  co_return metadata::decode_value<Gaps>(entry->value);
}

Task<> Stream::skip_gap(const ConsumerStatus& status, const StoredConfiguration& current) const {
  CO_TRY_LET(const Gaps before, co_await gaps());
  const Gaps after{before.count + 1, before.changes + lag_changes(status), system_clock_source().now_unix_ms()};
  Configuration rules = current.configuration;
  rules.after_sequence = status.head.sequence;
  metadata::ChangeConsumers command{.bucket = bucket_};
  command.consumers.push_back(metadata::restart_at_head(status.consumer));
  // The rules are the first change that the restarted consumer reads.
  command.entries.push_back(current.unchanged());
  command.entries.push_back(put_generation(rules, target_));
  if (lag_changes(status) != 0) {
    command.entries.push_back(
        {EntryChange::Action::put, std::string(kGapsKind), target_, metadata::encode_value(after)});
  }
  CO_TRY(co_await metadata_.execute(command));
  co_return Unit{};
}

Task<metadata::Page<metadata::Entry>> Stream::generations() const {
  return metadata_.read(metadata::ListEntries{
      .scope = bucket_, .kind = std::string(kGenerationKind), .prefix = target_ + '/', .limit = kGenerationsPerPage});
}

Task<std::vector<Configuration>> Stream::rules_after(std::uint64_t generation) const {
  const metadata::ListEntries query{.scope = bucket_,
                                    .kind = std::string(kGenerationKind),
                                    .prefix = target_ + '/',
                                    .start_after = generation_key(target_, generation)};
  CO_TRY_LET(const auto page, co_await metadata_.read(query));
  std::vector<Configuration> later;
  for (const metadata::Entry& entry : page.rows) {
    CO_TRY_LET(Configuration rules, metadata::decode_value<Configuration>(entry.value));
    later.push_back(std::move(rules));
  }
  co_return later;
}

Task<> Stream::prune(std::uint64_t generation) const {
  for (const std::string kept = generation_key(target_, generation);;) {
    CO_TRY_LET(const auto page, co_await generations());
    metadata::ChangeEntries command{.scope = bucket_};
    for (const metadata::Entry& entry : page.rows) {
      if (entry.key < kept) command.changes.push_back(removal(kGenerationKind, entry.key));
    }
    if (command.changes.empty()) co_return Unit{};
    CO_TRY(co_await metadata_.execute(command));
  }
}

Task<> Stream::remove(const StoredConfiguration& current) const {
  metadata::ChangeConsumers command{.bucket = bucket_};
  command.consumers.push_back(
      {.action = ConsumerChange::Action::remove, .name = std::string(kConsumerPrefix) + target_});
  for (bool more = true; more; command.consumers.clear()) {
    CO_TRY_LET(const auto page, co_await generations());
    command.entries.assign(1, current.unchanged());
    command.entries.push_back(removal(kGapsKind, target_));
    for (const metadata::Entry& entry : page.rows) command.entries.push_back(removal(kGenerationKind, entry.key));
    CO_TRY(co_await metadata_.execute(command));
    more = page.truncated;
  }
  co_return Unit{};
}

Task<> Stream::remove_if_drained(std::uint64_t generation) const {
  CO_TRY_LET(const StoredConfiguration current, co_await read_configuration(metadata_, bucket_));
  CO_TRY_LET(const auto page, co_await generations());
  if (page.truncated || page.rows.empty() || page.rows.back().key != generation_key(target_, generation)) {
    co_return Unit{};
  }
  co_return co_await remove(current);
}

}  // namespace firn::events
