#include "format/point.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <exception>
#include <tuple>

#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "firn/iceberg/qualified_name.h"
#include "firn/iceberg/trash_layout.h"

namespace firn::bucket_backup {
namespace {

namespace json = boost::json;

constexpr std::uint64_t kPointVersion = 1;
/// About 250,000 tables.
constexpr std::size_t kPointBytesMax = 96 << 20;
/// A store rejects a signature whose time is further from its own.
constexpr UnixMs kClockSkewMaxMs = 15 * 60'000;

/// The first member, with the checksum of all that follows it.
std::string point_head(std::string_view rest) { return fmt::format(R"({{"xxh3":"{:016x}",)", xxh3(as_bytes(rest))); }

json::object table_json(const PointTable& table) {
  return {{"name", name_of(table)},
          {"kind", table.kind == metadata::TableKind::view ? "view" : "table"},
          {"metadata_location", table.metadata_location},
          {"namespace", json::array(table.name.levels.begin(), table.name.levels.end())},
          {"table", table.name.name},
          {"key_prefix", table.key_prefix ? json::value(*table.key_prefix) : json::value()},
          {"guard", !table.guard_off},
          {"policy", to_base64(table.policy)}};
}

// These throw if a member is missing or invalid.

std::string text_member(const json::value& object, std::string_view name) {
  return std::string(object.at(name).as_string());
}

std::string bytes_member(const json::value& object, std::string_view name) {
  std::string raw;
  if (!from_base64(object.at(name).as_string(), raw)) throw std::invalid_argument("base64");
  return raw;
}

metadata::NamespaceName levels_member(const json::value& object) {
  metadata::NamespaceName levels;
  for (const json::value& level : object.at("namespace").as_array()) levels.emplace_back(level.as_string());
  return levels;
}

Point point_of(const json::value& document) {
  const json::value& index = document.at("index");
  Point point{.bucket = text_member(document, "bucket"),
              .time_ms = parse_rfc3339(text_member(document, "time")).value(),
              .position = document.at("position").to_number<std::uint64_t>(),
              .keep_days = document.at("keep_days").to_number<std::uint32_t>(),
              .index = {text_member(index, "key"), text_member(index, "version_id"),
                        index.at("bytes").to_number<std::uint64_t>(), index.at("xxh3").to_number<std::uint64_t>()}};
  for (const json::value& each : document.at("settings").as_array()) {
    point.settings.push_back({text_member(each, "kind"), text_member(each, "key"), bytes_member(each, "value")});
  }
  for (const json::value& each : document.at("namespaces").as_array()) {
    PointNamespace& space = point.namespaces.emplace_back(PointNamespace{levels_member(each)});
    for (const auto& property : each.at("properties").as_object()) {
      space.properties.emplace_back(property.key(), property.value().as_string());
    }
  }
  for (const json::value& each : document.at("tables").as_array()) {
    PointTable table{.kind = each.at("kind") == "view" ? metadata::TableKind::view : metadata::TableKind::table,
                     .name = {levels_member(each), text_member(each, "table")},
                     .metadata_location = text_member(each, "metadata_location"),
                     .guard_off = !each.at("guard").as_bool(),
                     .policy = bytes_member(each, "policy")};
    if (!each.at("key_prefix").is_null()) table.key_prefix = text_member(each, "key_prefix");
    point.tables.push_back(std::move(table));
  }
  return point;
}

}  // namespace

std::string name_of(const PointTable& table) { return iceberg::qualified_name("", table.name).substr(1); }

std::string point_key(UnixMs time) {
  return fmt::format("{}{}.json", kPointPrefix, iceberg::cleanup::format_stamp(time));
}

Result<std::string> encode_point(const Point& point) {
  json::array settings, namespaces, tables;
  for (const metadata::InitialEntry& entry : point.settings) {
    settings.push_back(json::object{{"kind", entry.kind}, {"key", entry.key}, {"value", to_base64(entry.value)}});
  }
  for (const PointNamespace& space : point.namespaces) {
    json::object properties;
    for (const auto& [name, value] : space.properties) properties[name] = value;
    namespaces.push_back(json::object{{"namespace", json::array(space.levels.begin(), space.levels.end())},
                                      {"properties", std::move(properties)}});
  }
  for (const PointTable& table : point.tables) tables.push_back(table_json(table));
  const ObjectRef& index = point.index;
  json::object document{{"version", kPointVersion},
                        {"bucket", point.bucket},
                        {"time", rfc3339(point.time_ms)},
                        {"position", point.position},
                        {"keep_days", point.keep_days}};
  document["index"] = json::object{
      {"key", index.key}, {"version_id", index.version_id}, {"bytes", index.size_bytes}, {"xxh3", index.xxh3}};
  document["settings"] = std::move(settings);
  document["namespaces"] = std::move(namespaces);
  document["tables"] = std::move(tables);
  const std::string rest = json::serialize(document).substr(1) + '\n';
  std::string text = point_head(rest) + rest;
  if (text.size() > kPointBytesMax) return client_error(Errc::entity_too_large, "the bucket has too many tables");
  return text;
}

Result<Point> decode_point(std::string_view text) {
  const std::size_t head_bytes = point_head("").size();
  if (text.size() < head_bytes || text.size() > kPointBytesMax ||
      !text.starts_with(point_head(text.substr(head_bytes)))) {
    return client_error(kDamagedAtTarget, "its checksum does not match");
  }
  json::parse_options options;
  options.allow_invalid_utf8 = true;
  const json::value document = parse_json(text, options);
  if (number_in(document, "version") > kPointVersion) {
    return client_error(Errc::unsupported_version, "a later release of Firn has written it");
  }
  try {
    return point_of(document);
  } catch (const std::exception&) {
    return client_error(kDamagedAtTarget, "a member is missing or invalid");
  }
}

std::vector<ListedPoint> genuine_points(const std::vector<importing::ListedKey>& keys) {
  std::vector<ListedPoint> all;
  for (const importing::ListedKey& listed : keys) {
    const auto first = std::find_if(listed.versions.rbegin(), listed.versions.rend(),
                                    [](const metadata::SourceVersion& each) { return !each.delete_marker; });
    if (first == listed.versions.rend() || !listed.key.starts_with(kPointPrefix)) continue;
    const auto time = iceberg::cleanup::parse_stamp(std::string_view(listed.key).substr(kPointPrefix.size()));
    if (!time || point_key(*time) != listed.key || *time > first->modified_ms + kClockSkewMaxMs) continue;
    all.push_back({*time, first->modified_ms, first->id});
  }
  // Stores have times of different precision.
  std::ranges::sort(all, {}, [](const ListedPoint& each) { return std::pair(each.stored_ms / 1000, each.time_ms); });
  std::vector<ListedPoint> points;
  for (ListedPoint& point : all) {
    if (points.empty() || point.time_ms > points.back().time_ms) points.push_back(std::move(point));
  }
  return points;
}

Task<std::vector<ListedPoint>> list_points(Archive& archive) {
  constexpr std::size_t kPointsMax = 1'000'000;
  VersionLister lister(archive.s3(), std::string(kPointPrefix), "");
  std::vector<importing::ListedKey> keys;
  while (keys.size() < kPointsMax) {
    CO_TRY_LET(const importing::ListedKey* const listed, co_await lister.peek());
    if (listed == nullptr) co_return genuine_points(keys);
    keys.push_back(*listed);
    lister.pop();
  }
  co_return archive.s3().invalid_response("the bucket has more than a million points");
}

Task<Point> read_point(Archive& archive, ListedPoint listed) {
  CO_TRY_LET(const std::string text,
             co_await archive.read(point_key(listed.time_ms), listed.version_id, kPointBytesMax));
  Result<Point> point = decode_point(text);
  if (point && point->time_ms != listed.time_ms) point = client_error(kDamagedAtTarget, "it has another time");
  if (point) co_return point;
  co_return client_error(point.error().code,
                         fmt::format("the point of {} cannot be read: {}. Choose an earlier one with --at",
                                     rfc3339(listed.time_ms), point.error().message));
}

Task<Point> choose_point(Archive& archive, std::optional<UnixMs> time) {
  CO_TRY_LET(const std::vector<ListedPoint> points, co_await list_points(archive));
  if (points.empty()) co_return client_error(Errc::invalid_request, "the target has no point yet");
  const auto later = std::ranges::upper_bound(points, time.value_or(INT64_MAX), {}, &ListedPoint::time_ms);
  if (later == points.begin()) {
    co_return client_error(Errc::invalid_request, "the oldest point is that of " + rfc3339(points.front().time_ms));
  }
  co_return co_await read_point(archive, *std::prev(later));
}

}  // namespace firn::bucket_backup
