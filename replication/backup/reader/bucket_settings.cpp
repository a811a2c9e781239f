#include "reader/bucket_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/table_commands.h"
#include "firn/import/encryption.h"
#include "firn/lifecycle/rules.h"
#include "firn/metadata/delta_protection.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/site_settings.h"

namespace firn::bucket_backup {
namespace {

using metadata::InitialEntry;

/// The owner and the ACL name accounts of the former store, and a quota could stop the restore.
constexpr auto kInitialSettings =
    std::to_array<std::string_view>({"cors", metadata::kDeltaProtectionSetting, metadata::kDialectKey,
                                     "ownershipControls", "policy", "publicAccessBlock", "tagging"});
constexpr std::string_view kEncryptionSetting = "encryption";

bool is_initial(const InitialEntry& entry) {
  if (entry.kind == metadata::kVersioningKind) return entry.key.empty();
  return entry.kind == metadata::kSettingKind && std::ranges::count(kInitialSettings, entry.key) != 0;
}

/// A repeated restore leaves a setting that exists as it is.
Task<> add_setting(const RunContext& context, const importing::Destination& destination, InitialEntry entry) {
  metadata::ChangeConsumers command{.bucket = destination.bucket, .fence = destination.fence};
  if (entry.kind == metadata::kLifecycleKind) {
    command.consumers.push_back({.name = std::string(metadata::kLifecycleConsumer), .scan = true});
  }
  command.entries.push_back({metadata::EntryChange::Action::put, std::move(entry.kind), std::move(entry.key),
                             std::move(entry.value), metadata::kAbsent});
  const auto added = co_await context.session.store.metadata().execute(std::move(command));
  if (added.code() != Errc::revision_mismatch) CO_TRY(added);
  co_return Unit{};
}

Task<> restore_encryption(const RunContext& context, const importing::Destination& destination, InitialEntry entry) {
  CO_TRY_LET(const auto wanted, metadata::decode_value<metadata::Encryption>(entry.value));
  CO_TRY_LET(const auto closest,
             co_await importing::closest_encryption(context.session.store, destination.bucket, wanted));
  if (!closest.is_on()) {
    context.note("The default encryption is not restored, because Firn has no master key.");
    co_return Unit{};
  }
  entry.value = metadata::encode_value(closest);
  co_return co_await add_setting(context, destination, std::move(entry));
}

Task<> restore_lifecycle(const RunContext& context, const importing::Destination& destination, InitialEntry entry) {
  CO_TRY_LET(lifecycle::Rules rules, lifecycle::decode_rules(entry.value));
  for (lifecycle::Rule& rule : rules.rules) rule.enabled = false;
  entry.value = lifecycle::encode_rules(rules);
  context.note("The lifecycle rules are disabled. Review them, and enable them again.");
  co_return co_await add_setting(context, destination, std::move(entry));
}

}  // namespace

Result<std::vector<InitialEntry>> initial_settings(const Point& point) {
  std::vector<InitialEntry> entries;
  for (const InitialEntry& entry : point.settings) {
    // Every write to the bucket reads this one.
    if (entry.kind == metadata::kVersioningKind) TRY(metadata::decode_value<metadata::Versioning>(entry.value));
    if (is_initial(entry)) entries.push_back(entry);
  }
  return entries;
}

Task<> restore_further_settings(const RunContext& context, const importing::Destination& destination) {
  for (const InitialEntry& entry : context.point.settings) {
    if (is_initial(entry) || entry.kind == metadata::kTablePolicyKind) continue;
    if (entry.kind == metadata::kLifecycleKind) {
      CO_TRY(co_await restore_lifecycle(context, destination, entry));
    } else if (entry.kind == metadata::kSettingKind && entry.key == kEncryptionSetting) {
      CO_TRY(co_await restore_encryption(context, destination, entry));
    } else {
      context.note(fmt::format("The setting \"{}\" is not restored.", entry.key));
    }
  }
  co_return Unit{};
}

Task<> restore_table_policies(const RunContext& context, const importing::Destination& destination) {
  // In reverse key order, so that a namespace has its policy before those above it.
  for (auto each = context.point.settings.rbegin(); each != context.point.settings.rend(); ++each) {
    if (each->kind != metadata::kTablePolicyKind) continue;
    InitialEntry entry = *each;
    CO_TRY_LET(entry.value, iceberg::TableCommands::restorable_policy(entry.value));
    if (!entry.value.empty()) CO_TRY(co_await add_setting(context, destination, std::move(entry)));
  }
  co_return Unit{};
}

}  // namespace firn::bucket_backup
