#include "firn/iceberg/expired_history.h"

#include <algorithm>
#include <utility>

#include "document.h"
#include "firn/base/try.h"
#include "table_document.h"

namespace firn::iceberg {
namespace {

/// The entries that the expiry cuts from the log, and the first one that stays.
constexpr std::string_view kRemovedLogMember = "firn.snapshot-log";

std::set<std::int64_t> listed_ids(const json::array& list, std::string_view id_name) {
  std::set<std::int64_t> ids;
  for (const json::value& item : list) ids.insert(number(item.as_object(), id_name));
  return ids;
}

json::array log_until_first_kept(const json::array& log, const std::set<std::int64_t>& removed) {
  const auto gap = std::find_if(log.rbegin(), log.rend(), [&removed](const json::value& entry) {
    return removed.contains(number(entry.as_object(), "snapshot-id"));
  });
  const auto* const end = gap.base() == log.end() ? log.end() : gap.base() + 1;
  json::array cut(log.begin(), end);
  return cut;
}

void add_missing_items(json::object& table, const std::vector<json::object>& histories, std::string_view list,
                       std::string_view id_name) {
  std::set<std::int64_t> ids = listed_ids(items(table, list), id_name);
  for (const json::object& history : histories) {
    for (const json::value& item : items(history, list)) {
      if (ids.insert(number(item.as_object(), id_name)).second) list_in(table, list).push_back(item);
    }
  }
}

void extend_log(json::object& table, const json::array& earlier, const std::set<std::int64_t>& snapshots) {
  json::array& log = list_in(table, "snapshot-log");
  if (log.empty()) return;
  const auto joint = std::find(earlier.rbegin(), earlier.rend(), log.front());
  if (joint == earlier.rend()) return;
  const auto gap = std::find_if(joint, earlier.rend(), [&snapshots](const json::value& entry) {
    const json::value* id = entry.as_object().if_contains("snapshot-id");
    return id == nullptr || !id->is_int64() || !snapshots.contains(id->get_int64());
  });
  log.insert(log.begin(), gap.base(), joint.base() - 1);
}

Result<json::object> normalized_history(const json::value& item) {
  json::object history = item.as_object();
  TRY(normalize_table(history));
  TRY(check_shape(
      history, "history",
      {{kRemovedRefsMember, Shape::object, kOptional}, {kRemovedLogMember, Shape::object_list, kOptional}}));
  return history;
}

}  // namespace

json::object expired_history(const TableMetadata& table, const std::set<std::int64_t>& snapshots,
                             const std::vector<std::string>& refs) {
  const json::object complete = table.complete_json();
  json::object history;
  for (const auto& member : complete) {
    const std::string_view name = member.key();
    if (name == "snapshots" || name == "statistics" || name == "partition-statistics") {
      json::array& selected = history[name].emplace_array();
      for (const json::value& item : member.value().as_array()) {
        if (snapshots.contains(number(item.as_object(), "snapshot-id"))) selected.push_back(item);
      }
    } else if (name != "refs" && name != "current-snapshot-id" && !name.ends_with("-log")) {
      history[name] = member.value();
    }
  }
  history[kRemovedLogMember] = log_until_first_kept(items(complete, "snapshot-log"), snapshots);
  json::object& removed_refs = history[kRemovedRefsMember].emplace_object();
  for (const std::string& name : refs) removed_refs[name] = child(table.json(), "refs").at(name);
  return history;
}

Result<> restore_histories(json::object& table, const json::array& histories) {
  std::vector<json::object> valid;
  for (const json::value& item : histories) {
    TRY_LET(json::object history, normalized_history(item));
    valid.push_back(std::move(history));
  }
  for (const std::string_view list : {"snapshots", "statistics", "partition-statistics"}) {
    add_missing_items(table, valid, list, "snapshot-id");
  }
  add_missing_items(table, valid, "schemas", "schema-id");
  add_missing_items(table, valid, "partition-specs", "spec-id");
  json::array& snapshots = list_in(table, "snapshots");
  std::ranges::stable_sort(snapshots, {}, [](const json::value& snapshot) {
    const json::object& members = snapshot.as_object();
    return std::pair(optional_number(members, "sequence-number").value_or(0), number(members, "timestamp-ms"));
  });
  const std::set<std::int64_t> ids = listed_ids(snapshots, "snapshot-id");
  for (const json::object& history : valid) {
    extend_log(table, items(history, kRemovedLogMember), ids);
    for (const auto& ref : child(history, kRemovedRefsMember)) {
      const json::object* members = ref.value().if_object();
      const bool is_usable = members != nullptr && check_shape(*members, "ref", {{"snapshot-id", Shape::int64}}) &&
                             ids.contains(number(*members, "snapshot-id")) && ref.key() != kMainBranch;
      if (is_usable) map_in(table, "refs").emplace(ref.key(), ref.value());
    }
  }
  derive_members(table);
  return normalize_table(table);
}

}  // namespace firn::iceberg
