#pragma once

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "firn/lifecycle/rules.h"
#include "firn/metadata/model.h"

/// Evaluates lifecycle rules. All functions are pure, and results point into the rules.
namespace firn::lifecycle {

inline constexpr UnixMs kNever = std::numeric_limits<UnixMs>::max();

/// `days` after `since_ms`, rounded up to the next midnight UTC as in S3. Zero days are due at once.
UnixMs due_after(UnixMs since_ms, std::uint32_t days, std::chrono::milliseconds day);

/// The rule is enabled and its prefix matches.
bool covers(const Rule& rule, std::string_view key);
/// The rule is enabled and its whole filter matches.
bool selects(const Rule& rule, std::string_view key, std::uint64_t size_bytes, const metadata::NameValues& tags);

/// A version and its place among the versions of its key.
struct Version {
  std::string_view key;
  const metadata::Object& object;
  bool latest = true;
  bool only = true;                    ///< The key has no other version.
  std::uint32_t newer_noncurrent = 0;  ///< Noncurrent versions that are newer, including delete markers.
};

struct Action {
  /// Expiring a current version adds a delete marker in a versioned bucket.
  enum class Kind : std::uint8_t { expire_current, expire_noncurrent, remove_marker, transition, abort_upload };
  Kind kind = Kind::expire_current;
  UnixMs due_ms = 0;
  const Rule* rule = nullptr;
  std::string_view tier = {};
  std::uint32_t newer_noncurrent_min = 0;  ///< The action depends on this many newer noncurrent versions.
};

/// Applies one bucket's rules. `rules` must outlive the evaluator and its results.
class Evaluator {
 public:
  Evaluator(const Rules& rules, std::chrono::milliseconds day) : rules_(rules), day_(day) {}

  /// The earliest expiry, due or not. A noncurrent version waits for its retention, and never expires under legal hold.
  std::optional<Action> expiry(const Version& version) const;

  /// The transition that is due at `now_ms`, or else the next one. If several are due, the latest one applies.
  /// A version does not move if it is empty, or if it expires first.
  std::optional<Action> transition(const Version& version, UnixMs now_ms) const;

  std::optional<Action> abort(std::string_view key, UnixMs initiated_ms) const;

  /// Lower bounds for the actions that a new version of `key` can cause, on itself or on older versions.
  struct Bounds {
    UnixMs expiry_ms = kNever;
    UnixMs transition_ms = kNever;
  };
  Bounds bounds_after_put(std::string_view key, std::uint64_t size_bytes, UnixMs put_ms) const;

 private:
  std::optional<Action> expiry_by(const Rule& rule, const Version& version) const;

  const Rules& rules_;
  std::chrono::milliseconds day_;
};

}  // namespace firn::lifecycle
