#include "firn/push/rules.h"

#include <algorithm>
#include <array>
#include <utility>

#include "firn/base/try.h"
#include "firn/metadata/system_prefix.h"
#include "firn/metadata/table_claims.h"

namespace firn::push {
namespace {

// S3's limits.
constexpr std::size_t kRulesMax = 1000;
constexpr std::size_t kIdBytesMax = 255;
constexpr std::size_t kPrefixBytesMax = 1024;
constexpr std::size_t kKmsKeyBytesMax = 2048;

constexpr auto kStorageClasses =
    std::to_array<std::string_view>({"", "STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "ONEZONE_IA",
                                     "INTELLIGENT_TIERING", "GLACIER", "GLACIER_IR", "DEEP_ARCHIVE"});

Error rejected(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }
Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Result<> check_rule(const Rule& rule) {
  if (rule.id.size() > kIdBytesMax) return invalid("Rule Id must not be longer than 255 characters");
  if (rule.prefix.size() > kPrefixBytesMax) return invalid("The prefix must not be longer than 1024 bytes");
  if (std::ranges::count(kStorageClasses, rule.storage_class) == 0) return Errc::invalid_storage_class;
  if (rule.delete_markers && !rule.tags.empty()) {
    return rejected("Delete marker replication is not supported if any Tag filter is specified.");
  }
  if (rule.sse_kms_objects.value_or(false) && rule.replica_kms_key.empty()) {
    return rejected("ReplicaKmsKeyID must be specified if SseKmsEncryptedObjects is enabled.");
  }
  if (!rule.sse_kms_objects && !rule.replica_kms_key.empty()) {
    return rejected("SseKmsEncryptedObjects must be specified if EncryptionConfiguration is present.");
  }
  // It is sent in a header.
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
  if (rule.replica_kms_key.size() > kKmsKeyBytesMax || !std::ranges::all_of(rule.replica_kms_key, is_visible)) {
    return invalid("Invalid ReplicaKmsKeyID.");
  }
  return Unit{};
}

Result<> check_pair(const Rule& a, const Rule& b) {
  if (!a.id.empty() && a.id == b.id) return invalid("Rule Id must be unique");
  if (a.legacy != b.legacy) return rejected("Either all rules or none must have a Filter.");
  if (!a.legacy) {
    return a.priority == b.priority ? rejected("Found duplicate priority " + std::to_string(a.priority)) : Result<>();
  }
  if (a.arn != b.arn) return rejected("Rules without a Filter must all have the same destination bucket.");
  if (a.prefix.starts_with(b.prefix) || b.prefix.starts_with(a.prefix)) {
    return rejected("Found overlapping prefixes in rules without a Filter.");
  }
  return Unit{};
}

bool matches(const Rule& rule, std::string_view key, const metadata::NameValues& tags) {
  return key.starts_with(rule.prefix) &&
         std::ranges::all_of(rule.tags, [&tags](const auto& tag) { return std::ranges::count(tags, tag) > 0; });
}

/// Whether `name` begins at the start of the key or after a slash.
bool has_segment(std::string_view key, std::string_view name) {
  for (std::size_t at = key.find(name); at != std::string_view::npos; at = key.find(name, at + 1)) {
    if (at == 0 || key[at - 1] == '/') return true;
  }
  return false;
}

}  // namespace

Result<> check_rules(std::span<const Rule> rules) {
  if (rules.size() > kRulesMax) return rejected("A replication configuration cannot have more than 1000 rules.");
  for (std::size_t i = 0; i < rules.size(); ++i) {
    TRY(check_rule(rules[i]));
    for (const Rule& earlier : rules.first(i)) TRY(check_pair(earlier, rules[i]));
  }
  return Unit{};
}

const Rule* find_rule(std::span<const Rule> rules, std::string_view target, std::string_view key,
                      const metadata::NameValues& tags) {
  // Reading a system table needs a right that the author of a rule may lack.
  if (metadata::is_system_table_file(key)) return nullptr;
  const Rule* best = nullptr;
  for (const Rule& rule : rules) {
    if (!rule.enabled || rule.target != target || !matches(rule, key, tags)) continue;
    if (best == nullptr || rule.priority > best->priority) best = &rule;
  }
  return best;
}

bool selects(const Rule& rule, const metadata::Object& version) {
  if (version.delete_marker) return rule.delete_markers;
  return version.attributes.encryption.mode != metadata::EncryptionMode::sse_kms ||
         rule.sse_kms_objects.value_or(false);
}

bool is_commit_file(std::string_view key) {
  // Sidecars are named by a Delta checkpoint, as data files are.
  const bool delta = has_segment(key, "_delta_log/") && !has_segment(key, "_delta_log/_sidecars/");
  return delta || has_segment(key, ".hoodie/") || key.ends_with(".metadata.json") ||
         key.ends_with(".metadata.json.gz") || key.ends_with("version-hint.text");
}

}  // namespace firn::push
