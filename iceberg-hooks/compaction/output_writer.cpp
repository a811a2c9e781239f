#include "output_writer.h"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "file_names.h"
#include "firn/base/log.h"
#include "firn/iceberg/charged.h"
#include "firn/iceberg/stitch.h"
#include "firn/iceberg/table_files.h"
#include "firn/objects/encryption.h"
#include "firn/objects/store.h"
#include "object_locks.h"

namespace firn::iceberg::compaction {
namespace {

/// Enough to find two bad files in the largest bin by bisection.
constexpr int kFailuresPerBinMax = 26;
/// Automatic runs try a file again after this long: one that is at fault, and one that is only a suspect.
constexpr std::chrono::hours kFaultPause{24};
constexpr std::chrono::hours kSuspectPause{1};
constexpr std::size_t kReasonBytesMax = 1500;

std::int64_t sum(const Files& files, std::int64_t LiveFile::* member) {
  std::int64_t total = 0;
  for (const LiveFile* file : files) total += file->*member;
  return total;
}

/// Never empty, and never cut within a UTF-8 sequence.
std::string shortened(const std::string& message) {
  std::size_t length = std::min(message.size(), kReasonBytesMax);
  while (length > 0 && length < message.size() && (message[length] & 0xc0) == 0x80) --length;
  return length > 0 ? message.substr(0, length) : "Unknown error.";
}

Error wrong_row_count() {
  return client_error(Errc::unprocessable, "The number of rows in the file differs from its manifest entry.");
}

}  // namespace

OutputWriter::OutputWriter(Context& context, const Limits& limits, Batch& batch)
    : context_(context),
      limits_(limits),
      batch_(batch),
      view_(*batch.start),
      table_json_(describe_for_worker(view_.table())) {}

Task<> OutputWriter::write(std::span<const Bin> bins) {
  CO_TRY_LET(std::vector<Bin> live, co_await prepare(bins));
  const TableJob& job = context_.job;
  CO_TRY_LET(const auto versioning, co_await metadata::read_versioning(job.store.metadata(), job.bucket.id));
  for (Bin& bin : live) {
    CO_TRY(co_await job.control.checkpoint());
    CO_TRY(co_await skip_unreadable(bin));
    if (versioning.object_lock) CO_TRY(co_await skip_conflicting_locks(bin, versioning.default_retention));
    std::vector<Bin> groups = split_by_kms_key(bin);
    for (Bin& group : groups) {
      if (limits_.stitch) CO_TRY(co_await stitch_some(group));
      if (is_worthwhile(group)) CO_TRY(co_await rewrite_isolating(std::move(group)));
    }
  }
  // Last, because a locked output that is discarded cannot be deleted.
  if (versioning.object_lock) CO_TRY(co_await lock_outputs());
  co_return Unit{};
}

std::vector<std::string> OutputWriter::keys_of(const Files& files) const {
  std::vector<std::string> keys;
  for (const LiveFile* file : files) {
    keys.emplace_back(key_of(context_.job, batch_.entries.at(file->id).file.path).value_or(""));
  }
  return keys;
}

Task<> OutputWriter::skip_unreadable(Bin& bin) {
  const Files inputs = files_of(bin);
  Files needed = inputs;
  const std::function<Result<>()> add_deletes = [&] {
    for (const Files& deletes : {view_.position_deletes_for(inputs), view_.equality_deletes_for(inputs)}) {
      needed.insert(needed.end(), deletes.begin(), deletes.end());
    }
    return Unit{};
  };
  if (!view_.delete_files().empty()) CO_TRY(co_await run_charged(context_.job, add_deletes));
  const std::vector<std::string> keys = keys_of(needed);
  CO_TRY_LET(const TableFiles found, co_await find_files(context_.job, keys));
  CO_TRY_LET(const auto of_bucket, co_await objects::default_encryption(context_.job.store, context_.job.bucket.id));
  Files tiered, with_customer_key;
  kms_keys_.clear();
  for (std::size_t i = 0; i < needed.size(); ++i) {
    const auto& file = found[i];
    if (!file) continue;
    const metadata::EncryptionMode mode = file->encryption.mode;
    const metadata::Encryption& of_output = mode == metadata::EncryptionMode::sse_kms ? file->encryption : of_bucket;
    if (of_output.mode == metadata::EncryptionMode::sse_kms) kms_keys_[needed[i]] = of_output.kms_key;
    if (file->tier.empty() && mode != metadata::EncryptionMode::sse_c) continue;
    (file->tier.empty() ? with_customer_key : tiered).push_back(needed[i]);
    leave_out(*needed[i], bin);
  }
  set_aside(tiered, "The file, or a delete file that applies, is in a tier.", kSuspectPause);
  set_aside(with_customer_key, "The file, or a delete file that applies, is encrypted with a customer key (SSE-C).",
            kFaultPause);
  co_return Unit{};
}

std::vector<Bin> OutputWriter::split_by_kms_key(const Bin& bin) {
  std::map<std::optional<std::string>, Bin> by_key;
  for (const Input& input : bin) {
    const auto key = kms_keys_.find(input.file);
    by_key[key == kms_keys_.end() ? std::nullopt : std::optional(key->second)].push_back(input);
  }
  std::vector<Bin> groups;
  for (auto& [key, group] : by_key) {
    if (by_key.size() > 1 && !is_worthwhile(group)) {
      set_aside(files_of(group), "The other small files have another KMS key.", kSuspectPause);
    } else {
      groups.push_back(std::move(group));
    }
  }
  return groups;
}

Task<> OutputWriter::skip_conflicting_locks(Bin& bin, const metadata::DefaultRetention& bucket_default) {
  const Files inputs = files_of(bin);
  const std::vector<std::string> keys = keys_of(inputs);
  CO_TRY_LET(const TableFiles found, co_await find_files(context_.job, keys));
  const std::vector<bool> outlasts = outlasts_compliance(found, bucket_default, context_.job.clock.now_unix_ms());
  Files conflicting;
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    if (!outlasts[i]) continue;
    conflicting.push_back(inputs[i]);
    leave_out(*inputs[i], bin);
  }
  set_aside(conflicting, "The file's governance retention would become compliance retention.", kFaultPause);
  co_return Unit{};
}

Task<> OutputWriter::lock_outputs() {
  for (const Output& output : batch_.outputs) {
    if (!output.file) continue;
    CO_TRY_LET(const std::string_view key, key_of(context_.job, output.file->path));
    const std::vector<std::string> inputs = keys_of(output.inputs);
    CO_TRY(co_await inherit_locks(context_.job, inputs, std::string(key)));
  }
  co_return Unit{};
}

Task<std::vector<Bin>> OutputWriter::prepare(std::span<const Bin> bins) {
  std::vector<Bin> live;
  Files needed;
  const std::function<Result<>()> select = [&] {
    for (const Bin& planned : bins) {
      Bin bin;
      for (const Input& input : planned) {
        const LiveFile* file = view_.find(input.file->id);
        if (!file || file->kind != FileKind::data || file->partition != input.file->partition) continue;
        if (!view_.is_listed_twice(file->id)) bin.push_back({file, input.must_rewrite});
      }
      if (!is_worthwhile(bin)) continue;
      const Files inputs = files_of(bin);
      for (const Files& files : {inputs, view_.position_deletes_for(inputs), view_.equality_deletes_for(inputs)}) {
        needed.insert(needed.end(), files.begin(), files.end());
      }
      live.push_back(std::move(bin));
    }
    return Unit{};
  };
  CO_TRY(co_await run_charged(context_.job, select));
  const auto statistics_from = limits_.stitch ? kStitchedRowGroupBytesMin : std::numeric_limits<std::int64_t>::max();
  CO_TRY_LET(batch_.entries, co_await context_.inventory.entries_of(needed, statistics_from));
  co_return live;
}

Task<std::vector<OutputWriter::Shape>> OutputWriter::find_shapes(const Bin& bin) {
  Bin candidates;
  const std::function<Result<>()> select = [&] {
    for (const Input& input : bin) {
      if (input.must_rewrite || input.file->size_bytes < kStitchedRowGroupBytesMin) continue;
      if (context_.unstitchable.contains(input.file->id)) continue;
      // The output takes the current sequence number, so an equality delete would stop applying.
      if (view_.equality_deletes_for({&input.file, 1}).empty()) candidates.push_back(input);
    }
    return Unit{};
  };
  CO_TRY(co_await run_charged(context_.job, select));
  std::vector<Shape> shapes;
  if (candidates.size() < 2) co_return shapes;
  std::map<std::string, std::size_t> open;
  for (const Input& input : candidates) {
    CO_TRY(co_await context_.job.control.checkpoint());
    const auto probe = co_await probe_for_stitch(context_.job, view_.table(), batch_.entries.at(input.file->id));
    if (!probe && probe.code() != Errc::unprocessable) co_return probe.error();
    if (!probe || !probe->obstacle.empty()) continue;
    // ClickHouse would look for the current column names in the output. A rewrite adds field ids.
    if (!probe->has_field_ids && !view_.schemas_with_other_names().empty()) continue;
    if (input.file->size_bytes < kStitchedRowGroupBytesMin * std::int64_t{probe->row_groups}) continue;
    std::size_t& place = open.try_emplace(probe->shape, shapes.size()).first->second;
    if (place < shapes.size() && (shapes[place].slices + probe->slices > kStitchSlicesMax ||
                                  shapes[place].footer_bytes + probe->footer_bytes > kStitchFooterBytesMax)) {
      place = shapes.size();
    }
    Shape& shape = place == shapes.size() ? shapes.emplace_back() : shapes[place];
    shape.inputs.push_back(input);
    shape.bytes += input.file->size_bytes;
    shape.row_groups += probe->row_groups;
    shape.slices += probe->slices;
    shape.footer_bytes += probe->footer_bytes;
  }
  co_return shapes;
}

Task<> OutputWriter::stitch_some(Bin& bin) {
  CO_TRY_LET(const std::vector<Shape> shapes, co_await find_shapes(bin));
  IdSet stitched;
  for (const Shape& shape : shapes) {
    // A manual run would go on to rewrite a small output together with the rest of the bin.
    const bool in_vain = context_.job.manual && shape.inputs.size() < bin.size() && shape.bytes < limits_.bytes / 2;
    if (shape.inputs.size() < 2 || in_vain) continue;
    const auto done = co_await stitch_shape(shape);
    if (done) {
      for (const Input& input : shape.inputs) stitched.insert(input.file->id);
    } else if (done.code() == Errc::unprocessable) {
      log::info("table {}: rewriting files that cannot be stitched: {}", context_.job.table.name(),
                done.error().message);
    } else {
      co_return done;
    }
  }
  std::erase_if(bin, [&](const Input& input) { return stitched.contains(input.file->id); });
  co_return Unit{};
}

Task<> OutputWriter::stitch_shape(const Shape& shape) {
  Output output;
  output.inputs = files_of(shape.inputs);
  output.stitched = true;
  std::vector<ManifestEntry> entries;
  std::vector<std::int64_t> rows;
  for (const LiveFile* input : output.inputs) {
    entries.push_back(batch_.entries.at(input->id));
    rows.push_back(input->records);
  }
  const std::string path = new_stitched_path(view_.table(), shape.row_groups);
  CO_TRY_LET(output.file, co_await stitch(context_.job, view_.table(), entries, path));
  if (output.file->record_count != sum(output.inputs, &LiveFile::records)) {
    CO_TRY(co_await discard_files(context_.job, std::vector<std::string>(1, path)));
    co_return wrong_row_count();
  }
  output.rows = concatenated_rows(rows);
  batch_.outputs.push_back(std::move(output));
  co_return Unit{};
}

Task<Output> OutputWriter::rewrite(const Bin& bin) {
  Output output;
  output.inputs = files_of(bin);
  RewriteTask task;
  task.table = table_json_;
  task.spec_id = output.inputs.front()->manifest->file.partition_spec_id;
  task.output_path = new_rewritten_path(view_.table());
  const std::function<Result<>()> describe = [&] {
    output.applied_equality = view_.equality_deletes_for(output.inputs);
    output.applied_positions = view_.position_deletes_for(output.inputs);
    Files deletes = output.applied_positions;
    deletes.insert(deletes.end(), output.applied_equality.begin(), output.applied_equality.end());
    task.inputs = task_inputs(output.inputs, batch_.entries);
    task.deletes = task_inputs(deletes, batch_.entries);
    return Unit{};
  };
  CO_TRY(co_await run_charged(context_.job, describe));
  const std::int64_t input_rows = sum(output.inputs, &LiveFile::records);
  task.sort =
      limits_.sort && input_rows <= kSortedRowsMax && sum(output.inputs, &LiveFile::size_bytes) <= kSortedBytesMax;
  CO_TRY_LET(Rewritten rewritten, co_await context_.worker.rewrite(task));

  const std::int64_t output_rows = rewritten.file ? rewritten.file->record_count : 0;
  if (rewritten.input_rows != input_rows || output_rows > input_rows ||
      (task.deletes.empty() && output_rows != input_rows)) {
    CO_TRY(co_await discard_files(context_.job, std::vector<std::string>(1, task.output_path)));
    co_return wrong_row_count();
  }
  output.file = std::move(rewritten.file);
  if (output.file) output.file->path = task.output_path;
  output.rows = std::move(rewritten.rows);
  output.accounted = ids_of(output.applied_positions);
  co_return output;
}

Task<> OutputWriter::rewrite_isolating(Bin bin) {
  std::vector<Bin> pending;
  pending.push_back(std::move(bin));
  for (int failures = 0; !pending.empty();) {
    Bin next = std::move(pending.back());
    pending.pop_back();
    auto output = co_await rewrite(next);
    if (output && is_worthwhile(next)) {
      batch_.outputs.push_back(*std::move(output));
      continue;
    }
    if (output) {  // The task only showed that this file is not at fault.
      if (output->file) CO_TRY(co_await discard_files(context_.job, std::vector<std::string>(1, output->file->path)));
      continue;
    }
    if (output.code() != Errc::unprocessable) co_return output.error();
    CO_TRY(co_await context_.job.control.checkpoint());
    const std::string& message = context_.last_failure = shortened(output.error().message);
    if (blame(output.error().message, next)) {
      if (is_worthwhile(next)) pending.push_back(std::move(next));
    } else if (next.size() == 1) {
      note_failure(files_of(next), message, kFaultPause);
    } else {
      const auto middle = next.begin() + std::ssize(next) / 2;
      pending.emplace_back(middle, next.end());
      pending.emplace_back(next.begin(), middle);
    }
    if (++failures < kFailuresPerBinMax) continue;
    for (const Bin& suspects : std::exchange(pending, {})) note_failure(files_of(suspects), message, kSuspectPause);
  }
  co_return Unit{};
}

bool OutputWriter::blame(const std::string& message, Bin& bin) {
  const Files inputs = files_of(bin);
  const LiveFile* culprit = nullptr;
  std::size_t longest = 0;  // One path may be a prefix of another.
  for (const Files& files : {inputs, view_.position_deletes_for(inputs), view_.equality_deletes_for(inputs)}) {
    for (const LiveFile* file : files) {
      const std::string& path = batch_.entries.at(file->id).file.path;
      if (path.size() <= longest || message.find(path) == std::string::npos) continue;
      culprit = file;
      longest = path.size();
    }
  }
  if (!culprit) return false;
  note_failure({culprit}, shortened(message), kFaultPause);
  leave_out(*culprit, bin);
  return true;
}

void OutputWriter::leave_out(const LiveFile& file, Bin& bin) const {
  std::erase_if(bin, [&](const Input& input) {
    return file.kind == FileKind::data ? input.file == &file : view_.applies(file, *input.file);
  });
}

void OutputWriter::suspend(Context& context, std::span<const Bin> bins) {
  const TableNotes::Failure failure{std::make_shared<const std::string>(context.last_failure),
                                    context.job.clock.now_unix_ms() + std::chrono::milliseconds(kSuspectPause).count()};
  for (const Bin& bin : bins) {
    for (const Input& input : bin) context.notes.failed[input.file->id] = failure;
  }
}

void OutputWriter::set_aside(const Files& files, const std::string& message, std::chrono::milliseconds pause) {
  const auto reason = std::make_shared<const std::string>(message);
  const UnixMs retry_at = context_.job.clock.now_unix_ms() + pause.count();
  for (const LiveFile* file : files) context_.notes.failed[file->id] = {reason, retry_at};
}

void OutputWriter::note_failure(const Files& files, const std::string& message, std::chrono::milliseconds pause) {
  set_aside(files, message, pause);
  log::warn("table {}: compaction skips {} (files: {}): {}", context_.job.table.name(),
            batch_.entries.at(files.front()->id).file.path, files.size(), message);
}

}  // namespace firn::iceberg::compaction
