#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "batch.h"
#include "commit_timing.h"
#include "manifest_editor.h"
#include "snapshot_change.h"

namespace firn::iceberg::compaction {

/// Commits one batch as a snapshot, which also drops unused delete files and merges manifests. It compares
/// the files of the batch's start with the current ones, and never relies on the ancestry of snapshots.
///
/// Threads: the job's coroutine.
class Committer {
 public:
  Committer(Context& context, Batch& batch, CommitTiming& timing);

  /// Leaves in the batch the outputs that were committed. Others conflicted with a writer, and their inputs stay.
  /// Adds to the job's counts.
  Task<> commit();
  /// Deletes the batch's files that no commit can have named. Call it once, whatever `commit` returned.
  Task<> clean_up();
  /// The new files of the commits that succeeded or still may.
  const std::set<std::string>& named_paths() const { return named_; }

 private:
  /// A snapshot that is complete except for its manifest list.
  struct Draft {
    std::shared_ptr<const View> base;
    SnapshotChange change;
    Summary summary;
    std::vector<std::string> paths;  ///< The new files that it names.
  };

  /// The manifests that were added since the draft, if it can be committed beside them as it is. Otherwise null.
  Task<std::shared_ptr<const View>> harmless_additions();
  bool is_harmless(const View& later) const;
  /// False if nothing is left to commit.
  Task<bool> make_draft(std::shared_ptr<const View> view);
  Task<> rebase(const View& view);
  bool is_valid(const Output& output, const View& view) const;
  /// False if the position deletes on the inputs cannot be moved to the output.
  Task<bool> carry_deletes(Output& output, const Files& deletes, const View& view);
  void note_failed_carry(const Output& output, const std::string& message);
  SnapshotChange describe_change(const View& view);
  Task<CommitTiming::Decision> decide(const View& view);
  /// False if the catalog reported a conflict or an unknown outcome.
  Task<bool> send(const View* later);
  bool has_landed(const View& view) const;
  void count_commit();

  Context& context_;
  Batch& batch_;
  std::int64_t snapshot_id_;
  std::set<std::int64_t> dropped_columns_;  // At the start. A rewrite leaves them out.
  std::set<std::string> written_;
  std::set<std::string> named_;  // By a commit that succeeded or may have.
  ManifestEditor editor_;
  CommitTiming& timing_;
  std::optional<IdSet> first_dangling_;
  Draft draft_;
  Summary sent_summary_;
  std::string sent_warning_;
  bool in_doubt_ = false;
  bool may_still_land_ = false;  // An attempt got no answer.
  int unknown_outcomes_ = 0;
};

}  // namespace firn::iceberg::compaction
