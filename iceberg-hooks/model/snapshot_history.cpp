#include "firn/iceberg/snapshot_history.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <iterator>
#include <mutex>
#include <utility>

#include "document.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {
namespace {

constexpr std::string_view kSnapshotsMember = "snapshots", kLogMember = "snapshot-log";

void take_list(json::value& member, HistoryItem (*convert)(json::object), HistoryList& list) {
  list.reserve(list.size() + member.as_array().size());
  for (json::value& item : member.as_array()) list.push_back(convert(std::move(item.as_object())));
  member = false;
}

void prepend_list(const HistoryList& list, json::value& member) {
  json::array all;
  all.reserve(list.size());
  for (const HistoryItem& item : list) all.emplace_back(item.as_object());
  if (json::array* const later = member.if_array()) std::ranges::move(*later, std::back_inserter(all));
  member = std::move(all);
}

}  // namespace

struct HistoryItem::Shared {
  json::value tree;
  std::once_flag once;
  Serialized serialized;
};

HistoryItem::HistoryItem(json::object item)
    : snapshot_id_(number(item, "snapshot-id")),
      time_(number(item, "timestamp-ms")),
      shared_(std::make_shared<Shared>()) {
  shared_->tree = std::move(item);
}

HistoryItem HistoryItem::of_snapshot(json::object snapshot) {
  HistoryItem item(std::move(snapshot));
  item.parent_id_ = optional_number(item.as_object(), "parent-snapshot-id");
  item.is_append_ = optional_text(child(item.as_object(), "summary"), "operation") == "append";
  return item;
}

HistoryItem HistoryItem::of_log_entry(json::object entry) { return HistoryItem(std::move(entry)); }

const json::object& HistoryItem::as_object() const { return shared_->tree.get_object(); }

const HistoryItem::Serialized& HistoryItem::serialized() const {
  std::call_once(shared_->once, [&shared = *shared_] {
    const TreeSize size = measure_tree(shared.tree);
    shared.serialized = {json::serialize(shared.tree), size.values, size.depth};
  });
  return shared_->serialized;
}

const HistoryList* SnapshotHistory::member(std::string_view name) const {
  if (name == kSnapshotsMember) return &snapshots;
  return name == kLogMember ? &log : nullptr;
}

const HistoryItem* SnapshotHistory::find_snapshot(std::optional<std::int64_t> id) const {
  const auto has_id = [id](const HistoryItem& each) { return each.snapshot_id() == id; };
  const auto found = std::find_if(snapshots.rbegin(), snapshots.rend(), has_id);
  return found == snapshots.rend() ? nullptr : &*found;
}

void SnapshotHistory::take_from(json::object& document) {
  take_list(document.at(kSnapshotsMember), HistoryItem::of_snapshot, snapshots);
  take_list(document.at(kLogMember), HistoryItem::of_log_entry, log);
}

void SnapshotHistory::copy_into(json::object& document) const {
  prepend_list(snapshots, document.at(kSnapshotsMember));
  prepend_list(log, document.at(kLogMember));
}

}  // namespace firn::iceberg
