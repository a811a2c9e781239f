#include "policy.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <span>

#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "firn/iceberg/cleanup.h"
#include "firn/iceberg/compaction.h"
#include "firn/iceberg/row_retention.h"
#include "firn/iceberg/s3_path.h"
#include "firn/iceberg/table_metadata.h"
#include "firn/objects/names.h"

namespace firn::iceberg {
namespace {

constexpr std::uint64_t kDay = 86'400;
constexpr std::uint64_t kSecondsMax = 36'500 * kDay;
constexpr std::uint64_t kCountMax = 1'000'000'000;
constexpr std::uint64_t kMiB = 1 << 20;
/// A metadata file then has about 1.3 MB.
constexpr std::uint64_t kManagedSnapshotsMax = 1000;

constexpr std::uint64_t seconds_of(std::chrono::milliseconds duration) {
  return static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(duration).count());
}

enum class Kind : std::uint8_t { on_off, count, count_or_off, bytes, duration, window };

struct Setting {
  std::string_view name;
  Policy::Value Policy::* member;
  Kind kind;
  std::uint64_t min = 0, max = 1;
};

constexpr auto kSettings = std::to_array<Setting>({
    {"managed", &Policy::managed, Kind::on_off},
    {"compaction", &Policy::compaction, Kind::on_off},
    {"target_file_size", &Policy::target_file_size, Kind::bytes, kMiB / 16, 16'384 * kMiB},
    {"min_input_files", &Policy::min_input_files, Kind::count, 2, kCountMax},
    {"quiet_period", &Policy::quiet_period, Kind::duration, 0, 7 * kDay},
    {"writer_pause", &Policy::writer_pause, Kind::duration, 0, 3600},
    {"compaction_window", &Policy::compaction_window, Kind::window, 0, kDayMinutes * kDayMinutes},
    {"convert_deletes", &Policy::convert_deletes, Kind::on_off},
    {"expire", &Policy::expire, Kind::on_off},
    {"expire_older_than", &Policy::expire_older_than, Kind::duration, 0, kSecondsMax},
    {"expire_retain_last", &Policy::expire_retain_last, Kind::count, 1, kCountMax},
    {"expire_max_snapshots", &Policy::expire_max_snapshots, Kind::count_or_off, 0, kCountMax},
    {"restore_points", &Policy::restore_points, Kind::on_off},
    {"daily_points", &Policy::daily_points, Kind::count_or_off, 0, 1000},
    {"monthly_points", &Policy::monthly_points, Kind::count_or_off, 0, 1000},
    {"orphans", &Policy::orphans, Kind::on_off},
    {"orphans_older_than", &Policy::orphans_older_than, Kind::duration, seconds_of(kWriterGracePeriod), kSecondsMax},
    {"exclusive_location", &Policy::exclusive_location, Kind::on_off},
    {"trash_retention", &Policy::trash_retention, Kind::duration, 0, kSecondsMax},
    {"delete_versions", &Policy::delete_versions, Kind::on_off},
    {"cold_after", &Policy::cold_after, Kind::duration, 0, kSecondsMax},
});
constexpr std::array kOffIfUnset{&Policy::delete_versions, &Policy::daily_points, &Policy::monthly_points};
/// The settings that are text.
constexpr std::string_view kColdTier = "cold_tier", kClusterBy = "cluster_by", kExtraLocation = "extra_location";
constexpr std::size_t kColumnListBytesMax = 2000;

Policy defaults(const PolicyLevels& levels) {
  const CompactionOptions compaction;
  return {.compaction = 1,
          .min_input_files = compaction.min_input_files,
          .quiet_period = seconds_of(compaction.quiet_period),
          .expire = 0,
          .orphans = 0,
          .orphans_older_than = seconds_of(OrphanOptions().older_than),
          .exclusive_location = 0,
          .trash_retention = 7 * kDay,
          .cold_tier = std::string(kNoColdTier),
          .cluster_by = std::string(kNoColumns),
          .convert_deletes = compaction.converts_deletes,
          .expire_max_snapshots = 0,
          .restore_points = 1,
          .managed = 0,
          .writer_pause = levels.default_writer_pause,
          .compaction_window = 0};
}

/// The values that the jobs use if neither a policy nor a property states one.
Policy property_defaults() {
  return {.target_file_size = 256 * kMiB, .expire_older_than = 5 * kDay, .expire_retain_last = 1};
}

/// The members of `properties` that take precedence over `parent`.
Policy prevailing(Policy properties, const Policy& parent) {
  for (const auto member : {&Policy::expire_older_than, &Policy::expire_retain_last}) {
    if (properties.*member < parent.*member) (properties.*member).reset();
  }
  return properties;
}

/// Setting an age or a count asks for the job, unless the same level switches it off.
Policy with_implied(Policy policy) {
  if (is_on(policy.managed) && !policy.expire_max_snapshots) policy.expire_max_snapshots = kManagedSnapshotsMax;
  const bool asks_for_expiry = policy.expire_older_than || policy.expire_retain_last ||
                               is_on(policy.expire_max_snapshots) || is_on(policy.managed);
  if (!policy.expire && asks_for_expiry) policy.expire = 1;
  if (!policy.orphans && (policy.orphans_older_than || is_on(policy.managed))) policy.orphans = 1;
  return policy;
}

/// A level with an age and no count turns off the count from above, which would take history that it asks to keep.
Policy passed_down(const Policy& level) {
  Policy stated = with_implied(level);
  if (stated.expire_older_than && !stated.expire_max_snapshots) stated.expire_max_snapshots = 0;
  return stated;
}

/// The settings from above the table. A level that has `managed` off inherits none of those that it stands for.
Policy inherited_settings(const PolicyLevels& levels) {
  Policy inherited = passed_down(levels.parent);
  const auto pass_to = [&inherited](const Policy& level) {
    if (level.managed != 0) return;
    inherited.managed = inherited.expire_max_snapshots = inherited.expire = inherited.orphans = std::nullopt;
    inherited.expires_metadata = false;
  };
  for (const Policy& level : levels.namespaces) {
    pass_to(level);
    inherited = overlay(passed_down(level), inherited);
  }
  pass_to(levels.table);
  return inherited;
}

Policy server_settings(const PolicyLevels& levels) {
  if (!levels.is_managed_by_server || levels.table.managed || levels.above().managed) return {};
  return with_implied({.managed = 1, .expires_metadata = true});
}

/// Each setting from the nearest level that may decide it.
Policy merged_settings(const PolicyLevels& levels) {
  Policy inherited = inherited_settings(levels);
  const Policy stated = prevailing(levels.properties.value_or(Policy()), levels.above());
  for (const Setting& setting : kSettings) {
    if (inherited.*setting.member && stated.*setting.member) inherited.*setting.member = stated.*setting.member;
  }
  if (!stated.cluster_by.empty()) inherited.cluster_by = stated.cluster_by;
  return overlay(with_implied(levels.table),
                 overlay(std::move(inherited), overlay(server_settings(levels), defaults(levels))));
}

bool inherits_count(const PolicyLevels& levels, const Policy& policy) {
  return is_on(policy.expire_max_snapshots) && !with_implied(levels.table).expire_max_snapshots;
}

struct OwnCount {
  std::uint64_t value = 0;
  std::string_view source;
};

/// Replaces an inherited count that would expire snapshots which the table's own retention keeps.
std::optional<OwnCount> count_of_own_retention(const PolicyLevels& levels, const Policy& merged) {
  if (!inherits_count(levels, merged)) return std::nullopt;
  const Policy own = overlay(levels.table, levels.properties.value_or(Policy()));
  if (own.expire_older_than && own.expire_older_than >= merged.expire_older_than) {
    return OwnCount{0, levels.table.expire_older_than ? "table" : "table property"};
  }
  if (own.expire_retain_last <= merged.expire_max_snapshots) return std::nullopt;
  return OwnCount{own.expire_retain_last.value(), levels.table.expire_retain_last ? "table" : "table property"};
}

using Scale = std::pair<std::uint64_t, std::string_view>;
constexpr auto kSizeScales = std::to_array<Scale>({{1024 * kMiB, "GiB"}, {kMiB, "MiB"}, {1024, "KiB"}});
constexpr auto kTimeScales = std::to_array<Scale>({{kDay, "d"}, {3600, "h"}, {60, "m"}});

std::string scaled(std::uint64_t value, std::span<const Scale> scales, std::string_view base_unit) {
  for (const auto& [factor, unit] : scales) {
    if (value != 0 && value % factor == 0) return fmt::format("{}{}", value / factor, unit);
  }
  return fmt::format("{}{}", value, base_unit);
}

/// Exact, and accepted as input.
std::string format_setting(Kind kind, std::uint64_t value) {
  if (kind == Kind::on_off) return value != 0 ? "on" : "off";
  if ((kind == Kind::count_or_off || kind == Kind::window) && value == 0) return "off";
  if (kind == Kind::window) {
    const std::uint64_t start = value / kDayMinutes, end = (start + value) % kDayMinutes;
    return fmt::format("{:02}:{:02}-{:02}:{:02}", start / 60, start % 60, end / 60, end % 60);
  }
  if (kind == Kind::bytes) return scaled(value, kSizeScales, "");
  return kind == Kind::duration ? scaled(value, kTimeScales, "s") : std::to_string(value);
}

Error must_be(std::string_view name, std::string_view what) {
  return client_error(Errc::invalid_argument, fmt::format("{} must be {}.", name, what));
}

std::optional<std::uint64_t> parse_minute_of_day(std::string_view text) {
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos || colon > 2 || text.size() != colon + 3) return std::nullopt;
  const auto hour = parse_number(text.substr(0, colon)), minute = parse_number(text.substr(colon + 1));
  if (!hour || !minute || *minute >= 60 || 60 * *hour + *minute > kDayMinutes) return std::nullopt;
  return (60 * *hour + *minute) % kDayMinutes;
}

Result<std::uint64_t> parse_window(std::string_view name, std::string_view text) {
  if (text == "off") return std::uint64_t{0};
  const std::size_t dash = text.find('-');
  const auto start = parse_minute_of_day(text.substr(0, dash)), end = parse_minute_of_day(text.substr(dash + 1));
  if (!start || !end || start == end) return must_be(name, "off, or two different times in UTC, such as 06:00-23:30");
  return *start * kDayMinutes + (*end + kDayMinutes - *start) % kDayMinutes;
}

Result<std::uint64_t> parse_setting(const Setting& setting, std::string_view text) {
  if (setting.kind == Kind::window) return parse_window(setting.name, text);
  if (setting.kind == Kind::duration) return parse_seconds(setting.name, text);
  if (setting.kind == Kind::count_or_off && text == "off") return std::uint64_t{0};
  if (setting.kind == Kind::count || setting.kind == Kind::count_or_off) return parse_count(setting.name, text);
  if (setting.kind == Kind::bytes) {
    const auto bytes = config::parse_size(text);
    if (!bytes) return must_be(setting.name, "a size such as 256MiB");
    return *bytes;
  }
  TRY_LET(const bool on, parse_switch(setting.name, text));
  return static_cast<std::uint64_t>(on);
}

/// Returns the folder's path with the scheme s3 and a final slash.
Result<std::string> parse_folder(std::string_view name, std::string_view text) {
  while (text.ends_with('/')) text.remove_suffix(1);
  const auto path = parse_s3_path(text);
  if (!path || !objects::check_key(path->key)) return must_be(name, "a folder in a bucket, such as s3://lake/raw");
  return fmt::format("s3://{}/{}/", path->bucket, path->key);
}

}  // namespace

std::string join_columns(const std::vector<std::string>& names) {
  std::string joined;
  for (const std::string& name : names) {
    if (!joined.empty()) joined += ',';
    if (name == kNoColumns || name == kAdvisedColumns || name == "default" || name.starts_with(' ')) joined += '\\';
    for (const char byte : name) joined.append(byte == ',' || byte == '\\' ? "\\" : "").push_back(byte);
  }
  return joined;
}

std::vector<std::string> cluster_columns(const Policy& policy) {
  const std::string& text = policy.cluster_by;
  if (text.empty() || text == kNoColumns || text == kAdvisedColumns) return {};
  std::vector<std::string> names(1);
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ',') {
      names.emplace_back();
    } else if (text[i] != ' ' || !names.back().empty()) {
      if (text[i] == '\\' && i + 1 < text.size()) ++i;
      names.back() += text[i];
    }
  }
  return names;
}

std::optional<RowRetention> row_retention(const Policy& policy) {
  if (!is_on(policy.retain_rows) || !policy.retain_column) return std::nullopt;
  return RowRetention{std::chrono::seconds(*policy.retain_rows), static_cast<std::int32_t>(*policy.retain_column),
                      policy.retain_uuid};
}

void set_row_retention(Policy& policy, const std::optional<RowRetention>& rule) {
  policy.retain_rows = rule ? Policy::Value(rule->age.count()) : std::nullopt;
  policy.retain_column = rule ? Policy::Value(rule->column) : std::nullopt;
  policy.retain_uuid = rule ? rule->table_uuid : "";
}

Policy overlay(Policy over, const Policy& under) {
  for (const Setting& setting : kSettings) {
    if (!(over.*setting.member)) over.*setting.member = under.*setting.member;
  }
  if (over.cold_tier.empty()) over.cold_tier = under.cold_tier;
  if (over.cluster_by.empty()) over.cluster_by = under.cluster_by;
  if (over.extra_location.empty()) over.extra_location = under.extra_location;
  over.expires_metadata |= under.expires_metadata;
  return over;
}

Policy PolicyLevels::above() const {
  Policy stated = parent;
  for (const Policy& level : namespaces) stated = overlay(level, stated);
  return stated;
}

Policy PolicyLevels::effective() const {
  Policy policy = merged_settings(*this);
  if (const auto count = count_of_own_retention(*this, policy)) policy.expire_max_snapshots = count->value;
  return policy;
}

Policy::Value PolicyLevels::uncounted_age() const {
  return properties && inherits_count(*this, effective()) ? properties->expire_older_than : std::nullopt;
}

Policy policy_of_properties(const TableMetadata& table) {
  const auto stated = [&](std::string_view name, std::uint64_t min, std::uint64_t max) -> Policy::Value {
    const auto value = parse_number(table.property(name).value_or(""));
    if (!value || *value < min) return std::nullopt;
    return std::min<std::uint64_t>(*value, max);
  };
  Policy policy{.target_file_size = stated("write.target-file-size-bytes", 1, 4096 * kMiB),
                .expire_retain_last = stated("history.expire.min-snapshots-to-keep", 1, kCountMax)};
  if (const auto age_ms = stated("history.expire.max-snapshot-age-ms", 0, 1000 * kSecondsMax)) {
    policy.expire_older_than = (*age_ms + 999) / 1000;
  }
  if (has_sort_order(table)) policy.cluster_by = kNoColumns;
  return policy;
}

boost::json::object PolicyLevels::describe() const {
  const Policy own = with_implied(table), inherited = inherited_settings(*this), server = server_settings(*this);
  const Policy stated = prevailing(properties.value_or(Policy()), above());
  const Policy values = properties ? overlay(effective(), overlay(stated, property_defaults())) : effective();
  const Policy nearer = inherited_settings({.namespaces = namespaces});
  const auto source_of = [&](std::string Policy::* member) -> std::string_view {
    if (!(table.*member).empty()) return "table";
    if (!(stated.*member).empty()) return "sort order";
    if (!(nearer.*member).empty()) return "namespace";
    return (parent.*member).empty() ? "default" : parent_kind;
  };
  boost::json::object described;
  for (const Setting& setting : kSettings) {
    Policy::Value value = values.*setting.member;
    if (std::ranges::count(kOffIfUnset, setting.member) != 0) value = value.value_or(0);
    const bool has_property = !value && setting.member != &Policy::cold_after;
    boost::json::object row{{"value", nullptr}, {"source", has_property ? "table property" : "default"}};
    if (value) row["value"] = format_setting(setting.kind, *value);
    if (server.*setting.member) row["source"] = "server";
    if (inherited.*setting.member) row["source"] = nearer.*setting.member ? "namespace" : parent_kind;
    if (stated.*setting.member) row["source"] = "table property";
    if (own.*setting.member) row["source"] = "table";
    described[setting.name] = std::move(row);
  }
  boost::json::object& count = described.at("expire_max_snapshots").as_object();
  if (const auto replaced = count_of_own_retention(*this, merged_settings(*this))) count["source"] = replaced->source;
  if (const auto age = uncounted_age(); is_on(age)) count["beyond_age"] = format_setting(Kind::duration, *age);
  described[kColdTier] = {{"value", values.cold_tier}, {"source", source_of(&Policy::cold_tier)}};
  described[kClusterBy] = {{"value", values.cluster_by}, {"source", source_of(&Policy::cluster_by)}};
  described[kExtraLocation] = {{"value", "off"}, {"source", "default"}};
  if (!table.extra_location.empty()) described[kExtraLocation] = {{"value", table.extra_location}, {"source", "table"}};
  const std::string_view source = table.retain_rows ? "table" : "default";
  const std::string age = table.retain_rows ? format_setting(Kind::duration, *table.retain_rows) : "off";
  described["retain_rows"] = {{"value", age}, {"source", source}};
  described["retain_by"] = {{"value", nullptr}, {"source", source}};
  if (!retain_by.empty()) described["retain_by"].at("value") = retain_by;
  return described;
}

Result<> change_policy(Policy& policy, std::string_view name, std::string_view text) {
  if (name == kColdTier) {
    policy.cold_tier = text == "default" ? "" : text;
    if (!has_cold_tier(policy)) policy.cold_after.reset();
    return {};
  }
  if (name == kExtraLocation) {
    policy.extra_location.clear();
    if (text == "default" || text == "off") return {};
    TRY_LET(policy.extra_location, parse_folder(name, text));
    return {};
  }
  if (name == kClusterBy) {
    policy.cluster_by = text == "default" ? "" : text;
    const std::vector<std::string> columns = cluster_columns(policy);
    const bool is_valid = !text.empty() && text.size() <= kColumnListBytesMax && columns.size() <= kClusterColumnsMax &&
                          std::ranges::none_of(columns, &std::string::empty);
    if (is_valid) return {};
    return must_be(name, fmt::format("off, auto, or 1 to {} columns with commas between them", kClusterColumnsMax));
  }
  const auto* setting = std::ranges::find(kSettings, name, &Setting::name);
  if (setting == kSettings.end()) {
    return client_error(Errc::invalid_argument, fmt::format("There is no setting {}.", name));
  }
  if (text == "default") {
    (policy.*setting->member).reset();
    return {};
  }
  TRY_LET(const std::uint64_t value, parse_setting(*setting, text));
  if (value < setting->min || value > setting->max) {
    return must_be(name, fmt::format("between {} and {}", format_setting(setting->kind, setting->min),
                                     format_setting(setting->kind, setting->max)));
  }
  policy.*setting->member = value;
  if (setting->member == &Policy::managed && value != 0) {
    for (const auto member : {&Policy::expire, &Policy::expire_max_snapshots, &Policy::orphans}) {
      if (policy.*member == 0) (policy.*member).reset();
    }
  }
  return {};
}

bool turns_expiry_on(const Policy& policy) { return is_on(with_implied(policy).expire); }

Result<> check_policy(const Policy& policy) {
  if (has_cold_tier(policy) == policy.cold_after.has_value()) return {};
  return client_error(
      Errc::invalid_argument,
      "cold_tier and cold_after must be set together. To withdraw both, set cold_tier to default or off.");
}

Result<bool> parse_switch(std::string_view name, std::string_view text) {
  const auto on = config::parse_boolean(text);
  if (!on) return must_be(name, "on or off");
  return *on;
}

Result<std::uint64_t> parse_count(std::string_view name, std::string_view text) {
  const auto count = parse_number(text);
  if (!count || *count == 0 || *count > kCountMax) {
    return must_be(name, fmt::format("a number from 1 to {}", kCountMax));
  }
  return *count;
}

Result<std::uint64_t> parse_seconds(std::string_view name, std::string_view text) {
  const auto seconds = config::parse_duration(text);
  const bool has_unit = std::ranges::any_of(text, [](char c) { return c >= 'A'; });
  if (!seconds || *seconds > kSecondsMax || (*seconds != 0 && !has_unit)) {
    return must_be(name, "a duration with a unit, such as 90s, 12h or 7d, of at most 100 years");
  }
  return *seconds;
}

}  // namespace firn::iceberg
