#include "sorter.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <queue>
#include <string_view>
#include <utility>
#include <vector>

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

constexpr std::size_t kPendingBytesMax = 32 << 20;
/// A merge holds one block of each run.
constexpr std::size_t kBlockBytes = 256 << 10;

/// Among equal keys the earlier row comes first.
struct Entry {
  std::string_view key;
  std::uint32_t source = 0, row = 0;

  friend auto operator<=>(const Entry&, const Entry&) = default;
};

Status pass_on(std::vector<Slice>& slices, const BatchSink& sink) {
  if (slices.empty()) return Status::OK();
  Batch batch = gather(slices);
  slices.clear();
  return sink(std::move(batch));
}

}  // namespace

Sorter::Keyed::Keyed(Batch batch, std::span<const KeyField> order)
    : rows(std::move(batch)), keys(encode_keys(rows.batch(), order)) {}

Sorter::Sorter(std::span<const KeyField> order, std::size_t budget_bytes, BatchSink sink)
    : order_(order), budget_bytes_(budget_bytes), sink_(std::move(sink)) {}

Status Sorter::add(Batch batch) {
  const Keyed& added = pending_.emplace_back(std::move(batch), order_);
  pending_bytes_ += added.rows.memory_bytes() + added.keys.bytes.capacity() +
                    added.keys.values() * (sizeof(Entry) + 2 * sizeof(std::uint32_t));
  if (pending_bytes_ < kPendingBytesMax) return Status::OK();
  ARROW_RETURN_NOT_OK(store_run());
  return run_bytes_ < budget_bytes_ ? Status::OK() : flush();
}

Status Sorter::flush() {
  if (pending_.empty() && runs_.empty()) return Status::OK();
  ++parts_;
  if (runs_.empty()) return sort_pending(sink_);
  if (!pending_.empty()) ARROW_RETURN_NOT_OK(store_run());
  return merge_runs();
}

Status Sorter::sort_pending(const BatchSink& sink) {
  std::vector<std::vector<std::uint32_t>> sizes;
  std::size_t rows = 0;
  for (const Keyed& batch : pending_) rows += sizes.emplace_back(batch.rows.row_bytes()).size();
  std::vector<Entry> entries;
  entries.reserve(rows);
  for (std::uint32_t source = 0; source < pending_.size(); ++source) {
    const Column& keys = pending_[source].keys;
    for (std::uint32_t row = 0; row < keys.values(); ++row) entries.push_back({keys.value(row), source, row});
  }
  if (!std::ranges::is_sorted(entries)) std::ranges::sort(entries);

  std::vector<Slice> slices;
  std::size_t bytes = 0;
  for (const Entry& entry : entries) {
    add_row(slices, pending_[entry.source].rows, entry.row);
    bytes += sizes[entry.source][entry.row];
    if (bytes < kBlockBytes) continue;
    ARROW_RETURN_NOT_OK(pass_on(slices, sink));
    bytes = 0;
  }
  ARROW_RETURN_NOT_OK(pass_on(slices, sink));
  pending_.clear();
  pending_bytes_ = 0;
  return Status::OK();
}

Status Sorter::store_run() {
  if (!codec_) {
    ARROW_ASSIGN_OR_RAISE(codec_, arrow::util::Codec::Create(arrow::Compression::ZSTD, 1));
  }
  SortedRun& run = runs_.emplace_back(*codec_);
  ARROW_RETURN_NOT_OK(sort_pending([&](Batch batch) { return run.push(std::move(batch)); }));
  run_bytes_ += run.memory_bytes();
  return Status::OK();
}

Status Sorter::merge_runs() {
  std::vector<std::optional<Keyed>> blocks(runs_.size());
  std::priority_queue<Entry, std::vector<Entry>, std::greater<>> heads;
  const auto load_block = [&](std::uint32_t run) {
    blocks[run].reset();
    if (runs_[run].empty()) return Status::OK();
    ARROW_ASSIGN_OR_RAISE(Batch batch, runs_[run].pop());
    heads.push({blocks[run].emplace(std::move(batch), order_).keys.value(0), run, 0});
    return Status::OK();
  };
  for (std::uint32_t run = 0; run < runs_.size(); ++run) ARROW_RETURN_NOT_OK(load_block(run));

  // With random keys all blocks end at about the same time, so their ends alone would not bound a batch.
  constexpr std::size_t kSlicesMax = 4096;
  std::vector<Slice> slices;
  while (!heads.empty()) {
    const Entry head = heads.top();
    heads.pop();
    const Keyed& block = *blocks[head.source];
    add_row(slices, block.rows, head.row);
    const bool last = head.row + 1 == block.keys.values();
    if (last || slices.size() == kSlicesMax) ARROW_RETURN_NOT_OK(pass_on(slices, sink_));
    if (last) {
      ARROW_RETURN_NOT_OK(load_block(head.source));
    } else {
      heads.push({block.keys.value(head.row + 1), head.source, head.row + 1});
    }
  }
  runs_.clear();
  run_bytes_ = 0;
  return Status::OK();
}

}  // namespace firn::iceberg::worker::rewriting
