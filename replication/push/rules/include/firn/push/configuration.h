#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/push/rules.h"
#include "firn/push/target.h"

/// The stored replication configuration of a bucket. See docs/internals/decisions/0057.
namespace firn::push {

// Both structs are stored by member position (wire.h): append only.

/// A target that has enabled rules.
struct ActiveTarget {
  std::string name;
  std::uint64_t generation = 0;  ///< Rises when the target's rules change. Never 0.
};

struct Configuration {
  Uuid id;  ///< Random. It stays until the configuration is deleted.
  std::string bucket;
  std::string role;
  std::vector<Rule> rules;
  std::vector<ActiveTarget> targets;

  /// 0 if the target has no enabled rule.
  std::uint64_t generation_of(std::string_view target) const;
  bool replicates_existing(std::string_view target) const;
};

/// The entry (bucket, kConfigurationKind, ""). Each site has its own.
inline constexpr std::string_view kConfigurationKind = "replication";
/// The response header of GetBucketReplication that carries `read_identity`.
inline constexpr std::string_view kIdentityHeader = "x-firn-bucket-identity";

struct StoredConfiguration {
  Configuration configuration;  ///< Without rules if the bucket has none.
  metadata::Revision revision = metadata::kAbsent;

  /// The condition that the stored configuration is still this one.
  metadata::EntryChange unchanged() const;
};
/// Errc::no_such_bucket.
Task<StoredConfiguration> read_configuration(metadata::Client& metadata, BucketId bucket);

/// Replaces the configuration, and adds and removes its targets' consumers in the same command. Sets `id` and
/// `targets`. A configuration without rules is deleted.
Task<> write_configuration(metadata::Client& metadata, BucketId bucket, Configuration configuration);

/// Equal for a bucket and its replicas at other sites, and for no other two buckets that have rules.
Task<std::string> read_identity(metadata::Client& metadata, BucketId bucket, const Configuration& configuration);

using TargetsByName = std::map<std::string, Target>;
Task<TargetsByName> read_targets(metadata::Client& metadata);

/// Sets Rule::target in all rules. Errc::invalid_argument for a malformed ARN; invalid_request if one selects no
/// target, several, or the bucket itself.
Result<> resolve_targets(Configuration& configuration, const TargetsByName& targets);

}  // namespace firn::push
