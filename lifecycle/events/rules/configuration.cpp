#include "firn/events/configuration.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "firn/base/retry.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"

namespace firn::events {
namespace {

using metadata::EntryChange;

constexpr int kAttemptsMax = 5;

metadata::ChangeConsumers replacement(BucketId bucket, const StoredConfiguration& old, const Configuration& next) {
  metadata::ChangeConsumers command{.bucket = bucket};
  EntryChange& entry = command.entries.emplace_back(old.unchanged());
  entry.action = EntryChange::Action::put;
  entry.value = metadata::encode_value(next);
  std::set<std::string> targets;
  for (const Rule& rule : old.configuration.rules) targets.insert(rule.target);
  for (const Rule& rule : next.rules) targets.insert(rule.target);
  for (const std::string& target : targets) {
    if (old.configuration.only(target).rules == next.only(target).rules) continue;
    command.consumers.push_back({.name = std::string(kConsumerPrefix) + target});
    command.entries.push_back(put_generation(next, target));
  }
  return command;
}

Task<> write_configuration_once(metadata::Client& metadata, BucketId bucket, Configuration& configuration) {
  CO_TRY_LET(const StoredConfiguration old, co_await read_configuration(metadata, bucket));
  if (old.configuration.rules == configuration.rules) co_return Unit{};
  configuration.generation = old.configuration.generation + 1;
  const metadata::GetBinding binding{bucket};
  CO_TRY_LET(const auto bound, co_await metadata.read(binding));
  if (bound) configuration.after_sequence = bound->head.sequence;
  const metadata::ChangeConsumers command = replacement(bucket, old, configuration);
  CO_TRY(co_await metadata.execute(command));
  co_return Unit{};
}

}  // namespace

bool Configuration::names(std::string_view target) const {
  return std::ranges::find(rules, target, &Rule::target) != rules.end();
}

Configuration Configuration::only(std::string_view target) const {
  Configuration part = *this;
  std::erase_if(part.rules, [target](const Rule& rule) { return rule.target != target; });
  return part;
}

std::string generation_key(std::string_view target, std::uint64_t generation) {
  return fmt::format("{}/{:016x}", target, generation);
}

EntryChange put_generation(const Configuration& configuration, std::string_view target) {
  return {.action = EntryChange::Action::put,
          .kind = std::string(kGenerationKind),
          .key = generation_key(target, configuration.generation),
          .value = metadata::encode_value(configuration.only(target))};
}

EntryChange StoredConfiguration::unchanged() const {
  return {.kind = std::string(kConfigurationKind), .expected = revision};
}

Task<StoredConfiguration> read_configuration(metadata::Client& metadata, BucketId bucket) {
  const metadata::GetEntry query{.scope = bucket, .kind = std::string(kConfigurationKind)};
  CO_TRY_LET(const auto entry, co_await metadata.read(query));
  StoredConfiguration stored;
  if (!entry) co_return stored;
  CO_TRY_LET(stored.configuration, metadata::decode_value<Configuration>(entry->value));
  stored.revision = entry->revision;
  co_return stored;
}

Task<> write_configuration(metadata::Client& metadata, BucketId bucket, Configuration configuration) {
  const auto attempt = [&] { return write_configuration_once(metadata, bucket, configuration); };
  co_return co_await retry_on_conflict(kAttemptsMax, attempt);
}

}  // namespace firn::events
