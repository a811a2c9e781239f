#include "firn/push/configuration.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "firn/base/random_bytes.h"
#include "firn/base/retry.h"
#include "firn/base/try.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/sites.h"
#include "firn/push/stream.h"

namespace firn::push {
namespace {

using metadata::ConsumerChange;
using metadata::EntryChange;

constexpr int kConfigurationAttemptsMax = 5;

Error rejected_configuration(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

struct Arn {
  std::string_view partition, name, bucket;  ///< `name` is empty in S3's form.
};

/// Accepts arn:aws:s3:::BUCKET, and arn:firn:replication:REGION:NAME:BUCKET with "firn" or "minio".
std::optional<Arn> parse_arn(std::string_view text) {
  std::array<std::string_view, 5> parts;
  for (std::string_view& part : parts) {
    const std::size_t colon = text.find(':');
    if (colon == std::string_view::npos) return std::nullopt;
    part = text.substr(0, colon);
    text.remove_prefix(colon + 1);
  }
  const auto& [scheme, partition, service, region, name] = parts;
  const bool plain = partition.starts_with("aws") && service == "s3" && region.empty() && name.empty();
  const bool named = (partition == "firn" || partition == "minio") && service == "replication" && !name.empty();
  if (scheme != "arn" || text.empty() || (!plain && !named)) return std::nullopt;
  return Arn{partition, name, text};
}

Result<std::string> select_target(const Arn& arn, const TargetsByName& targets) {
  const auto named = targets.find(std::string(arn.name));
  if (named != targets.end() && named->second.bucket == arn.bucket) return named->first;
  // A configuration exported from MinIO has MinIO's own id in place of the name.
  const bool by_bucket = named == targets.end() && arn.partition != "firn";
  std::vector<std::string> found;
  for (const auto& [name, target] : targets) {
    if (by_bucket && target.bucket == arn.bucket) found.push_back(name);
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    return rejected_configuration(
        "The destination is not a replication target. An administrator can add it with "
        "`firn replication-target add`.");
  }
  return rejected_configuration(
      "Several targets have a bucket of this name. Use an ARN from `firn replication-target list`.");
}

std::vector<Rule> enabled_rules(const Configuration& configuration, std::string_view target) {
  std::vector<Rule> rules;
  for (const Rule& rule : configuration.rules) {
    if (!rule.enabled || rule.target != target) continue;
    rules.emplace_back(rule).id.clear();  // Generated ids differ between two equal requests.
  }
  return rules;
}

std::vector<ActiveTarget> active_targets(const Configuration& old, const Configuration& next) {
  std::set<std::string> names;
  for (const Rule& rule : next.rules) {
    if (rule.enabled) names.insert(rule.target);
  }
  std::vector<ActiveTarget> targets;
  for (const std::string& name : names) {
    const bool changed = enabled_rules(old, name) != enabled_rules(next, name);
    targets.push_back({name, old.generation_of(name) + (changed ? 1 : 0)});
  }
  return targets;
}

Result<metadata::ChangeConsumers> replacement(BucketId bucket, const StoredConfiguration& old,
                                              const Configuration& next) {
  metadata::ChangeConsumers command{.bucket = bucket};
  EntryChange& entry = command.entries.emplace_back(old.unchanged());
  entry.action = next.rules.empty() ? EntryChange::Action::remove : EntryChange::Action::put;
  if (!next.rules.empty()) entry.value = metadata::encode_value(next);
  if (entry.value.size() > metadata::kEntryValueBytesMax) {
    return rejected_configuration("The rules take more than 256 KiB. Shorten their IDs or prefixes.");
  }
  for (const ActiveTarget& target : next.targets) {
    command.consumers.push_back({.name = consumer_name(target.name), .holds_bytes = true});
  }
  for (const ActiveTarget& target : old.configuration.targets) {
    if (next.generation_of(target.name) != 0) continue;
    command.consumers.push_back({.action = ConsumerChange::Action::remove, .name = consumer_name(target.name)});
    command.entries.push_back(
        {.action = EntryChange::Action::remove, .kind = std::string(kFailuresKind), .key = target.name});
  }
  return command;
}

/// False if there was nothing to write.
Task<bool> write_configuration_once(metadata::Client& metadata, BucketId bucket, Configuration& configuration) {
  CO_TRY_LET(const StoredConfiguration old, co_await read_configuration(metadata, bucket));
  if (old.revision == metadata::kAbsent && configuration.rules.empty()) co_return false;
  configuration.id = old.revision == metadata::kAbsent ? random_uuid() : old.configuration.id;
  configuration.targets = active_targets(old.configuration, configuration);
  CO_TRY_LET(const metadata::ChangeConsumers command, replacement(bucket, old, configuration));
  CO_TRY(co_await metadata.execute(command));
  co_return true;
}

}  // namespace

std::uint64_t Configuration::generation_of(std::string_view target) const {
  const auto found = std::ranges::find(targets, target, &ActiveTarget::name);
  return found == targets.end() ? 0 : found->generation;
}

bool Configuration::replicates_existing(std::string_view target) const {
  return std::ranges::any_of(
      rules, [target](const Rule& rule) { return rule.enabled && rule.existing_objects && rule.target == target; });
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
  CO_TRY_LET(const bool written, co_await retry_on_conflict(kConfigurationAttemptsMax, attempt));
  if (!written) co_return Unit{};
  // At a replica the configuration is not logged, so nothing else would start the scan of existing objects.
  for (const ActiveTarget& target : configuration.targets) {
    CO_TRY(co_await refresh_stream(metadata, bucket, target.name, false));
  }
  co_return Unit{};
}

Task<std::string> read_identity(metadata::Client& metadata, BucketId bucket, const Configuration& configuration) {
  const metadata::GetBinding query{bucket};
  CO_TRY_LET(const auto bound, co_await metadata.read(query));
  co_return to_string(bound ? bound->binding.uuid : configuration.id);
}

Task<TargetsByName> read_targets(metadata::Client& metadata) { return kTargetRegistry.read_all<Target>(metadata); }

Result<> resolve_targets(Configuration& configuration, const TargetsByName& targets) {
  // Older MinIO clients name the target in the role.
  const std::optional<Arn> role = parse_arn(configuration.role);
  for (Rule& rule : configuration.rules) {
    std::optional<Arn> arn = parse_arn(rule.arn);
    if (!arn) return client_error(Errc::invalid_argument, "Invalid bucket ARN");
    if (role && arn->name.empty() && role->bucket == arn->bucket) arn = role;
    TRY_LET(rule.target, select_target(*arn, targets));
    const Target& target = targets.at(rule.target);
    if (target.local && target.bucket == configuration.bucket) {
      return rejected_configuration("Destination bucket cannot be the same as the source bucket.");
    }
  }
  return Unit{};
}

}  // namespace firn::push
