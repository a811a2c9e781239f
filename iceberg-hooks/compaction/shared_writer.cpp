#include "shared_writer.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/share_board.h"
#include "firn/iceberg/table_files.h"
#include "share_results.h"
#include "share_task.h"

namespace firn::iceberg::compaction {
namespace {

/// All nodes are idle during a commit, so a shared batch lasts as long as this many others.
constexpr std::int64_t kBatchesPerSharedBatch = 2;
/// A node may be this many times slower than the job's own before it loses its share.
constexpr double kSlownessMax = 3;

}  // namespace

Task<std::size_t> SharedWriter::write(std::span<const Share> shares) {
  ShareBoard& board = *context_.options.board;
  // The first share stays here, and shows how long the others should take.
  for (std::size_t i = 1; i < shares.size(); ++i) {
    const std::function<Result<std::string>()> describe = [&] {
      return describe_share(context_, limits_, *batch_.start, shares[i].bins);
    };
    CO_TRY_LET(std::string description, co_await run_charged(context_.job, describe));
    CO_TRY(co_await board.offer(i, std::move(description)));
  }
  const std::int64_t cost_max = kBatchesPerSharedBatch * batch_cost_max(limits_, context_.options.worker.processes_max);
  std::vector<std::size_t> taken;
  std::size_t bins = 0;
  for (std::size_t i = 0; i < shares.size(); ++i) {
    bins += shares[i].bins.size();
    CO_TRY_LET(const bool is_free, co_await board.withdraw(i));
    if (!is_free) {
      taken.push_back(i);
      continue;
    }
    CO_TRY(co_await write_here(shares[i]));
    // Nodes take the offers in order, so the batch ends at the last one that is taken.
    while ((own_cost_ >= cost_max || context_.should_yield()) && shares.size() > i + 1) {
      CO_TRY_LET(const bool is_left, co_await board.withdraw(shares.size() - 1));
      if (!is_left) break;
      shares = shares.first(shares.size() - 1);
    }
  }
  const auto taken_by = context_.job.clock.steady_now();
  for (const std::size_t index : taken) CO_TRY(co_await collect(index, shares[index], taken_by));
  CO_TRY(co_await load_entries());
  co_return bins;
}

Task<> SharedWriter::write_here(const Share& share) {
  const auto started = context_.job.clock.steady_now();
  Batch part{.start = batch_.start};
  const Result<> written = co_await write_locally(context_, limits_, part, share.bins);
  std::ranges::move(part.outputs, std::back_inserter(batch_.outputs));
  own_cost_ += share.cost;
  own_time_ += context_.job.clock.steady_now() - started;
  co_return written;
}

Task<> SharedWriter::collect(std::size_t index, const Share& share, std::chrono::steady_clock::time_point taken_by) {
  const auto allowed = kSlownessMax * own_time_ * static_cast<double>(share.cost) / static_cast<double>(own_cost_);
  const auto expected = taken_by + std::chrono::duration_cast<std::chrono::milliseconds>(allowed);
  CO_TRY_LET(const auto receipt, co_await context_.options.board->await_receipt(index, expected));
  Result<> loaded = client_error(Errc::unprocessable, "Its node failed or was too slow.");
  if (receipt) loaded = co_await load_share_results(context_, batch_, *receipt);
  if (loaded) context_.report.counts["files_shared"] += sum_inputs(share.bins).files;
  if (loaded.code() != Errc::unprocessable) co_return loaded;
  log::info("table {}: repeating a share of the compaction: {}", context_.job.table.name(), loaded.error().message);
  ++context_.report.counts["shares_repeated"];
  co_return co_await write_here(share);
}

Task<> SharedWriter::load_entries() {
  Files needed;
  for (const Output& output : batch_.outputs) {
    for (const Files* files : {&output.inputs, &output.applied_positions, &output.applied_equality}) {
      needed.insert(needed.end(), files->begin(), files->end());
    }
  }
  CO_TRY_LET(batch_.entries, co_await context_.inventory.entries_of(needed, std::numeric_limits<std::int64_t>::max()));
  co_return Unit{};
}

Task<> SharedWriter::clean_up(const std::set<std::string>& named_paths) {
  std::set<std::string> keys;
  for (const std::string& path : named_paths) keys.emplace(key_of(context_.job, path).value_or(""));
  CO_TRY(co_await context_.options.board->finish(std::move(keys)));
  co_return co_await discard_scratch_files(context_.job, batch_.start->table());
}

}  // namespace firn::iceberg::compaction
