#include "sorted_runs.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <unordered_set>
#include <utility>

namespace firn::iceberg::compaction {
namespace {

/// Bounds the time and the temporary space of one sort, and the runs that its merges read at once.
constexpr std::int64_t kRunWeightMax = std::int64_t{4} << 30;
/// The files of one commit are tried against this many runs.
constexpr std::size_t kOpenRunsMax = 16;

struct Span {
  Value lower, upper;
  const LiveFile* file = nullptr;
};

/// By their lower bounds. Files without bounds are left out.
std::vector<Span> spans_of(const View& view, const Files& files, std::int32_t column) {
  std::vector<Span> spans;
  const ValueType type = view.type_of(column);
  for (const LiveFile* file : files) {
    const auto range = std::ranges::find(file->ranges, column, &KeyRange::column);
    if (range == file->ranges.end()) continue;
    auto lower = decode_bound(type, range->lower), upper = decode_bound(type, range->upper);
    if (lower && upper && *lower <= *upper) spans.push_back({*std::move(lower), *std::move(upper), file});
  }
  std::ranges::sort(
      spans, [](const Span& a, const Span& b) { return std::tie(a.lower, a.upper) < std::tie(b.lower, b.upper); });
  return spans;
}

/// Files that share only a bound do not overlap, unless that is a file's only value and further fields decide.
std::unordered_set<const LiveFile*> find_isolated(const std::vector<Span>& spans, const Ordering& order) {
  std::unordered_set<const LiveFile*> isolated;
  const Value* reached = nullptr;
  for (std::size_t i = 0; i < spans.size(); ++i) {
    const Span& span = spans[i];
    const bool may_touch = order.fields.size() == 1 || span.lower < span.upper;
    const auto is_apart = [may_touch](const Value& end, const Value& start) {
      return may_touch ? end <= start : end < start;
    };
    if ((!reached || is_apart(*reached, span.lower)) &&
        (i + 1 == spans.size() || is_apart(span.upper, spans[i + 1].lower))) {
      isolated.insert(span.file);
    }
    if (!reached || *reached < span.upper) reached = &span.upper;
  }
  return isolated;
}

/// Numbers the runs that other writers have made: files of one commit that do not overlap.
std::map<const LiveFile*, std::uint32_t> find_foreign_runs(const std::vector<Span>& spans) {
  std::map<const LiveFile*, std::uint32_t> numbers;
  std::map<std::int64_t, std::vector<const Value*>> ends;
  for (const Span& span : spans) {
    std::vector<const Value*>& open = ends[span.file->snapshot_id];
    auto run = std::ranges::find_if(open, [&](const Value* end) { return *end <= span.lower; });
    if (run == open.end() && open.size() == kOpenRunsMax) continue;
    if (run == open.end()) run = open.emplace(open.end());
    *run = &span.upper;
    numbers[span.file] = static_cast<std::uint32_t>(run - open.begin());
  }
  return numbers;
}

/// Spark sorts its files but gives them no sort order id, so an automatic run needs only that their bounds agree.
bool is_in_order(const LiveFile& file, const Limits& limits, bool manual) {
  const std::optional<std::int32_t>& id = limits.order->sort_order_id;
  return limits.is_sorted(file) || (id && !limits.unsorted.contains(file.id) && (!manual || file.sort_order_id == id));
}

/// Whether half as many files would do, as after deletes, better compression or a larger target size.
bool is_fragmented(const Candidate& run, const Limits& limits) {
  const Files files = files_of(run.files);
  return std::ssize(files) >=
         2 * limits.sorted_files(sum_of(files, &LiveFile::size_bytes), sum_of(files, &LiveFile::records));
}

Pool group_runs(const Bin& files, const std::map<const LiveFile*, std::uint32_t>& foreign_runs, const Limits& limits,
                bool manual) {
  Pool pool;
  std::map<std::pair<std::optional<std::int64_t>, std::uint32_t>, std::size_t> places;
  for (const Input& input : files) {
    const LiveFile& file = *input.file;
    if (!is_in_order(file, limits, manual)) {
      const bool is_required = manual || input.must_rewrite || file.size_bytes >= limits.final_group_bytes;
      pool.push_back({{{&file, is_required}}, limits.weight(file), is_required});
      continue;
    }
    std::size_t place = pool.size();
    if (limits.is_sorted(file)) {
      place = places.try_emplace({std::nullopt, file.mark.run}, place).first->second;
    } else if (const auto run = foreign_runs.find(&file); run != foreign_runs.end()) {
      place = places.try_emplace({file.snapshot_id, run->second}, place).first->second;
    }
    if (place == pool.size()) pool.emplace_back();
    pool[place].files.push_back({&file});
    pool[place].bytes += limits.weight(file);
  }
  for (Candidate& run : pool) {
    if (!is_fragmented(run, limits)) continue;
    run.is_required = true;
    for (Input& input : run.files) input.must_rewrite = true;
  }
  const std::int64_t full = kRunWeightMax / (manual ? 2 : 4);
  std::erase_if(pool, [full](const Candidate& run) { return !run.is_required && run.bytes > full; });
  return pool;
}

}  // namespace

std::vector<Pool> find_runs(const View& view, const Bin& files, const Limits& limits, bool manual) {
  const Ordering& order = limits.order.value();
  std::vector<Span> spans;
  if (order.columns.size() == 1) spans = spans_of(view, files_of(files), order.columns.front());
  const auto isolated = find_isolated(spans, order);
  const auto is_finished = [&](const LiveFile& file) {
    return !limits.is_small(file) && is_in_order(file, limits, manual);
  };
  const auto stays = [&](const LiveFile* file) { return is_finished(*file) && isolated.contains(file); };
  std::map<const LiveFile*, std::size_t> range_of;  // Files without bounds are in the first.
  std::size_t range = 0;
  for (const Span& span : spans) range_of[span.file] = range += stays(span.file);
  std::map<std::size_t, Bin> ranges;
  for (const Input& input : files) {
    if (!stays(input.file)) ranges[range_of[input.file]].push_back(input);
  }
  std::erase_if(spans, [&](const Span& span) { return !is_finished(*span.file); });
  const auto foreign_runs = find_foreign_runs(spans);
  std::vector<Pool> pools;
  for (const auto& [number, bin] : ranges) pools.push_back(group_runs(bin, foreign_runs, limits, manual));
  return pools;
}

std::vector<Bin> pack_runs(const Pool& pool, const Limits& limits) {
  std::vector<Bin> bins;
  for (auto next = pool.begin(); next != pool.end();) {
    const auto first = next;
    Bin bin;
    for (std::int64_t bytes = 0; next != pool.end(); bytes += next++->bytes) {
      const bool is_full = bytes + next->bytes > kRunWeightMax || bin.size() + next->files.size() > kBinFilesMax;
      if (is_full && next != first) break;
      bin.insert(bin.end(), next->files.begin(), next->files.end());
    }
    if ((next - first > 1 || first->is_required) && limits.is_worthwhile(bin)) bins.push_back(std::move(bin));
  }
  return bins;
}

bool has_truncated_bounds(const View& view, const LiveFile& file, const Ordering& order) {
  return std::ranges::any_of(file.ranges, [&](const KeyRange& range) {
    constexpr std::size_t kTruncatedBytesMin = 16;
    const std::size_t size = range.lower.size();
    return std::ranges::count(order.columns, range.column) != 0 && view.type_of(range.column).is_bytes() &&
           size >= kTruncatedBytesMin && range.upper.size() == size && range.upper.back() == range.lower.back() + 1 &&
           range.upper.starts_with(std::string_view(range.lower).substr(0, size - 1));
  });
}

std::optional<double> mean_overlap(const View& view, std::int32_t column) {
  std::size_t points = 0, hits = 0;
  for (const Id& id : view.partition_ids()) {
    const std::vector<Span> spans = spans_of(view, view.partition(id).data, column);
    std::vector<Value> ends;
    for (const Span& span : spans) {
      if (span.lower < span.upper) ends.push_back(span.upper);
    }
    std::ranges::sort(ends);
    std::size_t single_values = 0;  // Files before the point that have one value.
    for (auto point = spans.begin(); point != spans.end();) {
      const auto next = std::ranges::upper_bound(point, spans.end(), point->lower, {}, &Span::lower);
      // A file that ends where the next begins does not count.
      const auto ended = static_cast<std::size_t>(std::ranges::upper_bound(ends, point->lower) - ends.begin());
      hits += static_cast<std::size_t>(next - point) *
              (static_cast<std::size_t>(next - spans.begin()) - ended - single_values);
      for (; point != next; ++point) single_values += point->lower == point->upper;
    }
    points += spans.size();
  }
  return points == 0 ? std::nullopt : std::optional(static_cast<double>(hits) / static_cast<double>(points));
}

}  // namespace firn::iceberg::compaction
