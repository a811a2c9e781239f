#include "settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/digest.h"
#include "firn/gateway/documents.h"
#include "firn/import/encryption.h"
#include "firn/metadata/changes.h"
#include "firn/metadata/dialect.h"
#include "firn/metadata/due_keys.h"
#include "firn/metadata/entry_value.h"
#include "firn/metadata/tiers.h"

namespace firn::importing {
namespace {

namespace documents = gateway::documents;
using Action = metadata::EntryChange::Action;
using VersioningState = metadata::Versioning::State;

struct Unsupported {
  const char* subresource;
  const char* note;
};
constexpr auto kUnsupported = std::to_array<Unsupported>({
    {"acl", "The access control list is not imported."},
    {"notification", "The notification configuration is not imported. Add the event targets, then set it again."},
    {"replication", "The replication configuration is not imported. Add the replication targets, then set it again."},
    {"website", "The website configuration is not imported."},
    {"logging", "The access logging configuration is not imported."},
});

std::vector<std::string> setting_subresources() {
  std::vector<std::string> all{"publicAccessBlock", "policy", "encryption", "tagging", "cors", "lifecycle"};
  for (const Unsupported& each : kUnsupported) all.emplace_back(each.subresource);
  return all;
}

std::string hash_of(const std::string& value) { return value.empty() ? std::string() : sha256(as_bytes(value)); }

std::string value_of(const std::optional<metadata::Entry>& entry) { return entry ? entry->value : std::string(); }

/// The entry with the hash of the value that the import last wrote to a setting.
metadata::GetEntry memory_of(BucketId bucket, const std::string& name) {
  return {bucket, std::string(kImportKind), "setting/" + name};
}

metadata::EntryChange change_to(std::string kind, std::string key, std::string value) {
  const Action action = value.empty() ? Action::remove : Action::put;
  return {.action = action, .kind = std::move(kind), .key = std::move(key), .value = std::move(value)};
}

bool has_action(const lifecycle::Rule& rule) {
  return !rule.transitions.empty() || !rule.noncurrent_transitions.empty() || rule.expiration_days ||
         rule.expiration_date_ms || rule.expired_delete_marker || rule.noncurrent_expiration_days ||
         rule.abort_upload_days;
}

}  // namespace

Task<metadata::Versioning> read_source_versioning(Session& session, Source& source, const std::string& bucket) {
  metadata::Versioning versioning;
  CO_TRY_LET(const auto document, co_await source.document("versioning"));
  if (!document) co_return versioning;
  const auto parsed = parse_versioning(*document);
  if (!parsed) co_return source.invalid_response("the versioning configuration is malformed");
  if (parsed->has_extensions) {
    session.report.note(bucket, "MFA delete and prefixes that are excluded from versioning are not imported.");
  }
  versioning.state = parsed->state;
  if (versioning.state != VersioningState::enabled) co_return versioning;
  auto read = co_await source.document("object-lock");
  if (!read && source.was_unserved()) {
    session.report.note(bucket, "The source does not serve an object lock configuration: " + describe(read.error()));
    co_return versioning;
  }
  CO_TRY_LET(const auto lock, std::move(read));
  if (!lock || !configures_something(*lock)) co_return versioning;
  const auto retention = documents::lock_configuration(*lock);
  if (!retention) {
    co_return client_error(Errc::invalid_request,
                           "Firn rejects its object lock configuration: " + documents::message_of(retention.error()));
  }
  versioning.object_lock = true;
  versioning.default_retention = *retention;
  co_return versioning;
}

Task<> Settings::copy(const metadata::Versioning& versioning) {
  if (versioning.state != VersioningState::off) {
    metadata::InitialEntry entry{std::string(metadata::kVersioningKind), "", metadata::encode_value(versioning)};
    CO_TRY(co_await write("versioning", std::move(entry)));
  }
  CO_TRY(co_await source_.prefetch(setting_subresources()));
  CO_TRY(co_await copy_dialect());
  CO_TRY(co_await copy_policy());
  CO_TRY(co_await copy_encryption());
  CO_TRY(co_await copy_document("tagging"));
  CO_TRY(co_await copy_document("cors"));
  CO_TRY(co_await read_lifecycle());
  if (rules_) {
    lifecycle::Rules disabled = *rules_;
    if (!session_.options.is_final && std::ranges::any_of(disabled.rules, &lifecycle::Rule::enabled)) {
      note("The lifecycle rules are disabled until the run with --final.");
    }
    for (lifecycle::Rule& rule : disabled.rules) rule.enabled = false;
    CO_TRY(co_await write_lifecycle(std::move(disabled)));
  }
  co_return co_await name_unsupported();
}

Task<> Settings::enable_lifecycle() {
  if (rules_) CO_TRY(co_await write_lifecycle(*rules_));
  co_return Unit{};
}

Task<bool> Settings::has_dropped_policy() {
  if (!lacks_policy_) co_return false;
  const std::optional<std::string> none;
  CO_TRY_LET(const auto setting, documents::access_setting("policy", destination_.report->name, none));
  const metadata::GetEntry query{destination_.bucket, setting.kind, setting.key};
  const metadata::GetEntry memory = memory_of(destination_.bucket, "policy");
  CO_TRY_LET(const auto stored, co_await session_.store.metadata().read(query));
  CO_TRY_LET(const auto written, co_await session_.store.metadata().read(memory));
  co_return !stored || hash_of(stored->value) == value_of(written);
}

/// Clears `known` if the store rejects the request.
Task<std::optional<std::string>> Settings::read(const char* subresource, bool& known) {
  auto document = co_await source_.document(subresource);
  known = document.code() != Errc::access_denied && document.code() != Errc::invalid_request;
  if (known) co_return document;
  if (source_.was_unserved()) unserved_.insert(subresource);
  note(fmt::format("The setting \"{}\" cannot be read, and is not imported: {}", subresource,
                   describe(document.error())));
  co_return std::optional<std::string>();
}

Task<> Settings::copy_document(const char* subresource) {
  bool known = false;
  CO_TRY_LET(auto document, co_await read(subresource, known));
  if (!known) co_return Unit{};
  if (document && !configures_something(*document)) document.reset();
  auto entry = documents::bucket_setting(subresource, document);
  if (entry) co_return co_await write(subresource, *std::move(entry));
  note(fmt::format("The setting \"{}\" is not imported: {}", subresource, documents::message_of(entry.error())));
  co_return Unit{};
}

/// Nothing, with a note, if the setting cannot be read or Firn rejects it.
Task<std::optional<metadata::InitialEntry>> Settings::read_access_setting(const char* subresource,
                                                                          std::string_view title) {
  std::optional<metadata::InitialEntry> parsed;
  bool known = false;
  CO_TRY_LET(auto document, co_await read(subresource, known));
  if (!known) co_return parsed;
  if (document && !configures_something(*document)) document.reset();
  if (document && subresource == std::string_view("policy") && source_.is_minio()) {
    document = documents::minio_bucket_policy(destination_.report->name, *document).value_or(*document);
    if (document->find(R"("Effect":"Deny")") != std::string::npos) {
      note(
          "The bucket policy has a Deny. MinIO applies it only to anonymous callers, and Firn to signed requests too.");
    }
  }
  auto entry = documents::access_setting(subresource, destination_.report->name, document);
  if (entry) {
    parsed = *std::move(entry);
  } else {
    note(fmt::format("The {} is not imported: {}", title, documents::message_of(entry.error())));
  }
  co_return parsed;
}

Task<> Settings::copy_dialect() {
  CO_TRY_LET(const bool is_wanted, co_await source_.has_minio_dialect());
  if (!is_wanted) co_return Unit{};
  const metadata::GetFeatureLevel query;
  CO_TRY_LET(const std::uint32_t level, co_await session_.store.metadata().read(query));
  std::string obstacle = "Run `firn raise-level`, and repeat the import.";
  if (level >= metadata::kLevelOfDialects) {
    const Result<> written = co_await write("dialect", metadata::minio_dialect_entry());
    if (written.code() != Errc::invalid_bucket_state) co_return written;
    obstacle = written.error().message;
  }
  note("The bucket keeps AWS's dialect, so clients that start keys with a slash will not find their objects. " +
       obstacle);
  co_return Unit{};
}

/// A public access block limits the policy, so the policy is imported only under the source's block.
Task<> Settings::copy_policy() {
  CO_TRY_LET(const auto block, co_await read_access_setting("publicAccessBlock", "public access block"));
  CO_TRY_LET(auto policy, co_await read_access_setting("policy", "bucket policy"));
  // A block is removed only after the policy that it may have limited was replaced.
  if (block && !block->value.empty()) CO_TRY(co_await write("publicAccessBlock", *block));
  lacks_policy_ = !policy && !unserved_.contains("policy");
  if (!policy) co_return Unit{};
  bool blocks_agree = unserved_.contains("publicAccessBlock");
  if (block) {
    const metadata::GetEntry query{destination_.bucket, block->kind, block->key};
    CO_TRY_LET(const auto stored, co_await session_.store.metadata().read(query));
    const metadata::GetEntry memory = memory_of(destination_.bucket, "publicAccessBlock");
    CO_TRY_LET(const auto written, co_await session_.store.metadata().read(memory));
    const bool is_ours = hash_of(value_of(stored)) == value_of(written);
    blocks_agree = is_ours || value_of(stored) == block->value;
  }
  if (!blocks_agree && !policy->value.empty()) {
    note("The bucket policy is not imported, because the source's public access block is not.");
    lacks_policy_ = true;
    co_return Unit{};
  }
  CO_TRY(co_await write("policy", *std::move(policy)));
  if (block && block->value.empty()) CO_TRY(co_await write("publicAccessBlock", *block));
  co_return Unit{};
}

Task<> Settings::copy_encryption() {
  CO_TRY_LET(auto entry, co_await read_access_setting("encryption", "encryption configuration"));
  if (!entry) co_return Unit{};
  if (entry->value.empty()) co_return co_await write("encryption", *std::move(entry));
  CO_TRY_LET(const auto theirs, metadata::decode_value<metadata::Encryption>(entry->value));
  CO_TRY_LET(const auto ours, co_await closest_encryption(session_.store, destination_.bucket, theirs));
  if (!ours.is_on()) {
    note("The encryption configuration is not imported, because Firn has no master key.");
    co_return Unit{};
  }
  if (ours != theirs)
    note("The default encryption uses the default master key, because Firn has no key with the source's name.");
  entry->value = metadata::encode_value(ours);
  co_return co_await write("encryption", *std::move(entry));
}

Task<> Settings::read_lifecycle() {
  bool known = false;
  CO_TRY_LET(const auto document, co_await read("lifecycle", known));
  if (!known) co_return Unit{};
  const auto each_rule = document ? split_lifecycle(*document) : std::vector<RuleDocument>();
  if (!each_rule) {
    note("The lifecycle configuration is malformed, and is not imported.");
    co_return Unit{};
  }
  rules_.emplace();
  std::size_t number = 0;
  for (const RuleDocument& each : *each_rule) {
    ++number;
    const std::string id = each.id.empty() ? fmt::format("imported-{}", number) : each.id;
    auto parsed = documents::lifecycle_rules(each.xml);
    if (!parsed) {
      note(fmt::format("Lifecycle rule \"{}\" is not imported: {}", id, documents::message_of(parsed.error())));
      continue;
    }
    lifecycle::Rule& rule = parsed->rules.front();
    rule.id = id;
    CO_TRY_LET(const bool remains, co_await drop_unknown_tiers(rule));
    if (remains) rules_->rules.push_back(std::move(rule));
  }
  co_return Unit{};
}

/// Whether the rule still has an action.
Task<bool> Settings::drop_unknown_tiers(lifecycle::Rule& rule) {
  const std::array lists{&rule.transitions, &rule.noncurrent_transitions};
  for (std::vector<lifecycle::Transition>* const transitions : lists) {
    std::vector<lifecycle::Transition> wanted = std::exchange(*transitions, {});
    for (lifecycle::Transition& transition : wanted) {
      const metadata::GetEntry query{metadata::kClusterScope, std::string(metadata::kTierKind), transition.tier};
      CO_TRY_LET(const auto tier, co_await session_.store.metadata().read(query));
      if (tier) {
        transitions->push_back(std::move(transition));
        continue;
      }
      note(
          fmt::format("The transition of lifecycle rule \"{}\" is not imported: Firn has no tier {}. Add it with "
                      "`firn tier add`, then repeat the import.",
                      rule.id, transition.tier));
    }
  }
  co_return has_action(rule);
}

Task<> Settings::write_lifecycle(lifecycle::Rules rules) {
  metadata::InitialEntry entry{.kind = std::string(metadata::kLifecycleKind)};
  if (!rules.rules.empty()) entry.value = lifecycle::encode_rules(rules);
  if (entry.value.size() <= metadata::kEntryValueBytesMax) co_return co_await write("lifecycle", std::move(entry));
  note("The lifecycle rules are not imported: they take more than 256 KiB.");
  co_return Unit{};
}

Task<> Settings::name_unsupported() {
  for (const Unsupported& setting : kUnsupported) {
    bool known = false;
    CO_TRY_LET(const auto document, co_await read(setting.subresource, known));
    if (!document) continue;
    const bool is_acl = std::string_view(setting.subresource) == "acl";
    if (is_acl ? shares_access(*document) : configures_something(*document)) note(setting.note);
  }
  co_return Unit{};
}

Task<> Settings::write(std::string name, metadata::InitialEntry wanted) {
  metadata::Client& client = session_.store.metadata();
  const metadata::GetEntry setting{destination_.bucket, wanted.kind, wanted.key};
  const metadata::GetEntry memory = memory_of(destination_.bucket, name);
  CO_TRY_LET(const auto current, co_await client.read(setting));
  CO_TRY_LET(const auto written, co_await client.read(memory));
  const bool differs = value_of(current) != wanted.value;
  const bool is_ours = hash_of(value_of(current)) == value_of(written);
  if (!differs && is_ours) co_return Unit{};
  if (differs && !is_ours) {
    note(fmt::format("The setting \"{}\" was changed at Firn and differs from the source's. It is kept.", name));
    co_return Unit{};
  }
  metadata::ChangeConsumers command{.bucket = destination_.bucket, .fence = destination_.fence};
  command.entries.push_back(change_to(memory.kind, memory.key, hash_of(wanted.value)));
  if (differs && wanted.kind == metadata::kVersioningKind) {
    CO_TRY_LET(const auto versioning, metadata::decode_value<metadata::Versioning>(wanted.value));
    metadata::ConfigureVersioning configure{.bucket = destination_.bucket, .state = versioning.state};
    if (versioning.object_lock) configure.object_lock = versioning.default_retention;
    CO_TRY(co_await client.execute(configure));
  } else if (differs) {
    using ConsumerAction = metadata::ConsumerChange::Action;
    const bool removes = wanted.value.empty();
    if (wanted.kind == metadata::kLifecycleKind) {
      command.consumers.push_back({.action = removes ? ConsumerAction::remove : ConsumerAction::restart,
                                   .name = std::string(metadata::kLifecycleConsumer),
                                   .scan = !removes});
    }
    command.entries.push_back(change_to(wanted.kind, wanted.key, std::move(wanted.value)));
    command.entries.back().expected = current ? current->revision : metadata::kAbsent;
  }
  CO_TRY(co_await client.execute(std::move(command)));
  co_return Unit{};
}

void Settings::note(const std::string& text) { session_.report.note(destination_.report->name, text); }

}  // namespace firn::importing
