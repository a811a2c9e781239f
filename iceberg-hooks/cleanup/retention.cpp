#include "retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <unordered_map>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/iceberg/future_times.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/restore_points.h"
#include "firn/iceberg/snapshot_index.h"
#include "firn/iceberg/writer_positions.h"
#include "long_term_points.h"
#include "table_scope.h"

namespace firn::iceberg::cleanup {
namespace {

constexpr std::int64_t kDayMs = 24LL * 3600 * 1000;
constexpr std::int64_t kForever = std::numeric_limits<std::int64_t>::max();
/// A year's worth. One commit can create that many.
constexpr std::size_t kRestorePointsMax = 9000;

struct Limits {
  std::int64_t snapshot_age_ms = 5 * kDayMs;
  std::int64_t snapshots_min = 1;
  std::int64_t ref_age_ms = kForever;
  std::int64_t writer_age_ms = kDefaultWriterAgeMs;
  /// For a branch's last commit, which would still be the head without Firn's compactions.
  std::int64_t last_writer_age_ms = kForever;
  std::int64_t reader_grace_max_ms = kForever;
  std::int64_t snapshots_max = kForever;
  std::int64_t uncounted_age_ms = 0;
  bool keeps_restore_points = true;
  bool counts_own_commits = false;
  bool keeps_unpublished = true;  ///< The commits that a fast-forward of main needs stay despite their age.
  std::uint32_t daily_points = 0, monthly_points = 0;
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
  TRY(read_property(table, kWriterAgeProperty, 0, limits.writer_age_ms));
  if (table.property(kWriterAgeProperty)) limits.last_writer_age_ms = limits.writer_age_ms;
  if (options.reader_grace_max) limits.reader_grace_max_ms = options.reader_grace_max->count();
  if (options.older_than) limits.snapshot_age_ms = options.older_than->count();
  if (options.retain_last) limits.snapshots_min = *options.retain_last;
  if (options.snapshots_max) limits.snapshots_max = *options.snapshots_max;
  limits.uncounted_age_ms = options.uncounted_age.count();
  limits.keeps_restore_points = options.keeps_restore_points;
  limits.counts_own_commits = options.counts_own_commits;
  limits.keeps_unpublished = !options.counts_own_commits && !options.is_urgent;
  limits.daily_points = options.daily_points;
  limits.monthly_points = options.monthly_points;
  return limits;
}

std::int64_t shortest_age_ms(const TableMetadata& table, const Limits& limits) {
  std::int64_t shortest = std::min(limits.snapshot_age_ms, limits.ref_age_ms);
  if (limits.uncounted_age_ms > 0) shortest = std::min(shortest, limits.uncounted_age_ms);
  for (const auto& ref : child(table.json(), "refs")) {
    for (const std::string_view limit : {"max-snapshot-age-ms", "max-ref-age-ms"}) {
      shortest = std::min(shortest, optional_number(ref.value().as_object(), limit).value_or(kForever));
    }
  }
  return shortest;
}

/// Whether a job of Firn committed the snapshot.
bool is_by_job(const json::object& snapshot) { return child(snapshot, "summary").contains("firn.job"); }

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
  Retention(const TableMetadata& table, Limits limits, UnixMs now)
      : document_(table), table_(table.json()), log_(table.history().log), limits_(limits), now_(now) {
    for (const HistoryItem& item : table.history().snapshots) {
      const json::object& snapshot = item.as_object();
      // The time of a compaction's commit is a wrong clock's if it is that far ahead. `now` may lag by a day.
      const UnixMs original = original_time(snapshot);
      const UnixMs time = original <= now + 2 * kDayMs ? original : item.time();
      const std::int64_t id = number(snapshot, "snapshot-id");
      snapshots_[id] = {.id = id,
                        .time = time,
                        .parent = optional_number(snapshot, "parent-snapshot-id"),
                        .summary = &child(snapshot, "summary"),
                        .is_own = is_by_job(snapshot),
                        .removes_rows = is_own_retention(snapshot)};
    }
    // Only the log shows when a rollback or a fast-forward replaced the head of main.
    std::optional<UnixMs> next_commit;
    for (std::size_t i = log_.size(); i-- > 1;) {
      if (!continues_log_entry(i)) next_commit = log_[i].time();
      const auto replaced = snapshots_.find(log_[i - 1].snapshot_id());
      if (next_commit && replaced != snapshots_.end()) replaced->second.note_replaced(*next_commit);
      note_published(i);
    }
  }

  ExpiryPlan plan() {
    for (const auto& ref : child(table_, "refs")) apply_ref(ref.key(), ref.value().as_object());
    count_former_heads();
    if (limits_.keeps_restore_points) propose_restore_points();
    apply_restore_points();
    apply_long_term_points(PointPeriod::day, limits_.daily_points);
    apply_long_term_points(PointPeriod::month, limits_.monthly_points);
    for (const auto& [id, snapshot] : snapshots_) {
      if (snapshot.kept) continue;
      const std::int64_t age_ms = limits_.snapshot_age_ms;
      if (!snapshot.referenced && (is_within(snapshot.time, age_ms) || may_have_readers(snapshot, age_ms))) continue;
      if (snapshot.needed_by_writer) {
        ++plan_.kept_for_writers;
        continue;
      }
      plan_.snapshots.insert(id);
      if (snapshot.beyond_count) plan_.current_until = std::max(plan_.current_until, snapshot.replaced);
    }
    return std::move(plan_);
  }

 private:
  struct Snapshot {
    std::int64_t id = 0;
    UnixMs time = 0;
    std::optional<std::int64_t> parent;
    const json::object* summary = nullptr;
    bool is_own = false;        ///< A job of Firn committed it.
    bool removes_rows = false;  ///< That job was row retention.
    bool kept = false, referenced = false, needed_by_writer = false;
    bool beyond_count = false;       ///< Its age alone would keep it.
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

  bool is_spared_by_count(const Snapshot& snapshot) {
    return limits_.uncounted_age_ms > 0 && snapshot.replaced && is_within(*snapshot.replaced, limits_.uncounted_age_ms);
  }

  /// Whether the snapshot neither counts nor replaces its parent.
  bool belongs_to_parent(const Snapshot& snapshot) const {
    return snapshot.is_own && !snapshot.removes_rows && !limits_.counts_own_commits;
  }

  /// Whether entry `i` of the log belongs to the entry before it. A rollback to a compaction does not.
  bool continues_log_entry(std::size_t i) const {
    const auto found = snapshots_.find(log_[i].snapshot_id());
    return i > 0 && found != snapshots_.end() && belongs_to_parent(found->second) &&
           found->second.parent == log_[i - 1].snapshot_id();
  }

  /// If entry `i` of the log is a fast-forward, main's readers see the commits in between only from then on.
  void note_published(std::size_t i) {
    const auto head = snapshots_.find(log_[i].snapshot_id());
    const std::int64_t base = log_[i - 1].snapshot_id();
    if (head == snapshots_.end() || head->second.parent == base) return;
    std::vector<Snapshot*> between;
    for (Snapshot* each = &head->second; each->parent != base;) {
      const auto parent = each->parent ? snapshots_.find(*each->parent) : snapshots_.end();
      if (parent == snapshots_.end() || between.size() == snapshots_.size()) return;
      each = between.emplace_back(&parent->second);
    }
    for (Snapshot* each : between) each->note_replaced(log_[i].time());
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
    if (limits_.daily_points != 0 && is_restore_point(PointPeriod::day, name, ref)) return;
    if (limits_.monthly_points != 0 && is_restore_point(PointPeriod::month, name, ref)) return;
    if (is_restore_point(PointPeriod::hour, name, ref)) {
      restore_points_[std::string(name)] = &head;
      return;
    }
    if (name != "main" && !is_within(head.time, optional_number(ref, "max-ref-age-ms").value_or(limits_.ref_age_ms))) {
      plan_.refs.emplace_back(name);
      return;
    }
    head.kept = head.referenced = true;
    if (text(ref, "type") == "branch") apply_branch(name, ref, ancestors(head));
  }

  void apply_branch(std::string_view name, const json::object& ref, const std::vector<Snapshot*>& chain) {
    const std::int64_t age_ms = optional_number(ref, "max-snapshot-age-ms").value_or(limits_.snapshot_age_ms);
    const std::int64_t count_min = optional_number(ref, "min-snapshots-to-keep").value_or(limits_.snapshots_min);
    const std::int64_t count_max = std::max(count_min, limits_.snapshots_max);
    const std::size_t uncounted = uncounted_depth(name, ref, chain);
    const bool waits_for_main = limits_.keeps_unpublished && !optional_number(ref, "max-snapshot-age-ms");
    const auto last = static_cast<std::size_t>(std::ranges::find(chain, false, &Snapshot::is_own) - chain.begin());
    const bool keeps_last = last < chain.size() && is_within(chain[last]->time, limits_.last_writer_age_ms);
    const auto [needed, writer] = keep_writer_positions(chain, keeps_last ? std::optional(last) : std::nullopt);
    std::size_t held_by_branch = 0, held_by_writer = 0;
    std::int64_t depth = 0;  // The commits that have replaced the snapshot.
    UnixMs next_commit = 0;  // The time of the first of those.
    bool is_young = true;
    for (std::size_t i = 1; i < chain.size(); ++i) {
      Snapshot& snapshot = *chain[i];
      snapshot.referenced = true;
      if (!belongs_to_parent(*chain[i - 1]) || (i <= last && !keeps_last)) {
        ++depth;
        next_commit = chain[i - 1]->time;
      }
      if (depth == 0) {
        snapshot.kept = true;
        continue;
      }
      snapshot.note_replaced(next_commit);
      is_young = is_young && (depth < count_min || is_within(snapshot.time, age_ms));
      const bool stays = is_young || (waits_for_main && i < uncounted) || may_have_readers(snapshot, age_ms);
      const bool is_beyond = depth >= count_max && !is_spared_by_count(snapshot);
      snapshot.kept = snapshot.kept || (stays && (!is_beyond || i < uncounted));
      held_by_branch += stays && is_beyond && i < uncounted;
      held_by_writer += is_beyond && i < needed;
      if (stays && is_beyond && i >= std::max(uncounted, needed)) snapshot.beyond_count = true;
    }
    note_holder(held_by_branch, fmt::format("the branch {}", name));
    note_holder(held_by_writer, writer);
  }

  /// How many of a branch's snapshots the count spares: all if it has an age limit of its own, and otherwise those that
  /// a fast-forward of main needs.
  std::size_t uncounted_depth(std::string_view name, const json::object& ref,
                              const std::vector<Snapshot*>& chain) const {
    if (optional_number(ref, "max-snapshot-age-ms")) return chain.size();
    if (name == "main") return 0;
    const auto main = optional_number(child(child(table_, "refs"), "main"), "snapshot-id");
    const auto base = std::ranges::find_if(chain, [main](const Snapshot* each) { return each->id == main; });
    return base == chain.end() ? 0 : static_cast<std::size_t>(base - chain.begin());
  }

  /// Applies the count to the snapshots that a replacement of the table or a rollback has taken out of main.
  void count_former_heads() {
    std::set<std::int64_t> seen;
    std::int64_t depth = 0;
    for (std::size_t i = log_.size(); i-- > 0;) {
      if (i + 1 < log_.size() && !continues_log_entry(i + 1)) ++depth;
      const auto found = snapshots_.find(log_[i].snapshot_id());
      if (found == snapshots_.end() || found->second.referenced || !seen.insert(found->first).second) continue;
      if (depth < std::max(limits_.snapshots_min, limits_.snapshots_max) || is_spared_by_count(found->second)) continue;
      found->second.referenced = found->second.beyond_count = true;
    }
  }

  void note_holder(std::size_t held, const std::string& holder) {
    if (held <= plan_.held) return;
    plan_.held = held;
    plan_.holder = holder;
  }

  /// For each hour that ends in the part of the snapshot log that the count cuts off.
  void propose_restore_points() {
    const auto hour_of = [this](std::size_t i) { return period_start(PointPeriod::hour, log_[i].time()); };
    bool is_cut = false;
    for (std::size_t next = log_.size(); next-- > 1;) {
      const auto found = snapshots_.find(log_[next - 1].snapshot_id());
      if (found == snapshots_.end()) continue;
      is_cut = is_cut || found->second.beyond_count;
      if (!is_cut || hour_of(next) <= hour_of(next - 1) || hour_of(next) > now_) continue;
      std::string name = restore_point_name(PointPeriod::hour, hour_of(next) - 1);
      if (!restore_point_time(PointPeriod::hour, name) || child(table_, "refs").contains(name)) continue;
      restore_points_.emplace(std::move(name), &found->second);
    }
  }

  void apply_restore_points() {
    const std::int64_t age_ms = std::min(limits_.snapshot_age_ms, limits_.ref_age_ms);
    std::size_t newer = restore_points_.size();
    for (const auto& [name, snapshot] : restore_points_) {
      const bool stays =
          --newer < kRestorePointsMax && is_within(restore_point_time(PointPeriod::hour, name).value(), age_ms);
      const bool exists = child(table_, "refs").contains(name);
      snapshot->referenced = true;
      snapshot->kept = snapshot->kept || stays;
      if (stays && !exists) plan_.restore_points[name] = snapshot->id;
      if (!stays && exists) plan_.refs.push_back(name);
    }
  }

  void apply_long_term_points(PointPeriod period, std::uint32_t count) {
    if (count == 0) return;
    const LongTermPoints points = plan_long_term_points(document_, period, count, now_);
    plan_.refs.insert(plan_.refs.end(), points.expired.begin(), points.expired.end());
    for (const auto& [name, id] : points.kept) {
      snapshots_.at(id).kept = true;
      if (child(table_, "refs").contains(name)) continue;
      plan_.restore_points[name] = id;
      plan_.adds_long_term_points = true;
    }
    if (points.kept.empty()) return;
    plan_.next_change = std::min(plan_.next_change.value_or(kForever), period_start(period, now_, 1));
  }

  /// Returns how many snapshots from the head on the writers need, and the writer that needs most. `last` is the
  /// index of the last writer's snapshot, unless that has passed its age limit.
  std::pair<std::size_t, std::string> keep_writer_positions(const std::vector<Snapshot*>& chain,
                                                            std::optional<std::size_t> last) {
    std::set<std::string> seen;
    std::size_t needed = 0;
    std::string deepest;
    for (std::size_t i = 0; i < chain.size(); ++i) {
      const json::object& summary = *chain[i]->summary;
      for (const std::string& writer : writers_of(summary)) {
        if (!seen.insert(writer).second) continue;
        if (!is_within(position_time(summary, chain[i]->time), limits_.writer_age_ms)) continue;
        needed = i + 1;
        deepest = "the position of the writer " + writer;
      }
    }
    // Without its position, a writer repeats rows. So this also holds for an expiry that counts Firn's commits.
    if (last && *last >= needed && may_hold_position(*chain[*last]->summary)) {
      needed = *last + 1;
      deepest = "the position of the last writer";
    }
    for (std::size_t i = 0; i < needed; ++i) chain[i]->needed_by_writer = true;
    return {needed, deepest};
  }

  const TableMetadata& document_;
  const json::object& table_;
  const HistoryList& log_;
  Limits limits_;
  UnixMs now_;
  std::unordered_map<std::int64_t, Snapshot> snapshots_;
  std::map<std::string, Snapshot*> restore_points_;  // Existing and proposed. The names sort by time.
  ExpiryPlan plan_;
};

}  // namespace

Result<ExpiryPlan> plan_expiry(const TableMetadata& table, const ExpiryOptions& options, UnixMs now) {
  TRY_LET(const Limits limits, limits_of(table, options));
  return Retention(table, limits, now).plan();
}

Result<ExpiryPlan> plan_overdue(const TableMetadata& table, const ExpiryOptions& options, UnixMs now) {
  TRY_LET(Limits limits, limits_of(table, options));
  if (options.snapshots_max) limits.snapshots_max += count_slack(*options.snapshots_max) - 1;
  const std::int64_t lag_ms = age_slack_ms(shortest_age_ms(table, limits));
  ExpiryPlan plan = Retention(table, limits, now - lag_ms).plan();
  if (plan.next_change) plan.next_change = std::min(*plan.next_change, kForever - lag_ms) + lag_ms;
  return plan;
}

Result<> check_refs_kept(const TableMetadata& table, const ExpiryPlan& plan) {
  const std::set<std::string_view> removed_refs(plan.refs.begin(), plan.refs.end());
  TRY(FIRN_INVARIANT(!removed_refs.contains("main")));
  for (const auto& ref : child(table.json(), "refs")) {
    const std::int64_t head = number(ref.value().as_object(), "snapshot-id");
    TRY(FIRN_INVARIANT(removed_refs.contains(ref.key()) || !plan.snapshots.contains(head)));
  }
  for (const auto& [name, id] : plan.restore_points) TRY(FIRN_INVARIANT(!plan.snapshots.contains(id)));
  return Unit{};
}

}  // namespace firn::iceberg::cleanup

namespace firn::iceberg {

std::size_t longest_history(const TableMetadata& table) {
  const auto is_by_writer = [](const json::object* snapshot) { return !cleanup::is_by_job(*snapshot); };
  std::set<std::int64_t> own;
  for (const HistoryItem& item : table.history().snapshots) {
    if (!is_by_writer(&item.as_object())) own.insert(item.snapshot_id());
  }
  auto longest = std::ranges::count_if(table.history().log,
                                       [&own](const HistoryItem& entry) { return !own.contains(entry.snapshot_id()); });
  for (const auto& member : child(table.json(), "refs")) {
    const json::object& ref = member.value().as_object();
    if (text(ref, "type") != "branch") continue;
    longest = std::max(longest, std::ranges::count_if(ancestors_of(table, number(ref, "snapshot-id")), is_by_writer));
  }
  return static_cast<std::size_t>(longest);
}

}  // namespace firn::iceberg
