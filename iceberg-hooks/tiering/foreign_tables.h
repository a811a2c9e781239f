#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/client.h"

namespace firn::iceberg::tiering {

/// A table that the built-in catalog does not protect.
struct ForeignTable {
  std::string location;  ///< A key prefix: empty, or ending in '/'.
  std::string_view format;
};

/// Finds Delta, Hudi and Iceberg tables in a bucket by their folders, outermost first. It reads no object.
///
/// Threads: one coroutine. All calls together make a bounded number of listings.
class ForeignTableSearch {
 public:
  ForeignTableSearch(metadata::Client& client, BucketId bucket) : client_(client), bucket_(bucket) {}

  /// The tables that may have a key with this prefix.
  Task<std::vector<ForeignTable>> find(std::string prefix);
  /// The Delta or Hudi table whose location is `folder`. Empty if there is none.
  Task<std::string_view> other_format_in(std::string folder);
  /// Whether a search ended before it had seen all folders.
  bool is_incomplete() const { return incomplete_; }

 private:
  bool is_exhausted();
  Task<metadata::ListPage> list(metadata::ListQuery query);
  /// Empty if the folder is no foreign table.
  Task<std::string_view> format_of(std::string folder);
  /// Adds the folder to `tables`, or those of its children that begin with `prefix` to `folders`.
  Task<> search(std::string prefix, std::deque<std::string>& folders, std::vector<ForeignTable>& tables);

  metadata::Client& client_;
  BucketId bucket_;
  std::size_t listings_ = 0, rows_ = 0;
  bool incomplete_ = false;
};

}  // namespace firn::iceberg::tiering
