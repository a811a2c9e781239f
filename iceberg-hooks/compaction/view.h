#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <unordered_map>
#include <vector>

#include "firn/iceberg/table_metadata.h"
#include "firn/iceberg/value.h"
#include "live_file.h"
#include "table_schemas.h"

namespace firn::iceberg::compaction {

using Manifests = std::vector<std::shared_ptr<const ManifestIndex>>;

/// The files of one spec and partition tuple.
struct Partition {
  Files data;       ///< Oldest first.
  Files equality;   ///< Newest first. Without the global ones.
  Files positions;  ///< Position delete files and deletion vectors.
  Files unscoped;   ///< The `positions` whose data files are unknown.
};

struct DeleteLoad {
  std::size_t files = 0;
  std::int64_t rows = 0;  ///< An estimate of the rows that are deleted by position.
};

/// The live files at the head of the main branch, and the specification's rules on which deletes apply to which file.
/// "Applies" means that it may delete a row: the rules err on that side.
///
/// Threads: immutable. The costs grow with the table, so call it on the blocking pool.
class View {
 public:
  /// `head` is the snapshot in `table`, or null if there is none.
  View(std::shared_ptr<const TableMetadata> table, const boost::json::object* head, Manifests manifests);

  const TableMetadata& table() const { return *table_; }
  const boost::json::object* head() const { return head_; }
  const Manifests& manifests() const { return manifests_; }
  /// No live file has a higher data sequence number. Outputs take this one.
  std::int64_t sequence_number() const { return sequence_number_; }
  /// In the order of their oldest manifest, so that plans are repeatable.
  const std::vector<Id>& partition_ids() const { return partition_ids_; }
  const Partition& partition(const Id& id) const { return partitions_.at(id); }
  const Files& global_deletes() const { return global_; }
  const Files& delete_files() const { return deletes_; }
  const std::set<std::int64_t>& schemas_with_other_names() const { return schemas_with_other_names_; }

  ValueType type_of(std::int32_t column) const;

  std::size_t file_count() const { return by_id_.size(); }
  const LiveFile* find(const Id& id) const;
  /// Whether `file`, from any view, is live here and unchanged.
  bool has(const LiveFile& file) const;
  bool is_listed_twice(const Id& id) const { return duplicates_.contains(id); }

  bool applies(const LiveFile& deletes, const LiveFile& data) const;
  /// The delete files that apply to any of `inputs`, which are in one partition and may be from an earlier view.
  Files position_deletes_for(std::span<const LiveFile* const> inputs) const;
  Files equality_deletes_for(std::span<const LiveFile* const> inputs) const;
  Files deletes_for(std::span<const LiveFile* const> inputs) const;
  /// Stops counting equality deletes at `enough`, or when the effort for one file is spent.
  DeleteLoad load_on(const LiveFile& data, std::size_t enough) const;
  /// Whether `deletes` certainly applies to no data file outside `removed`. Unless `thorough`, it gives up on a large
  /// table.
  bool is_dangling(const LiveFile& deletes, const IdSet& removed, bool thorough = false) const;

 private:
  void add(const LiveFile& file);
  bool keys_may_match(const LiveFile& deletes, const LiveFile& data) const;

  std::shared_ptr<const TableMetadata> table_;
  const boost::json::object* head_;
  Manifests manifests_;
  ColumnTypes types_;
  std::set<std::int64_t> schemas_with_other_names_ = find_schemas_with_other_names(*table_);
  std::int64_t sequence_number_ = 0;
  IdMap<const LiveFile*> by_id_;
  IdSet duplicates_;
  std::vector<Id> partition_ids_;
  IdMap<Partition> partitions_;
  std::unordered_multimap<Id, const LiveFile*, IdHash> by_target_;
  Files data_;    // Oldest first.
  Files global_;  // Newest first.
  Files deletes_;
};

}  // namespace firn::iceberg::compaction
