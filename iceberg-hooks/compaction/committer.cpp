#include "committer.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>

#include "branches.h"
#include "file_names.h"
#include "firn/base/invariant.h"
#include "firn/base/log.h"
#include "firn/base/random_bytes.h"
#include "firn/base/try.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/json_shape.h"
#include "firn/iceberg/table_files.h"
#include "input_checks.h"
#include "invariants.h"

namespace firn::iceberg::compaction {
namespace {

/// Each lost attempt means that a writer committed within the few milliseconds that a rebase takes.
constexpr int kAttemptsMax = 50;
constexpr int kUnknownOutcomesMax = 3;
/// After a slower rebase the head has probably moved, so the table is loaded again before a commit is sent.
constexpr std::chrono::milliseconds kFreshRebase{250};

constexpr auto kCountsFromSummary = std::to_array<std::pair<const char*, const char*>>({
    {"files_removed", "deleted-data-files"},
    {"files_added", "added-data-files"},
    {"bytes_removed", "removed-files-size"},
    {"bytes_added", "added-files-size"},
    {"delete_files_removed", "removed-delete-files"},
    {"delete_files_added", "added-delete-files"},
    {"manifests_removed", "manifests-replaced"},
    {"manifests_added", "manifests-created"},
});

std::int64_t new_snapshot_id() { return static_cast<std::int64_t>(id_of(to_string(random_uuid())).low >> 1 | 1); }

/// `positions` are the position deletes on the output's inputs now.
bool needs_delete_files(const Output& output, const Files& positions) {
  const bool changed = ids_of(positions) != output.accounted;
  if (output.method != Method::conversion) return changed;
  return !output.deleted.empty() && (changed || !output.pieces.front().carried);
}

}  // namespace

Committer::Committer(Context& context, Batch& batch, CommitTiming& timing)
    : context_(context),
      batch_(batch),
      snapshot_id_(new_snapshot_id()),
      dropped_columns_(dropped_columns(batch.start->table())),
      editor_(context, written_),
      timing_(timing) {
  for (const Output& output : batch.outputs)
    std::ranges::copy(new_paths(output), std::inserter(written_, written_.end()));
}

Task<> Committer::commit() {
  const TableJob& job = context_.job;
  bool reloaded = false;
  std::optional<std::int64_t> last_head;
  for (int attempt = 0;; ++attempt) {
    CO_TRY(co_await job.control.checkpoint());
    const auto started = job.clock.steady_now();
    CO_TRY_LET(const auto later, co_await harmless_additions());
    auto view = later;
    if (!later) {
      CO_TRY_LET(view, co_await context_.inventory.refresh());
    }
    if (in_doubt_ && has_landed(*view)) break;
    // Once the head has moved, the commit can no longer happen. Nessie reports every lost race as unknown.
    const auto head = view->table().current_snapshot_id();
    if (std::exchange(last_head, head) != head) unknown_outcomes_ = 0;
    if (unknown_outcomes_ == kUnknownOutcomesMax) {
      co_return client_error(Errc::ambiguous, "The catalog did not say whether the commit succeeded.");
    }
    if (attempt == kAttemptsMax) co_return client_error(Errc::commit_conflict, "Writers won every attempt to commit.");
    if (!later) {
      CO_TRY_LET(const bool has_changes, co_await make_draft(view));
      if (!has_changes) co_return Unit{};
    }
    reloaded = !reloaded && job.clock.steady_now() - started > kFreshRebase;
    if (reloaded) continue;
    CO_TRY_LET(const auto decision, co_await decide(*view));
    if (decision == CommitTiming::Decision::reload) continue;
    if (decision != CommitTiming::Decision::send) {
      context_.cancelled = decision == CommitTiming::Decision::cancel;
      ++context_.held_batches;
      context_.report.counts["outputs_discarded"] += std::exchange(batch_.outputs, {}).size();
      co_return Unit{};
    }
    CO_TRY_LET(const bool committed, co_await send(later.get()));
    if (committed) break;
  }
  count_commit();
  (void)co_await timing_.release();
  co_return Unit{};
}

Task<CommitTiming::Decision> Committer::decide(const View& view) {
  CO_TRY_LET(const auto decision, co_await timing_.decide(view.table(), *draft_.base));
  if (decision != CommitTiming::Decision::send || batch_.kind != ChangeKind::retention) co_return decision;
  CO_TRY_LET(const bool wanted, co_await context_.options.is_still_wanted());
  co_return wanted ? decision : CommitTiming::Decision::cancel;
}

Task<std::shared_ptr<const View>> Committer::harmless_additions() {
  std::shared_ptr<const View> later;
  if (!draft_.base) co_return later;
  CO_TRY_LET(later, co_await context_.inventory.additions_to(*draft_.base));
  if (!later) co_return later;
  const std::function<Result<bool>()> check = [&] { return is_harmless(*later); };
  CO_TRY_LET(const bool harmless, co_await run_charged(context_.job, check));
  if (!harmless) later.reset();
  co_return later;
}

bool Committer::is_harmless(const View& later) const {
  const View& base = *draft_.base;
  if (!later.head()) return false;
  for (const std::string_view name : {"format-version", "location", "current-schema-id"}) {
    if (later.table().json().at(name) != base.table().json().at(name)) return false;
  }
  const bool numbered = base.table().format_version() > 1;
  const std::int64_t newest = std::max(base.sequence_number(), batch_.start->sequence_number());
  if (numbered && next_sequence_number(later.table()) <= newest) return false;
  const auto is_dropped = [&](std::int32_t column) { return dropped_columns_.contains(column); };
  for (const auto& manifest : later.manifests()) {
    for (const LiveFile& file : manifest->files) {
      if (base.find(file.id) || (numbered && file.sequence_number <= newest)) return false;
      if (std::ranges::any_of(file.equality_ids, is_dropped)) return false;
      if (!file.deletes_positions()) continue;
      const auto hit = [&](const LiveFile* input) { return later.applies(file, *input); };
      for (const Output& output : batch_.outputs) {
        if (std::ranges::any_of(output.inputs, hit)) return false;
      }
    }
  }
  return true;
}

Task<bool> Committer::make_draft(std::shared_ptr<const View> view) {
  const bool had_outputs = !batch_.outputs.empty();
  CO_TRY(co_await rebase(*view));
  if (!view->head() || (had_outputs && batch_.outputs.empty())) co_return false;
  const std::function<Result<SnapshotChange>()> describe = [&]() -> Result<SnapshotChange> {
    SnapshotChange change = describe_change(*view);
    TRY(check_rows_kept(*view, batch_.outputs, change.removed, batch_.kind));
    return change;
  };
  CO_TRY_LET(draft_.change, co_await run_charged(context_.job, describe));
  CO_TRY_LET(draft_.paths, co_await editor_.write_manifests(*view, draft_.change));
  for (const AddedFile& added : draft_.change.added) draft_.paths.push_back(added.file.path);
  const std::function<Result<Summary>()> count = [&] { return summarize(*view, draft_.change); };
  CO_TRY_LET(draft_.summary, co_await run_charged(context_.job, count));
  draft_.base = std::move(view);
  co_return draft_.change.manifests_created > 0;
}

bool Committer::is_valid(const Output& output, const View& view) const {
  const View& start = *batch_.start;
  const TableMetadata& table = view.table();
  if (table.format_version() != start.table().format_version() || table.location() != start.table().location()) {
    return false;
  }
  if (table.format_version() > 1 && next_sequence_number(table) <= start.sequence_number()) return false;
  if (output.decodes_rows() && returned_to_earlier_schema(start.table(), table)) return false;
  const auto is_live = [&](const LiveFile* file) { return view.has(*file) && !view.is_listed_twice(file->id); };
  if (!std::ranges::all_of(output.inputs, is_live)) return false;
  // A rollback may have brought back rows that the output does not have.
  if (!std::ranges::all_of(output.applied_equality, [&](const LiveFile* file) { return view.has(*file); }))
    return false;
  // An equality delete that applies to the inputs would miss the output if it is too old or its key was dropped.
  const auto is_dropped = [&](std::int32_t column) {
    return output.decodes_rows() && dropped_columns_.contains(column);
  };
  for (const Files* list : {&view.partition(output.inputs.front()->partition).equality, &view.global_deletes()}) {
    for (const LiveFile* deletes : *list) {
      const bool is_later = deletes->sequence_number > start.sequence_number();
      if (is_later ? std::ranges::none_of(deletes->equality_ids, is_dropped) : start.has(*deletes)) continue;
      const auto hit = [&](const LiveFile* input) { return view.applies(*deletes, *input); };
      if (std::ranges::any_of(output.inputs, hit)) return false;
    }
  }
  return true;
}

Task<> Committer::rebase(const View& view) {
  std::vector<std::optional<Files>> positions;  // Nothing for an output that is invalid.
  const std::function<Result<>()> validate = [&] {
    for (const Output& output : batch_.outputs) {
      positions.emplace_back();
      if (is_valid(output, view)) positions.back() = view.position_deletes_for(output.inputs);
    }
    return Unit{};
  };
  CO_TRY(co_await run_charged(context_.job, validate));
  std::vector<Output> outputs = std::exchange(batch_.outputs, {});
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    bool keep = positions[i].has_value();
    if (keep && batch_.kind == ChangeKind::compaction && needs_delete_files(outputs[i], *positions[i])) {
      CO_TRY_LET(keep, co_await carry_deletes(outputs[i], *positions[i], view));
    }
    if (keep) {
      batch_.outputs.push_back(std::move(outputs[i]));
    } else {
      ++context_.report.counts["outputs_discarded"];
    }
  }
  co_return Unit{};
}

Task<bool> Committer::carry_deletes(Output& output, const Files& deletes, const View& view) {
  if (std::ranges::any_of(deletes, [](const LiveFile* file) { return file->obstacle != Obstacle::none; })) {
    co_return false;
  }
  CO_TRY_LET(const auto entries,
             co_await context_.inventory.entries_of(deletes, std::numeric_limits<std::int64_t>::max()));
  CarryTask task;
  task.format_version = view.table().format_version();
  task.inputs = task_inputs(output.inputs, batch_.entries);
  task.deletes = task_inputs(deletes, entries);
  // Writers replace delete files by supersets, but a rollback does not. Only their contents can tell.
  if (!std::ranges::all_of(output.applied_positions, [&](const LiveFile* file) { return view.has(*file); })) {
    task.applied = task_inputs(output.applied_positions, batch_.entries);
  }
  CO_TRY_LET(task.also_deleted, co_await output.deleted.load());
  for (Piece& piece : output.pieces) {
    task.data_path = piece.file ? piece.file->path : std::string();
    if (output.method == Method::conversion) task.data_path = task.inputs.front().file.path;
    // A file for each vector: when DuckDB 1.5 replaces one, it drops all that share its path.
    task.output_path = new_deletes_path(view.table());
    CO_TRY_LET(task.rows, co_await piece.rows.load());
    auto carried = co_await context_.worker.carry(task);
    if (carried.code() == Errc::unprocessable) {
      note_failed_carry(output, carried.error().message);
      co_return false;
    }
    if (!carried) co_return carried.error();
    if (carried->restores_rows) co_return false;
    if (carried->file) written_.insert(task.output_path);
    piece.carried = std::move(carried->file);
  }
  output.accounted = ids_of(deletes);
  co_return true;
}

void Committer::note_failed_carry(const Output& output, const std::string& message) {
  if (output.method == Method::conversion) {
    return InputChecks(context_, batch_).note_failure(output.inputs, message, kSuspectPause);
  }
  log::warn("table {}: cannot carry deletes over to a compacted file: {}", context_.job.table.name(), message);
  // The next plan rewrites these inputs, which finds the file at fault.
  for (const LiveFile* input : output.inputs) context_.unstitchable.insert(input->id);
}

SnapshotChange Committer::describe_change(const View& view) {
  SnapshotChange change{.kind = batch_.kind, .snapshot_id = snapshot_id_};
  const std::int64_t start = batch_.start->sequence_number();
  // The data files that go, and with them those that need neither their position deletes nor the converted deletes.
  IdSet replaced, without_positions, without_converted;
  for (const Output& output : batch_.outputs) {
    const LiveFile* first = output.inputs.front();
    for (const LiveFile* input : output.inputs) {
      if (output.method != Method::conversion) replaced.insert(input->id);
      if (output.method != Method::conversion || !output.deleted.empty()) without_positions.insert(input->id);
      without_converted.insert(input->id);
    }
    for (const Piece& piece : output.pieces) {
      if (output.method == Method::stitch) change.stitched_bytes += sum_of(output.inputs, &LiveFile::size_bytes);
      for (const auto* file : {&piece.file, &piece.carried}) {
        if (!*file) continue;
        change.added.push_back({**file, first, start});
        change.added.back().file.partition = batch_.entries.at(first->id).file.partition;
      }
    }
  }

  for (const LiveFile* deletes : view.delete_files()) {
    const bool is_converted = batch_.converted.contains(deletes->id) && batch_.start->has(*deletes);
    if (deletes->kind == FileKind::equality_deletes) {
      if (deletes->sequence_number > start && !replaced.empty()) continue;       // It may apply to an output.
      if (first_dangling_ && !first_dangling_->contains(deletes->id)) continue;  // Retries stay cheap.
    }
    const IdSet& served = deletes->deletes_positions() ? without_positions
                          : is_converted               ? without_converted
                                                       : replaced;
    if (!view.is_dangling(*deletes, served, is_converted)) continue;
    change.removed.insert(deletes->id);
    if (is_converted)
      change.converted_sequence_number = std::max(change.converted_sequence_number, deletes->sequence_number);
  }
  if (!first_dangling_) first_dangling_ = change.removed;
  change.removed.merge(replaced);
  change.is_built_in = context_.job.table.in_built_in_catalog();
  change.shows_as_delete = !change.is_built_in && !batch_.converted.empty() && !change.added.empty();
  return change;
}

Task<bool> Committer::send(const View* later) {
  const TableJob& job = context_.job;
  const View& head = later ? *later : *draft_.base;
  const Manifests additions = later ? later->manifests() : Manifests();
  CO_TRY(co_await editor_.write_list(head.table(), additions, draft_.change));
  sent_summary_ = later ? with_additions(draft_.summary, *later) : draft_.summary;
  if (job.manual) sent_warning_ = fast_forward_warning(head.table(), false);
  const json::array requirements = commit_requirements(head);
  const json::array updates =
      commit_updates(head, draft_.change, sent_summary_, job.clock.now_unix_ms(), context_.options.position_depth_max);

  CO_TRY(FIRN_INVARIANT(!job.dry_run));
  const auto result = co_await job.table.commit(requirements, updates);
  // A proxy or a remote catalog may repeat a commit that succeeded, and pass on the error of the repeat.
  if (result || result.code() == Errc::ambiguous || !job.table.in_built_in_catalog()) {
    named_.insert(draft_.paths.begin(), draft_.paths.end());
    named_.insert(draft_.change.manifest_list);
    in_doubt_ = true;
  }
  if (result) co_return true;
  if (result.code() == Errc::ambiguous) {
    ++unknown_outcomes_;
    may_still_land_ = true;
  } else if (result.code() == Errc::commit_conflict) {
    ++context_.report.counts["commit_conflicts"];
  } else if (result.code() == Errc::cancelled || result.code() == Errc::stale_attempt) {
    co_return result.error();
  } else {
    const auto current = co_await context_.inventory.refresh();
    if (current && in_doubt_ && has_landed(**current)) co_return true;
    // No requirement covers the format version, so a commit that races with an upgrade is rejected as invalid.
    const bool upgraded = current && (*current)->table().format_version() != head.table().format_version();
    if (upgraded) co_return false;
    // The catalog has rejected every attempt, and the table shows none of them.
    if (current && !may_still_land_) named_.clear();
    co_return result.error();
  }
  co_return false;
}

bool Committer::has_landed(const View& view) const {
  const auto is_ours = [&](const HistoryItem& each) { return each.snapshot_id() == snapshot_id_; };
  const auto is_live = [&](const Output& output) {
    return std::ranges::any_of(new_paths(output), [&](const std::string& path) { return view.find(id_of(path)); });
  };
  const auto is_named = [&](const auto& manifest) { return named_.contains(manifest->file.path); };
  return std::ranges::any_of(view.table().history().snapshots, is_ours) ||
         std::ranges::any_of(batch_.outputs, is_live) || std::ranges::any_of(view.manifests(), is_named);
}

void Committer::count_commit() {
  auto& counts = context_.report.counts;
  for (const auto& [name, field] : kCountsFromSummary) counts[name] += static_cast<std::uint64_t>(sent_summary_[field]);
  for (const Output& output : batch_.outputs) {
    if (output.method == Method::stitch) counts["files_stitched"] += output.inputs.size();
    if (output.decodes_rows()) counts["files_rewritten"] += output.inputs.size();
    if (output.method == Method::sort) counts["files_sorted"] += output.inputs.size();
  }
  for (const Id& id : batch_.converted) counts["delete_files_converted"] += draft_.change.removed.contains(id);
  ++counts["commits"];
  if (context_.warning.empty()) context_.warning = sent_warning_;
  context_.report.changed = true;
}

Task<> Committer::clean_up() {
  std::vector<std::string> unused;
  std::ranges::set_difference(written_, named_, std::back_inserter(unused));
  co_return co_await discard_files(context_.job, std::move(unused));
}

}  // namespace firn::iceberg::compaction
