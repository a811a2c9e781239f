#include "firn/backup/names.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <tuple>
#include <utility>

#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/base/refusal.h"
#include "firn/base/time_formats.h"

namespace firn::backup {
namespace {

constexpr std::string_view kNameSuffix = ".backup";
constexpr std::string_view kTagDigits = "0123456789abcdef";
constexpr std::size_t kTagLength = 8;
constexpr std::uint64_t kNumberMax = 1ULL << 53;

bool is_tag(std::string_view text) {
  return text.size() == kTagLength && text.find_first_not_of(kTagDigits) == std::string_view::npos;
}

Error choose_between(std::string_view reason, const StoredBackup& one, const StoredBackup& other) {
  return refusal(fmt::format("{}. Append the name of the backup to restore, such as {} or {}", reason, one.name.text(),
                             other.name.text()));
}

}  // namespace

std::string Name::text() const {
  return fmt::format("{}{}-{:06}-{}-{}-{}{}", kNamePrefix, to_string(cluster), number, amz_date(time_ms), series, id,
                     kNameSuffix);
}

std::string released_marker(const Name& backup) {
  return fmt::format("{}{}-{}.released", kNamePrefix, to_string(backup.cluster), backup.id);
}

std::optional<Name> parse_name(std::string_view text) {
  if (!text.starts_with(kNamePrefix)) return std::nullopt;
  std::string_view rest = text.substr(kNamePrefix.size());
  const auto take = [&rest](char separator) {
    const std::string_view field = rest.substr(0, rest.find(separator));
    rest.remove_prefix(std::min(rest.size(), field.size() + 1));
    return field;
  };
  Name name;
  const bool has_cluster = parse(take('-'), name.cluster);
  const auto number = parse_number(take('-'));
  const auto time = parse_amz_date(take('-'));
  name.series = take('-');
  name.id = take('.');
  if (!has_cluster || !number || *number > kNumberMax || !time || !is_tag(name.id)) return std::nullopt;
  if (!is_tag(name.series) && name.series != kManualSeries) return std::nullopt;
  name.number = *number;
  name.time_ms = *time;
  if (name.text() != text) return std::nullopt;
  return name;
}

std::string random_tag() { return random_text(kTagDigits, kTagLength); }

std::string closed_marker(const Uuid& cluster, std::string_view series) {
  return fmt::format("{}{}-{}.closed", kNamePrefix, to_string(cluster), series);
}

std::vector<StoredBackup> backups_in(const std::vector<StoredFile>& files, const std::optional<Uuid>& cluster) {
  std::vector<StoredBackup> backups;
  for (const StoredFile& file : files) {
    auto name = parse_name(file.name);
    if (name && (!cluster || name->cluster == *cluster)) backups.push_back({*std::move(name), file.bytes});
  }
  std::ranges::sort(backups, {}, [](const StoredBackup& backup) {
    return std::tie(backup.name.cluster, backup.name.number, backup.name.time_ms, backup.name.id);
  });
  return backups;
}

Result<StoredBackup> newest_of(const std::vector<StoredBackup>& backups) {
  const StoredBackup& newest = backups.back();
  const auto other_cluster = std::find_if(backups.rbegin(), backups.rend(), [&newest](const StoredBackup& backup) {
    return backup.name.cluster != newest.name.cluster;
  });
  if (other_cluster != backups.rend()) {
    return choose_between("the backups are of several clusters", newest, *other_cluster);
  }
  if (newest.name.series == kManualSeries) return newest;
  const auto first = std::ranges::find_if(
      backups, [&newest](const StoredBackup& backup) { return backup.name.series == newest.name.series; });
  const auto rival = std::find_if(backups.rbegin(), backups.rend(), [&](const StoredBackup& backup) {
    const Name& name = backup.name;
    return name.series != newest.name.series && name.series != kManualSeries && name.number >= first->name.number;
  });
  if (rival == backups.rend()) return newest;
  return choose_between("two stores wrote backups here at the same time, such as a store and its copy", newest, *rival);
}

boost::json::object listing_json(const std::string& location, const std::vector<StoredBackup>& backups) {
  boost::json::array rows;
  for (const auto& [name, bytes] : backups) {
    rows.push_back(boost::json::object{{"name", name.text()},
                                       {"cluster", to_string(name.cluster)},
                                       {"number", name.number},
                                       {"time", iso8601_seconds(name.time_ms)},
                                       {"series", name.series},
                                       {"bytes", bytes}});
  }
  return {{"location", location}, {"backups", std::move(rows)}};
}

}  // namespace firn::backup
