#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "batch.h"
#include "firn/metadata/versions.h"
#include "planner.h"

namespace firn::iceberg::compaction {

/// Turns bins into the outputs of one batch. If a task cannot be done, it finds the files at fault, notes them as
/// failed and compacts the others.
///
/// Threads: the job's coroutine. Errors: the store's and the scheduler's. The outputs so far are then in the batch.
class OutputWriter {
 public:
  OutputWriter(Context& context, const Limits& limits, Batch& batch);

  /// The bins may be from an earlier view than the batch's. Files that are no longer live are left out.
  Task<> write(std::span<const Bin> bins);

  /// Has automatic runs leave the inputs alone for a while, after failures for which no single file is at fault.
  static void suspend(Context& context, std::span<const Bin> bins);

 private:
  struct Shape {
    Bin inputs;
    std::int64_t bytes = 0;
    std::uint64_t row_groups = 0, slices = 0, footer_bytes = 0;
  };

  Task<std::vector<Bin>> prepare(std::span<const Bin> bins);
  std::vector<std::string> keys_of(const Files& files) const;
  /// Removes from `bin` the inputs that depend on a file in a tier or with SSE-C. Fills `kms_keys_`.
  Task<> skip_unreadable(Bin& bin);
  /// Files under different KMS keys are not merged, so that destroying a key still destroys exactly its data.
  std::vector<Bin> split_by_kms_key(const Bin& bin);
  Task<> skip_conflicting_locks(Bin& bin, const metadata::DefaultRetention& bucket_default);
  Task<> lock_outputs();
  Task<std::vector<Shape>> find_shapes(const Bin& bin);
  /// Removes from `bin` the inputs that it stitched.
  Task<> stitch_some(Bin& bin);
  Task<> stitch_shape(const Shape& shape);
  Task<> rewrite_isolating(Bin bin);
  Task<Output> rewrite(const Bin& bin);
  /// Removes from `bin` the inputs that depend on a file that `message` names. False if it names none.
  bool blame(const std::string& message, Bin& bin);
  /// Removes from `bin` a data file, or the inputs to which a delete file applies.
  void leave_out(const LiveFile& file, Bin& bin) const;
  /// Automatic runs leave the files alone for `pause`.
  void set_aside(const Files& files, const std::string& message, std::chrono::milliseconds pause);
  void note_failure(const Files& files, const std::string& message, std::chrono::milliseconds pause);

  Context& context_;
  Limits limits_;
  Batch& batch_;
  const View& view_;
  std::string table_json_;
  std::map<const LiveFile*, std::string> kms_keys_;  // The key of each file's output, in the current bin.
};

}  // namespace firn::iceberg::compaction
