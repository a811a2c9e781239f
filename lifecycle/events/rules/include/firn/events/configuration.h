#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/events/rules.h"
#include "firn/metadata/entries.h"

/// The stored notification configuration of a bucket. See docs/internals/decisions/0052.
namespace firn::events {

/// Stored by member position (wire.h): append only.
struct Configuration {
  std::uint64_t generation = 0;  ///< Rises with each change of the bucket's configuration.
  std::string bucket;
  std::string owner;
  std::vector<Rule> rules;
  /// Set in a replicated bucket: the rules apply to the changes after this sequence number. A replica does not log its
  /// own entries, so no row marks that point.
  std::optional<std::uint64_t> after_sequence = {};

  bool names(std::string_view target) const;
  /// The same with only this target's rules.
  Configuration only(std::string_view target) const;
};

/// The entry (bucket, kConfigurationKind, "") is the current configuration. It stays when its last rule is removed.
inline constexpr std::string_view kConfigurationKind = "notification";
/// The entry (bucket, kGenerationKind, generation_key) has one target's rules, until the target's consumer has passed
/// its next generation. Its row in the change log marks where the rules take effect.
inline constexpr std::string_view kGenerationKind = "event-rules";
/// Followed by a target's name, this names a consumer of the change log.
inline constexpr std::string_view kConsumerPrefix = "events/";

/// "TARGET/" and 16 hexadecimal digits.
std::string generation_key(std::string_view target, std::uint64_t generation);
/// Writes the target's part of `configuration` as a generation.
metadata::EntryChange put_generation(const Configuration& configuration, std::string_view target);

struct StoredConfiguration {
  Configuration configuration;
  metadata::Revision revision = metadata::kAbsent;

  /// The condition that the stored configuration is still this one.
  metadata::EntryChange unchanged() const;
};
/// It has no rules if the bucket never had any. Errc::no_such_bucket.
Task<StoredConfiguration> read_configuration(metadata::Client& metadata, BucketId bucket);

/// Replaces the configuration and adds its targets' consumers, in one command. Sets `generation`. Writes nothing if the
/// rules are unchanged. The consumer of a target that is no longer named stays until it has delivered its backlog.
Task<> write_configuration(metadata::Client& metadata, BucketId bucket, Configuration configuration);

}  // namespace firn::events
