#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/compaction.h"
#include "firn/iceberg/hold_record.h"
#include "table_notes.h"

/// A hold keeps compaction from committing while that could fail a writer. See docs/internals/decisions/0089. No I/O.
namespace firn::iceberg::compaction {

/// A commit that a job can follow directly, while its writer still waits for the response.
enum class Opening : std::uint8_t { none, commit, change };

/// How much a compaction would help queries. Only a large gain justifies moving main under an unpublished branch.
enum class Gain : std::uint8_t { small, large };

struct Hold {
  /// This list is final: see docs/internals/decisions/0089.
  enum class Cause : std::uint8_t {
    request,
    property,
    window,
    branch,
    quiet_period,
    scan,
    retry,
    load,
    upload,
    writer
  };
  Cause cause = Cause::request;
  UnixMs until = 0;  ///< With `is_ahead`, only if the gain is large. HoldRules::end_of has the effective end.
  std::string holder = {};
  /// It covers the files that were committed up to this sequence number.
  std::int64_t sequence_number = std::numeric_limits<std::int64_t>::max();
  Id partition = {};      ///< Only of a quiet period.
  bool is_ahead = false;  ///< Only of a branch: it has commits that are not on main.

  std::string_view name() const;
  /// The hold with the lowest rank explains a wait.
  int rank() const;
  /// Completes "Waiting for".
  std::string describe() const;
  /// The kind of commit that may end it.
  Opening opening() const;
  /// Its key in TableNotes::held_since.
  Id key() const { return cause == Cause::quiet_period ? partition : Id{0, static_cast<std::uint64_t>(cause)}; }
};
using Holds = std::vector<Hold>;

/// The holds that follow from the table's metadata, its record and its policy. The planner adds quiet periods.
Holds find_holds(const TableMetadata& table, const HoldRecord& record, const CompactionOptions& options, bool manual,
                 UnixMs now);

/// Decides which holds bind a job, and whether it is worth waiting for the commit that ends one.
class HoldRules {
 public:
  /// `options` and `notes` must outlive this object.
  HoldRules(const TableMetadata& table, const CompactionOptions& options, const TableNotes& notes, UnixMs now,
            Gain gain);

  /// Since when it has delayed work.
  UnixMs held_since(const Hold& hold) const;
  /// Whether only a commit ends it, and no time: unpublished commits under a small gain.
  bool is_open_ended(const Hold& hold) const { return hold.is_ahead && gain_ == Gain::small; }
  /// A quiet period and a branch show no statement under way, so they also end after a long wait. For an open-ended
  /// hold, a time far ahead.
  UnixMs end_of(const Hold& hold) const;
  /// Whether it forbids a commit now, directly behind a writer's commit of that kind.
  bool binds(const Hold& hold, Opening behind = Opening::none) const;

  struct Period {
    UnixMs from = 0, to = 0;
    bool contains(UnixMs time) const { return from <= time && time < to; }
  };
  /// When its opening is expected, by the interval between the last two. Empty if none is.
  Period expected(const Hold& hold) const;

 private:
  UnixMs longest_wait(const Hold& hold) const;

  const CompactionOptions& options_;
  const TableNotes& notes_;
  UnixMs now_;
  Gain gain_;
  std::vector<UnixMs> commits_, changes_;  // The last two, newest first.
};

}  // namespace firn::iceberg::compaction
