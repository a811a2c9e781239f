#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "bins.h"

/// Divides a plan's bins into commits, and a commit's bins into shares. `workers` is the job's number of processes.
namespace firn::iceberg::compaction {

/// Consecutive bins that one node compacts.
struct Share {
  std::span<const Bin> bins;
  std::int64_t cost = 0;  ///< In bytes of rewriting.
};

Backlog sum_inputs(std::span<const Bin> bins);
/// The cost of one node's work between two commits.
std::int64_t batch_cost_max(const Limits& limits, std::size_t workers);
/// The first bins, for a commit by one node.
std::span<const Bin> first_batch(std::span<const Bin> bins, const Limits& limits, std::size_t workers);
/// The first bins, for a commit by several nodes. Fewer than two shares if that would gain nothing.
std::vector<Share> first_shares(std::span<const Bin> bins, const Limits& limits, std::size_t workers);

}  // namespace firn::iceberg::compaction
