#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"

namespace firn::iceberg {

/// A validated snapshot, or an entry of the snapshot log. Copies share its JSON and its text, so that a commit neither
/// copies nor serializes a table's earlier snapshots. The members that searches need are kept beside the JSON.
///
/// Threads: immutable, so any thread may read it.
class HistoryItem {
 public:
  struct Serialized {
    std::string text;
    std::size_t values = 0, depth = 0;
  };

  static HistoryItem of_snapshot(boost::json::object snapshot);
  static HistoryItem of_log_entry(boost::json::object entry);

  std::int64_t snapshot_id() const { return snapshot_id_; }
  UnixMs time() const { return time_; }
  /// Unset for a log entry.
  std::optional<std::int64_t> parent_id() const { return parent_id_; }
  /// Whether it is a snapshot with the operation `append`.
  bool is_append() const { return is_append_; }

  const boost::json::object& as_object() const;
  /// Computed at the first call.
  const Serialized& serialized() const;

 private:
  struct Shared;
  explicit HistoryItem(boost::json::object item);

  std::int64_t snapshot_id_;
  UnixMs time_;
  std::optional<std::int64_t> parent_id_;
  bool is_append_ = false;
  std::shared_ptr<Shared> shared_;
};

using HistoryList = std::vector<HistoryItem>;

/// The members `snapshots` and `snapshot-log` of a table's metadata, which grow with each commit.
struct SnapshotHistory {
  HistoryList snapshots, log;

  /// Null unless `name` is one of the two members.
  const HistoryList* member(std::string_view name) const;
  /// Null if there is no such snapshot. Searches from the newest.
  const HistoryItem* find_snapshot(std::optional<std::int64_t> id) const;

  /// Appends the items of a validated document's two lists. Each member keeps its position but is no longer a list, so
  /// code that still reads it there fails, and does not take the table for empty.
  void take_from(boost::json::object& document);
  /// Inserts copies of all items at the start of the document's two lists.
  void copy_into(boost::json::object& document) const;
};

}  // namespace firn::iceberg
