#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/events/configuration.h"
#include "firn/metadata/consumers.h"

namespace firn::events {

// Both structs are stored by member position (wire.h): append only.

/// Consumer::state.
struct StreamState {
  std::uint64_t generation = 0;  ///< The rules in force at the cursor. 0: none.
  std::string error;             ///< The error of the latest delivery.
  UnixMs error_ms = 0;
};

/// The entry (bucket, "event-gaps", target).
struct Gaps {
  std::uint64_t count = 0;
  std::uint64_t changes = 0;
  UnixMs last_ms = 0;
};

Result<StreamState> state_of(const metadata::Consumer& consumer);
std::string target_of(const metadata::Consumer& consumer);

/// The stored rows of one bucket's events for one target: a consumer, its generations of rules, and its gaps.
/// A change fails with Errc::revision_mismatch if the consumer or the configuration is no longer the given one.
class Stream {
 public:
  Stream(metadata::Client& metadata, BucketId bucket, std::string target)
      : metadata_(metadata), bucket_(bucket), target_(std::move(target)) {}

  const std::string& target() const { return target_; }

  Task<std::optional<metadata::ConsumerStatus>> status() const;
  Task<Configuration> rules(std::uint64_t generation) const;
  /// The stored generations that follow this one, oldest first.
  Task<std::vector<Configuration>> rules_after(std::uint64_t generation) const;
  Task<Gaps> gaps() const;

  /// Moves a lost consumer to the head of the log, under the current rules, and records the gap.
  Task<> skip_gap(const metadata::ConsumerStatus& status, const StoredConfiguration& current) const;
  /// Removes the earlier generations.
  Task<> prune(std::uint64_t generation) const;
  /// Removes all rows, with any backlog. `current` must not name the target.
  Task<> remove(const StoredConfiguration& current) const;
  /// The same, but only if no rules follow `generation`, which the consumer has reached and which has no rules.
  Task<> remove_if_drained(std::uint64_t generation) const;

 private:
  Task<metadata::Page<metadata::Entry>> generations() const;

  metadata::Client& metadata_;
  const BucketId bucket_;
  const std::string target_;
};

}  // namespace firn::events
