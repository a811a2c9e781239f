#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/lifecycle/rules.h"

namespace firn::lifecycle {

struct TableFindings {
  /// One sentence for each table that an expiry rule could break: a Delta table, or an Iceberg table of another
  /// catalog.
  std::vector<std::string> warnings;
  /// One sentence for each table of the built-in catalog that a rule covers.
  std::vector<std::string> notes;
  /// The folders of the Delta and Hudi tables that the bucket's Delta protection keeps from expiring.
  std::set<std::string> spared;
  /// The number of tables that expiry could break. Their warnings come first.
  std::size_t endangered = 0;
};

/// Knows the tables in a bucket. The files of the built-in catalog's tables are moved by table jobs, not by the engine.
///
/// Threads: io thread 0.
class TableAdvisor {
 public:
  virtual ~TableAdvisor() = default;
  /// Reads a bounded number of keys, and says so in a warning if that was not enough.
  virtual Task<TableFindings> examine(const metadata::Bucket& bucket, const Rules& rules) = 0;
  /// Makes the bucket's tables due for a tiering run. May be repeated.
  virtual Task<> rules_changed(const metadata::Bucket& bucket) = 0;
};

}  // namespace firn::lifecycle
