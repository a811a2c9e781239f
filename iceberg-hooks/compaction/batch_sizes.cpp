#include "batch_sizes.h"

#include <algorithm>
#include <limits>

#include "firn/iceberg/share_board.h"

namespace firn::iceberg::compaction {
namespace {

/// One commit holds about 20 s of a worker's time. A lost job repeats no more, and the memory for entries and row maps
/// is bounded.
constexpr std::int64_t kBatchCostMax = 512 << 20;
constexpr std::size_t kBatchOutputsMax = 1000;
constexpr std::size_t kBatchInputsMax = 20'000;
/// Less work is done before other nodes have seen the offers.
constexpr std::int64_t kSharedCostMin = 64 << 20;
/// A share must outweigh the start of a worker. The last one keeps all nodes waiting for the commit.
constexpr std::int64_t kShareCostMin = 8 << 20, kShareCostMax = kBatchCostMax / 4;

std::int64_t cost_of(const Bin& bin, const Limits& limits) {
  constexpr std::int64_t kStitchDiscount = 4;
  std::int64_t cost = 0;
  for (const auto& [file, must_rewrite] : bin) {
    const bool is_stitched = !must_rewrite && limits.can_stitch(*file);
    cost += limits.order ? limits.weight(*file) : file->size_bytes / (is_stitched ? kStitchDiscount : 1);
  }
  return cost;
}

/// A sort gives one bin to all workers.
std::size_t bins_at_once(const Limits& limits, std::size_t workers) { return limits.order ? 1 : workers; }

std::span<const Bin> first_bins(std::span<const Bin> bins, const Limits& limits, std::int64_t cost_max) {
  std::size_t count = 0;
  std::size_t inputs = 0;
  std::int64_t cost = 0;
  while (count < std::min(bins.size(), kBatchOutputsMax) && inputs < kBatchInputsMax && cost < cost_max) {
    cost += cost_of(bins[count], limits);
    inputs += bins[count++].size();
  }
  return bins.first(count);
}

}  // namespace

Backlog sum_inputs(std::span<const Bin> bins) {
  Backlog sum;
  for (const Bin& bin : bins) {
    for (const Input& input : bin) sum.add_file(input.file->size_bytes);
  }
  return sum;
}

std::int64_t batch_cost_max(const Limits& limits, std::size_t workers) {
  // Each worker gets at least one bin of the default target size.
  return std::max(kBatchCostMax, kBatchCostMax / 2 * static_cast<std::int64_t>(bins_at_once(limits, workers)));
}

std::span<const Bin> first_batch(std::span<const Bin> bins, const Limits& limits, std::size_t workers) {
  return first_bins(bins, limits, batch_cost_max(limits, workers));
}

std::vector<Share> first_shares(std::span<const Bin> bins, const Limits& limits, std::size_t workers) {
  bins = first_bins(bins, limits, std::numeric_limits<std::int64_t>::max());
  const auto full_cost = [&](const Bin& bin) { return cost_of(bin, limits) + std::ssize(bin) * Backlog::kFileCost; };
  std::int64_t total = 0;
  for (const Bin& bin : bins) total += full_cost(bin);
  const std::int64_t goal = std::clamp(total / std::int64_t{ShareBoard::kSharesMax} + 1, kShareCostMin, kShareCostMax);
  std::vector<Share> shares;
  while (total >= kSharedCostMin && !bins.empty() && shares.size() < ShareBoard::kSharesMax) {
    std::int64_t cost = 0;
    std::size_t count = 0;
    for (std::size_t inputs = 0; count < bins.size() && (cost < goal || count < bins_at_once(limits, workers));) {
      inputs += bins[count].size();
      if (count > 0 && inputs > kBinFilesMax) break;  // The description must fit into an entry.
      cost += full_cost(bins[count++]);
    }
    shares.push_back({bins.first(count), cost});
    bins = bins.subspan(count);
  }
  return shares;
}

}  // namespace firn::iceberg::compaction
