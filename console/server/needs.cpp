#include "needs.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/base/try.h"

namespace firn::console {
namespace {

Error invalid_need(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

/// Empty if the value is absent.
Result<std::string> need_text(const boost::json::value* value, std::string_view name) {
  if (value == nullptr) return std::string();
  if (value->is_string() && value->get_string().size() <= kNeedTextBytesMax) return std::string(value->get_string());
  return invalid_need(fmt::format("The {} must be a string of at most {} bytes.", name, kNeedTextBytesMax));
}

Result<metadata::TableName> need_table(const boost::json::value& row) {
  metadata::TableName table;
  const boost::json::value* const levels = find_member(row, "namespace");
  if (levels != nullptr && (!levels->is_array() || levels->get_array().size() > metadata::kNamespaceLevelsMax)) {
    return invalid_need(
        fmt::format("The namespace must be a list of at most {} names.", metadata::kNamespaceLevelsMax));
  }
  for (const boost::json::value& level : rows_in(row, "namespace")) {
    TRY_LET(table.levels.emplace_back(), need_text(&level, "name of a namespace"));
    if (table.levels.back().empty()) return invalid_need("The name of a namespace must not be empty.");
  }
  TRY_LET(table.name, need_text(find_member(row, "table"), "table"));
  if (table.levels.empty() && !table.name.empty()) return invalid_need("A table needs a namespace.");
  return table;
}

Result<Need> read_need(const boost::json::value& row) {
  Need need;
  TRY_LET(need.action, need_text(find_member(row, "action"), "action"));
  TRY_LET(need.bucket, need_text(find_member(row, "bucket"), "bucket"));
  TRY_LET(need.key, need_text(find_member(row, "key"), "key"));
  TRY_LET(need.table, need_table(row));
  TRY_LET(const std::string within, need_text(find_member(row, "within"), "member within"));
  if (within == "some") need.within = Need::Within::some;
  if (within == "all") need.within = Need::Within::all;
  if (!within.empty() && need.within == Need::Within::itself) return invalid_need("Within must be some or all.");

  const bool is_s3 = need.action.starts_with("s3:");
  if (!is_s3 && !need.action.starts_with("s3tables:") && !need.action.starts_with("firn:")) {
    return invalid_need("The action must begin with s3:, s3tables: or firn:.");
  }
  if (is_s3 ? !need.table.levels.empty() : !need.key.empty()) {
    return invalid_need("Only an s3: action takes a key, and only the others take a namespace.");
  }
  if (need.bucket.empty() && (!need.key.empty() || !need.table.levels.empty())) {
    return invalid_need("A key or a namespace needs a bucket.");
  }
  return need;
}

}  // namespace

Result<std::vector<Need>> read_needs(const boost::json::object& body) {
  const boost::json::array* const rows = find_array(body, "needs");
  if (rows == nullptr || rows->size() > kNeedsMax) {
    return invalid_need(fmt::format("The member needs must be a list of at most {} objects.", kNeedsMax));
  }
  std::vector<Need> needs;
  for (const boost::json::value& row : *rows) {
    TRY_LET(needs.emplace_back(), read_need(row));
  }
  return needs;
}

}  // namespace firn::console
