#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/clock.h"
#include "firn/base/ids.h"
#include "firn/base/mutex.h"
#include "firn/iceberg/filter.h"

namespace firn::iceberg {

/// The weight of one scan that has not decayed yet.
inline constexpr std::uint64_t kScanWeight = 1000;

/// The scans whose filter restricted one column. Stored by position: append only.
struct ColumnUse {
  std::uint64_t column = 0;                             ///< The field id.
  std::uint64_t equality_weight = 0, range_weight = 0;  ///< By the kind of predicate.
  std::uint64_t kibibytes = 0;                          ///< The size of the files that the scans read.

  std::uint64_t weight() const { return equality_weight + range_weight; }
};

/// The scans whose filters restricted the same columns in the same way. Stored by position: append only.
struct ScanShape {
  std::vector<std::uint64_t> equalities, ranges;  ///< Field ids, sorted.
  std::uint64_t weight = 0;
  /// Sums over the scans: of the files that each planned, and of the table's size then, as far as that is stated.
  std::uint64_t kibibytes = 0, table_kibibytes = 0;

  bool is_like(const ScanShape& other) const { return equalities == other.equalities && ranges == other.ranges; }
};

/// Counts of a table's scans, which halve in a week. They hold no value of any filter. Stored by position: append only.
struct TableUsage {
  static constexpr std::string_view kKind = "table-usage";
  UnixMs decayed_ms = 0;
  std::uint64_t weight = 0;  ///< The total weight of all scans.
  std::vector<ColumnUse> columns;
  std::vector<ScanShape> shapes;  ///< Since Firn last chose an order and sorted the table.

  void decay(UnixMs now);
  /// Keeps the most used columns and shapes.
  void add(const TableUsage& more);
};

/// The part of a client's ScanReport that is counted.
struct ScanReport {
  Filter filter;  ///< Without literals.
  std::uint64_t bytes = 0;

  /// Errc::invalid_argument, with a message for the client.
  static Result<ScanReport> parse(const boost::json::object& body, const TableMetadata& table);
};

/// The scans that this node has seen and not yet stored.
///
/// Threads: any. Memory: the counts of up to 10,000 tables. Scans of further tables are not counted.
class ScanLog {
 public:
  /// By warehouse and table id.
  using Usages = std::map<std::pair<BucketId, Uuid>, TableUsage>;

  void record(BucketId warehouse, Uuid id, const TableMetadata& table, const Filter& filter, std::uint64_t bytes);
  Usages take();

 private:
  Mutex mutex_;
  Usages usages_ FIRN_GUARDED_BY(mutex_);
};

}  // namespace firn::iceberg
