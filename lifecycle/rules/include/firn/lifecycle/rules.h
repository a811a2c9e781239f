#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"
#include "firn/metadata/entries.h"

/// A bucket's lifecycle configuration. Members are stored by position (wire.h): append only.
namespace firn::lifecycle {

struct Filter {
  std::optional<std::string> prefix;
  metadata::NameValues tags;
  std::optional<std::uint64_t> size_above, size_below;
  bool is_conjunction = false;  ///< It was written with <And>.
};

struct Transition {
  std::optional<std::uint32_t> days;
  std::optional<UnixMs> date_ms;
  std::string tier;
  std::uint32_t newer_noncurrent_versions = 0;
};

struct Rule {
  std::string id;
  bool enabled = true;
  Filter filter;
  std::vector<Transition> transitions;
  std::vector<Transition> noncurrent_transitions;
  std::optional<std::uint32_t> expiration_days;
  std::optional<UnixMs> expiration_date_ms;
  std::optional<bool> expired_delete_marker = {};
  std::optional<std::uint32_t> noncurrent_expiration_days = {};  ///< 0: the rule only limits the number of versions.
  std::uint32_t newer_noncurrent_versions = 0;                   ///< So many noncurrent versions do not expire.
  std::optional<std::uint32_t> abort_upload_days = {};
  bool legacy_prefix = false;  ///< The prefix was written without <Filter>.
};

struct Rules {
  std::vector<Rule> rules;
  /// Smaller versions move only by a rule with a size filter.
  std::uint64_t transition_bytes_min = 0;
};

struct StoredRules {
  Rules rules;
  metadata::EntryFence fence;  ///< Holds while the rules are unchanged.
};

/// The value of the bucket's entry.
std::string encode_rules(const Rules& rules);
Result<Rules> decode_rules(std::string_view value);

/// Nothing if the bucket has no rules.
Task<std::optional<StoredRules>> read_rules(metadata::Client& metadata, BucketId bucket);

struct DueTransition {
  UnixMs due_ms = 0;
  std::string tier;
  std::string rule;
};

/// The earliest transition of a current version whose days count from `since_ms`, due or not.
std::optional<DueTransition> first_transition(const Rules& rules, std::string_view key, const metadata::Object& object,
                                              UnixMs since_ms, std::chrono::milliseconds day);

}  // namespace firn::lifecycle
