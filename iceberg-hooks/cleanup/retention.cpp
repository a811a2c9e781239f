#include "retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <unordered_map>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {
namespace {

constexpr std::int64_t kDayMs = 24LL * 3600 * 1000;
constexpr std::int64_t kForever = std::numeric_limits<std::int64_t>::max();

struct Limits {
  std::int64_t snapshot_age_ms = 5 * kDayMs;
  std::int64_t snapshots_min = 1;
  std::int64_t ref_age_ms = kForever;
  /// A streaming job that is down for a week can still resume.
  std::int64_t writer_age_ms = 7 * kDayMs;
  /// For a branch's last commit, which would still be the head without Firn's compactions.
  std::int64_t last_writer_age_ms = kForever;
  std::int64_t reader_grace_max_ms = kForever;
};

Result<> read_property(const TableMetadata& table, std::string_view name, std::int64_t minimum, std::int64_t& value) {
  const auto stated = table.property(name);
  if (!stated) return Unit{};
  const char* end = stated->data() + stated->size();
  const auto parsed = std::from_chars(stated->data(), end, value);
  if (parsed.ec == std::errc() && parsed.ptr == end && value >= minimum) return Unit{};
  return refusal(fmt::format("The table property {} must be an integer of at least {}.", name, minimum));
}

Result<Limits> limits_of(const TableMetadata& table, const ExpiryOptions& options) {
  Limits limits;
  TRY(read_property(table, "history.expire.max-snapshot-age-ms", 0, limits.snapshot_age_ms));
  TRY(read_property(table, "history.expire.min-snapshots-to-keep", 1, limits.snapshots_min));
  TRY(read_property(table, "history.expire.max-ref-age-ms", 0, limits.ref_age_ms));
  TRY(read_property(table, "firn.expire.max-writer-age-ms", 0, limits.writer_age_ms));
  if (table.property("firn.expire.max-writer-age-ms")) limits.last_writer_age_ms = limits.writer_age_ms;
  if (options.reader_grace_max) limits.reader_grace_max_ms = options.reader_grace_max->count();
  if (options.older_than) limits.snapshot_age_ms = options.older_than->count();
  if (options.retain_last) limits.snapshots_min = *options.retain_last;
  return limits;
}

/// Names the streaming writers whose position the snapshot's summary holds.
std::vector<std::string> writers_of(const json::object& summary) {
  std::vector<std::string> writers;
  if (summary.contains("flink.max-committed-checkpoint-id")) {
    writers.push_back(fmt::format("flink {} {}", optional_text(summary, "flink.job-id").value_or(""),
                                  optional_text(summary, "flink.operator-id").value_or("")));
  }
  if (const auto query = optional_text(summary, "spark.sql.streaming.queryId")) {
    writers.push_back(fmt::format("spark {}", *query));
  }
  for (const auto& member : summary) {
    // The rest of the key names the control topic and the consumer group.
    if (member.key().starts_with("kafka.connect.offsets")) writers.emplace_back(member.key());
  }
  return writers;
}

/// Whether the summary has a property other than Iceberg's counts and the labels that engines add to each commit.
bool may_hold_position(const json::object& summary) {
  constexpr auto kRoutinePrefixes = std::to_array<std::string_view>(
      {"operation", "added-", "deleted-", "removed-", "total-", "changed-partition-count", "partitions.",
       "partition-summaries-included", "replace-partitions", "manifests-", "entries-processed", "engine-",
       "iceberg-version", "app-id", "app-name", "spark.", "trino_"});
  const auto is_routine = [&](const auto& member) {
    return std::ranges::any_of(kRoutinePrefixes, [&](auto prefix) { return member.key().starts_with(prefix); });
  };
  return !writers_of(summary).empty() || !std::ranges::all_of(summary, is_routine);
}

class Retention {
 public:
  Retention(const TableMetadata& table, Limits limits, UnixMs now) : table_(table.json()), limits_(limits), now_(now) {
    for (const json::value& item : items(table_, "snapshots")) {
      const json::object& snapshot = item.as_object();
      // A compaction that was moved before a commit from a slow clock keeps its age.
      const UnixMs original = original_time(snapshot);
      const UnixMs time = original <= now ? original : number(snapshot, "timestamp-ms");
      snapshots_[number(snapshot, "snapshot-id")] = {.time = time,
                                                     .parent = optional_number(snapshot, "parent-snapshot-id"),
                                                     .summary = &child(snapshot, "summary")};
    }
    // Only the log shows when a rollback or a fast-forward replaced the head of main.
    const json::array& log = items(table_, "snapshot-log");
    for (std::size_t i = 1; i < log.size(); ++i) {
      const auto replaced = snapshots_.find(number(log[i - 1].as_object(), "snapshot-id"));
      if (replaced != snapshots_.end()) replaced->second.note_replaced(number(log[i].as_object(), "timestamp-ms"));
    }
  }

  ExpiryPlan plan() {
    for (const auto& ref : child(table_, "refs")) apply_ref(ref.key(), ref.value().as_object());
    for (const auto& [id, snapshot] : snapshots_) {
      if (snapshot.kept) continue;
      const std::int64_t age_ms = limits_.snapshot_age_ms;
      if (!snapshot.referenced && (is_within(snapshot.time, age_ms) || may_have_readers(snapshot, age_ms))) continue;
      if (snapshot.needed_by_writer) {
        ++plan_.kept_for_writers;
      } else {
        plan_.snapshots.insert(id);
      }
    }
    return std::move(plan_);
  }

 private:
  struct Snapshot {
    UnixMs time = 0;
    std::optional<std::int64_t> parent;
    const json::object* summary = nullptr;
    bool kept = false, referenced = false, needed_by_writer = false;
    std::optional<UnixMs> replaced;  ///< When it last stopped being the head of a branch.

    void note_replaced(UnixMs when) { replaced = std::max(replaced.value_or(when), when); }
  };

  /// Also notes when the result changes.
  bool is_within(UnixMs time, std::int64_t age_ms) {
    if (now_ - time > age_ms) return false;
    if (age_ms < kForever - time) plan_.next_change = std::min(plan_.next_change.value_or(kForever), time + age_ms + 1);
    return true;
  }

  /// A scan can begin until the snapshot is replaced, however old the snapshot is by then.
  bool may_have_readers(const Snapshot& snapshot, std::int64_t age_ms) {
    const std::int64_t grace_ms = std::min(age_ms, limits_.reader_grace_max_ms);
    return grace_ms > 0 && snapshot.replaced && is_within(*snapshot.replaced, grace_ms);
  }

  /// From `head` back. The bound ends a cycle.
  std::vector<Snapshot*> ancestors(Snapshot& head) {
    std::vector<Snapshot*> chain{&head};
    while (chain.back()->parent && chain.size() < snapshots_.size()) {
      const auto parent = snapshots_.find(*chain.back()->parent);
      if (parent == snapshots_.end()) break;
      chain.push_back(&parent->second);
    }
    return chain;
  }

  void apply_ref(std::string_view name, const json::object& ref) {
    Snapshot& head = snapshots_.at(number(ref, "snapshot-id"));
    if (name != "main" && !is_within(head.time, optional_number(ref, "max-ref-age-ms").value_or(limits_.ref_age_ms))) {
      plan_.refs.emplace_back(name);
      return;
    }
    head.kept = head.referenced = true;
    if (text(ref, "type") != "branch") return;
    const std::int64_t age_ms = optional_number(ref, "max-snapshot-age-ms").value_or(limits_.snapshot_age_ms);
    const std::int64_t count_min = optional_number(ref, "min-snapshots-to-keep").value_or(limits_.snapshots_min);
    const std::vector<Snapshot*> chain = ancestors(head);
    for (Snapshot* snapshot : chain) snapshot->referenced = true;
    for (std::size_t i = 1; i < chain.size(); ++i) {
      if (std::cmp_greater_equal(i, count_min) && !is_within(chain[i]->time, age_ms)) break;
      chain[i]->kept = true;
    }
    for (std::size_t i = 1; i < chain.size(); ++i) {
      chain[i]->note_replaced(chain[i - 1]->time);
      chain[i]->kept = chain[i]->kept || may_have_readers(*chain[i], age_ms);
    }
    keep_writer_positions(chain);
  }

  /// A restarted writer walks from the head to its own last snapshot, and commits again whatever it does not find.
  void keep_writer_positions(const std::vector<Snapshot*>& chain) {
    std::set<std::string> seen;
    std::size_t needed = 0;
    for (std::size_t i = 0; i < chain.size(); ++i) {
      for (std::string& writer : writers_of(*chain[i]->summary)) {
        if (seen.insert(std::move(writer)).second && is_within(chain[i]->time, limits_.writer_age_ms)) needed = i + 1;
      }
    }
    const auto last =
        std::ranges::find_if(chain, [](const auto* each) { return !each->summary->contains("firn.job"); });
    if (last != chain.end() && may_hold_position(*(*last)->summary) &&
        is_within((*last)->time, limits_.last_writer_age_ms)) {
      needed = std::max(needed, static_cast<std::size_t>(last - chain.begin()) + 1);
    }
    for (std::size_t i = 0; i < needed; ++i) chain[i]->needed_by_writer = true;
  }

  const json::object& table_;
  Limits limits_;
  UnixMs now_;
  std::unordered_map<std::int64_t, Snapshot> snapshots_;
  ExpiryPlan plan_;
};

}  // namespace

Result<ExpiryPlan> plan_expiry(const TableMetadata& table, const ExpiryOptions& options, UnixMs now) {
  TRY_LET(const Limits limits, limits_of(table, options));
  return Retention(table, limits, now).plan();
}

}  // namespace firn::iceberg::cleanup
