#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/manifest_list.h"
#include "publisher.h"
#include "stale_commit.h"

namespace firn::iceberg {

/// Repeats a stale commit on the branch's head, if it only adds files, and deletes from no compacted one. It builds new
/// manifests and manifest lists, and stores nothing. See docs/internals/decisions/0074.
///
/// Threads: one coroutine. Avro is processed on the blocking pool. Memory: the lists, and at most 32 MiB of new files.
class Rebaser {
 public:
  using Paths = std::set<std::string>;

  /// The arguments must outlive this object.
  Rebaser(Runtime& runtime, objects::Store& store, const Caller& caller, Plan& plan)
      : runtime_(runtime), store_(store), caller_(caller), plan_(plan) {}

  /// Returns the updates to apply in place of `updates`, and adds their files to the plan. After any error, the writer
  /// must retry by itself.
  Task<boost::json::array> rebase(const StaleCommit& stale, const boost::json::array& updates);

 private:
  using ManifestList = std::vector<ManifestFile>;

  /// Only files in the table's location that the caller may read.
  Task<std::string> read(std::string_view path);
  Task<ManifestList> read_list(const boost::json::object* snapshot, Projection projection);
  /// Fails unless all of `targets_` are live in `head`.
  Task<> check_targets(const ManifestList& head);
  /// A copy of an added manifest whose entries inherit their numbers from the list.
  Task<ManifestFile> copy_manifest(const ManifestFile& manifest, const boost::json::object& snapshot);
  /// Adds a file to the plan, in the folder of `sibling`. Returns its path.
  Result<std::string> add_file(std::string_view sibling, const std::string& name, std::string bytes);

  Runtime& runtime_;
  objects::Store& store_;
  const Caller& caller_;
  Plan& plan_;
  std::vector<std::string> read_keys_;
  Paths targets_;  // The data files of the added position deletes.
  std::size_t written_bytes_ = 0;
};

}  // namespace firn::iceberg
