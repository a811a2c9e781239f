#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "firn/iceberg/manifest.h"
#include "firn/iceberg/partition_periods.h"
#include "firn/iceberg/tiering.h"
#include "firn/metadata/versions.h"
#include "snapshot_ages.h"
#include "transition_rules.h"

namespace firn::iceberg::tiering {

struct Move {
  metadata::ExpectedVersion version;
  std::uint64_t size_bytes = 0;
  std::string tier;  ///< Empty for a recall.
  bool is_data = false;
  bool in_head = false;
  bool from_tier = false;
};

struct Findings {
  std::vector<Move> recalls, transitions;
  bool truncated = false;   ///< More moves are due than the lists hold.
  UnixMs next_ms = kNever;  ///< When a scan may find more, even without a commit.
  FileTotals data, tiered;
  std::map<std::string, std::uint64_t> skipped;
  /// Why the files of a head are not all known. No file may then move by a rule.
  std::string obstacle;
};

/// Reads a table's manifests and the records of its files, and decides which files must move. It reads no data file.
///
/// Threads: one coroutine. Memory: one manifest, a hash of each path, and a bounded number of moves.
class Survey {
 public:
  /// The arguments must outlive the survey.
  Survey(const TableJob& job, const TieringOptions& options, const TransitionRules& rules, Findings& findings);

  /// Examines all files of the table. Once, and before `follow`.
  Task<> scan(const TableVersion& version, const TieringState::Departures& departures);
  /// Examines only the manifests that the heads have and the snapshots `former_heads` lack. Finds only recalls.
  Task<> follow(const TableVersion& version, std::span<const std::int64_t> former_heads);
  /// Whether `follow` has met the data file.
  bool is_followed(std::string_view key) const;

 private:
  /// The snapshot that is being read.
  struct Source {
    UnixMs left_ms = kNever;
    bool expires_soon = false;
    bool in_head() const { return left_ms == kNever; }
  };
  struct DataKeys {
    std::vector<std::string> keys;
    std::vector<std::optional<UnixMs>> cold_from;  ///< When the policy makes each file's partition cold.
  };

  void begin(const TableMetadata& table, bool scanning);
  /// Notes a file that cannot be read, and returns any other error.
  Result<> tolerate(const Error& failure);
  Task<> visit(const SnapshotFiles& snapshot);
  Task<> visit_entries(std::int32_t spec_id, std::vector<ManifestEntry> entries);
  void keep_local(std::string_view path);
  Task<> check_local_files();
  Task<> check_data_files(const DataKeys& batch);
  /// Returns the tier to which the file must move now, if any.
  std::string place_head_file(const std::string& key, const metadata::TableFile& file, std::optional<UnixMs> cold_from);
  std::string place_history_file(const std::string& key, const metadata::TableFile& file);
  Task<> add_transitions(const std::vector<std::string>& keys, std::vector<std::string> tiers);
  void add(std::vector<Move>& list, Move move);

  const TableJob& job_;
  const TieringOptions& options_;
  const TransitionRules& rules_;
  Findings& findings_;
  UnixMs now_ = 0;
  std::string location_;
  bool scanning_ = false;
  Source source_;
  std::optional<PartitionPeriods> periods_;  // Set if there is a policy.
  std::unordered_set<std::size_t> head_manifests_, history_manifests_, scanned_files_, followed_files_;
  std::vector<VersionOrder> local_head_files_;  // Sorted before the first snapshot that is no head.
  std::vector<std::string> local_keys_;         // Await `check_local_files`.
};

}  // namespace firn::iceberg::tiering
