#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "bins.h"
#include "view.h"

/// Plans the sorts of one partition as an LSM tree does: new files form a sorted run, and runs of similar size merge.
/// The files of a run do not overlap.
namespace firn::iceberg::compaction {

/// Groups a partition's files into runs and unsorted files. Leaves out those that need no sort: the largest runs, and
/// large files that overlap no other. The latter divide the keys, and each range between them has its own pool, so that
/// no merge comes to overlap them.
std::vector<Pool> find_runs(const View& view, const Bin& files, const Limits& limits, bool manual);
/// Divides the pool into the inputs of sorts. Each becomes one run.
std::vector<Bin> pack_runs(const Pool& pool, const Limits& limits);

/// Whether the bounds of an ordered column look cut off before its values differ.
bool has_truncated_bounds(const View& view, const LiveFile& file, const Ordering& order);

/// The mean number of files of a partition whose bounds of `column` include a value, over the files' lower bounds.
/// Nothing if no file has bounds.
std::optional<double> mean_overlap(const View& view, std::int32_t column);

}  // namespace firn::iceberg::compaction
