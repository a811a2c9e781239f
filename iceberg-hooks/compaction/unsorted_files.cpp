#include "unsorted_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <limits>

#include "bins.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/stitch.h"
#include "node_cache.h"

namespace firn::iceberg::compaction {
namespace {

/// Sorting the unsorted ones brings older files into this number.
constexpr std::size_t kJudgedFilesMax = 1000;

struct Verdicts {
  IdMap<BoundsOrder> by_file;
  std::size_t memory_bytes() const { return 48 * by_file.size(); }
};

Files newest_foreign_files(const View& view, const Limits& limits) {
  Files files;
  for (const Id& id : view.partition_ids()) {
    for (const LiveFile* file : view.partition(id).data) {
      const bool is_large = file->size_bytes >= limits.final_group_bytes;
      if (is_large && file->obstacle == Obstacle::none && !limits.is_sorted(*file)) files.push_back(file);
    }
  }
  std::ranges::stable_sort(files, std::greater(), &LiveFile::file_sequence_number);
  files.resize(std::min(files.size(), kJudgedFilesMax));
  return files;
}

}  // namespace

Task<IdSet> find_unsorted_files(const TableJob& job, const CompactionOptions& options, Inventory& inventory,
                                const View& view) {
  static NodeCache<Verdicts> cache(16 << 20);
  IdSet unsorted;
  const Limits limits = Limits::of(view.table(), options);
  const std::optional<Ordering>& order = limits.order;
  if (!order || !order->sort_order_id || order->columns.empty()) co_return unsorted;
  // Within one value of a transform, the column's values may have any order.
  if (text(order->fields.front().as_object(), "transform") != "identity") co_return unsorted;
  const std::int32_t column = order->columns.front();

  const std::function<Result<Files>()> select = [&] { return newest_foreign_files(view, limits); };
  CO_TRY_LET(const Files files, co_await run_charged(job, select));
  const std::string key = fmt::format("{} {}", view.table().uuid(), column);
  const auto known = cache.find(key);
  Files unknown = files;
  std::erase_if(unknown, [&](const LiveFile* file) { return known && known->by_file.contains(file->id); });
  CO_TRY_LET(const auto entries, co_await inventory.entries_of(unknown, std::numeric_limits<std::int64_t>::max()));
  const auto verdicts = std::make_shared<Verdicts>();
  for (const LiveFile* file : files) {
    BoundsOrder& verdict = verdicts->by_file[file->id];
    if (const auto entry = entries.find(file->id); entry == entries.end()) {
      verdict = known->by_file.at(file->id);
    } else {
      CO_TRY(co_await job.control.checkpoint());
      CO_TRY_LET(verdict, co_await probe_order(job, entry->second, column, view.type_of(column)));
    }
    const bool is_unproven = verdict == BoundsOrder::too_coarse && file->sort_order_id != order->sort_order_id;
    if (is_unproven || verdict == BoundsOrder::unordered) unsorted.insert(file->id);
  }
  cache.put(key, verdicts);
  co_return unsorted;
}

}  // namespace firn::iceberg::compaction
