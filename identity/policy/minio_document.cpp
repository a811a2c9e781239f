#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <initializer_list>
#include <set>
#include <string>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "statement.h"

namespace firn::policy {
namespace {

namespace json = boost::json;

/// Go's JSON decoder matches names in any letter case, and skips other members and nulls.
json::object known_members(const json::object& given, std::initializer_list<std::string_view> names,
                           std::vector<std::string>& warnings) {
  constexpr std::size_t kIgnoredMax = 20, kShownBytesMax = 64;
  json::object known;
  for (const auto& member : given) {
    const auto* const name =
        std::ranges::find_if(names, [&](std::string_view each) { return equal_ignoring_case(each, member.key()); });
    if (name != names.end()) {
      if (!member.value().is_null()) known[*name] = member.value();
    } else if (warnings.size() < kIgnoredMax) {
      const std::string_view shown = member.key().size() <= kShownBytesMax ? member.key() : "with a long name";
      warnings.push_back(fmt::format("The unknown element {} is ignored, as on MinIO.", shown));
    }
  }
  return known;
}

json::object minio_statement(const json::object& given, Kind kind, std::vector<std::string>& warnings) {
  json::object statement = known_members(
      given, {"Sid", "Effect", "Principal", "Action", "NotAction", "Resource", "NotResource", "Condition"}, warnings);
  if (kind == Kind::identity) statement.erase("Principal");
  for (const std::string_view name : {"Action", "NotAction", "Resource", "NotResource"}) {
    const json::value* const list = statement.if_contains(name);
    if (list != nullptr && list->is_array() && list->get_array().empty()) statement.erase(name);
  }
  return statement;
}

}  // namespace

Result<MinioDocument> from_minio(std::string_view text, Kind kind, std::string_view bucket) {
  if (constexpr std::string_view kBom = "\xEF\xBB\xBF"; text.starts_with(kBom)) text.remove_prefix(kBom.size());
  TRY_LET(json::object given, parse_policy_json(text, kind));
  if (const json::value* id = given.if_contains("Id"); id != nullptr && *id == json::string(kMinioPolicyId)) {
    given.erase("Id");
  }
  MinioDocument result;
  json::object document = known_members(given, {"Version", "ID", "Statement"}, result.warnings);
  // MinIO substitutes variables without a version too.
  if (json::value& version = document["Version"]; version.is_null() || version == "") version = "2012-10-17";
  document["Id"] = kMinioPolicyId;
  json::value& list = document["Statement"];
  if (list.is_object()) list = json::array(1, list);
  std::set<std::string> sids;
  for (std::size_t i = 0; list.is_array() && i < list.get_array().size(); ++i) {
    json::object* const statement = list.get_array()[i].if_object();
    if (statement == nullptr) continue;
    *statement = minio_statement(*statement, kind, result.warnings);
    const json::value* const sid = statement->if_contains("Sid");
    // Release 0.2.0 cannot read a repeated one.
    if (sid != nullptr && sid->is_string() && !sids.emplace(sid->get_string()).second) statement->erase("Sid");
  }
  if (list.is_null()) document.erase("Statement");
  result.document = json::serialize(document);
  TRY(parse_statements(result.document, kind, bucket));
  return result;
}

}  // namespace firn::policy
