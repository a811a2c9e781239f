#include "firn/iceberg/view_metadata.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <set>

#include "document.h"
#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "schema.h"

namespace firn::iceberg {
namespace {

constexpr std::int64_t kViewFormatVersion = 1;
/// The default of version.history.num-entries.
constexpr std::int64_t kDefaultVersionsKept = 10;

Result<> check_view_format(const json::object& holder) {
  TRY(check_shape(holder, "view metadata", {{"format-version", Shape::int32}}));
  if (number(holder, "format-version") == kViewFormatVersion) return {};
  return invalid("Unsupported view format version: {}", number(holder, "format-version"));
}

/// The SQL dialects of a version, in lower case.
Result<std::set<std::string>> dialects_of(const json::object& version) {
  std::set<std::string> dialects;
  for (const json::value& item : items(version, "representations")) {
    const json::object& representation = item.as_object();
    TRY(check_shape(representation, "view representation", {{"type", Shape::string}}));
    if (lower_case(text(representation, "type")) != "sql") continue;
    TRY(check_shape(representation, "view representation", {{"sql", Shape::string}, {"dialect", Shape::string}}));
    const std::string dialect = lower_case(text(representation, "dialect"));
    if (!dialects.insert(dialect).second) {
      return invalid("Invalid view version: Cannot add multiple queries for dialect {}", dialect);
    }
  }
  return dialects;
}

Result<> normalize_version(json::object& version) {
  drop_nulls(version);
  TRY(check_shape(version, "view version",
                  {{"version-id", Shape::int32},
                   {"schema-id", Shape::int32},
                   {"timestamp-ms", Shape::count},
                   {"summary", Shape::string_map, kOptional},
                   {"representations", Shape::object_list},
                   {"default-catalog", Shape::string, kOptional},
                   {"default-namespace", Shape::string_list}}));
  map_in(version, "summary");
  TRY(dialects_of(version));
  return {};
}

bool same_version(const json::object& one, const json::object& other) {
  return number(one, "schema-id") == number(other, "schema-id") && one.at("summary") == other.at("summary") &&
         one.at("representations") == other.at("representations") &&
         one.at("default-namespace") == other.at("default-namespace") &&
         optional_text(one, "default-catalog") == optional_text(other, "default-catalog");
}

const json::object* current_version(const json::object& view) {
  const auto id = optional_number(view, "current-version-id");
  return id ? find_by_id(items(view, "versions"), "version-id", *id) : nullptr;
}

/// Applies the updates of one commit to a view document. After an error the document is unusable.
class ViewEditor {
 public:
  ViewEditor(json::object& view, UnixMs now) : view_(view), now_(now) {}

  Result<> apply(const json::array& updates) {
    if (updates.size() > kUpdatesMax) return invalid("A commit may have at most {} updates", kUpdatesMax);
    const json::object* current = current_version(view_);
    const json::object before = current ? *current : json::object();
    for (const json::value& update : updates) {
      TRY_LET(const std::string_view action, action_of(update));
      TRY(apply_one(action, update.get_object()));
    }
    TRY(log_current_version(before));
    return expire_versions();
  }

 private:
  Result<> apply_one(std::string_view action, const json::object& update) {
    if (action == "assign-uuid") return assign_uuid(view_, "view-uuid", update);
    if (action == "upgrade-format-version") return check_view_format(update);
    if (action == "set-location") return set_location(view_, update);
    if (action == "set-properties") return set_properties(view_, update);
    if (action == "remove-properties") return remove_properties(view_, update);
    if (action == "add-schema") return add_schema(update);
    if (action == "add-view-version") return add_version(update);
    if (action == "set-current-view-version") return set_current_version(update);
    return invalid("Unknown view update: {}", action);
  }

  Result<> add_schema(const json::object& update) {
    TRY(check_shape(update, "add-schema", {{"schema", Shape::object}}));
    TRY_LET(const Schema schema, Schema::parse(child(update, "schema")));
    TRY_LET(last_schema_, schema.add_to(list_in(view_, "schemas")));
    return {};
  }

  Result<> add_version(const json::object& update) {
    TRY(check_shape(update, "add-view-version", {{"view-version", Shape::object}}));
    json::object version = child(update, "view-version");
    TRY(normalize_version(version));
    TRY_LET(version["schema-id"],
            resolve_id(items(view_, "schemas"), "schema-id", number(version, "schema-id"), last_schema_));
    json::array& versions = list_in(view_, "versions");
    for (const json::value& other : versions) {
      if (!same_version(version, other.as_object())) continue;
      last_version_ = number(other.as_object(), "version-id");
      return {};
    }
    TRY_LET(last_version_, next_id(versions, "version-id", std::max<std::int64_t>(1, number(version, "version-id"))));
    version["version-id"] = *last_version_;
    versions.push_back(std::move(version));
    added_.insert(*last_version_);
    return {};
  }

  Result<> set_current_version(const json::object& update) {
    TRY(check_shape(update, "set-current-view-version", {{"view-version-id", Shape::int32}}));
    TRY_LET(view_["current-version-id"],
            resolve_id(items(view_, "versions"), "version-id", number(update, "view-version-id"), last_version_));
    return {};
  }

  Result<> log_current_version(const json::object& before) {
    const json::object& current = *current_version(view_);
    const std::int64_t id = number(current, "version-id");
    if (optional_number(before, "version-id") == id) return {};
    const auto may_drop = optional_text(child(view_, "properties"), "replace.drop-dialect.allowed");
    if (lower_case(may_drop.value_or("")) != "true") {
      TRY_LET(const auto had, dialects_of(before));
      TRY_LET(const auto has, dialects_of(current));
      if (!std::ranges::includes(has, had)) {
        return invalid("Cannot replace view due to loss of view dialects (replace.drop-dialect.allowed=false)");
      }
    }
    const UnixMs time = added_.contains(id) ? number(current, "timestamp-ms") : now_;
    list_in(view_, "version-log").push_back(json::object{{"timestamp-ms", time}, {"version-id", id}});
    return {};
  }

  /// Keeps the current version, those of this commit, and the newest others up to the limit.
  Result<> expire_versions() {
    const auto stated = optional_text(child(view_, "properties"), "version.history.num-entries");
    const auto limit = stated ? parse_number<std::int64_t>(*stated) : kDefaultVersionsKept;
    if (!limit || *limit <= 0) return invalid("version.history.num-entries must be a positive integer");
    json::array& versions = list_in(view_, "versions");
    std::set<std::int64_t, std::greater<>> newest_first;
    for (const json::value& version : versions) newest_first.insert(number(version.as_object(), "version-id"));
    std::set<std::int64_t> kept = added_;
    kept.insert(number(view_, "current-version-id"));
    for (const std::int64_t id : newest_first) {
      if (std::cmp_less(kept.size(), *limit)) kept.insert(id);
    }
    if (kept.size() == versions.size()) return {};
    const auto expired = [&kept](const json::object& item) { return !kept.contains(number(item, "version-id")); };
    remove_items(versions, expired);
    json::array& log = list_in(view_, "version-log");
    const auto gap =
        std::find_if(log.rbegin(), log.rend(), [&](const json::value& entry) { return expired(entry.as_object()); });
    log.erase(log.begin(), gap.base());
    return {};
  }

  json::object& view_;
  UnixMs now_;
  std::optional<std::int64_t> last_schema_;
  std::optional<std::int64_t> last_version_;
  std::set<std::int64_t> added_;
};

}  // namespace

Result<ViewMetadata> ViewMetadata::parse(std::string_view file) {
  TRY_LET(json::object view, parse_metadata_file(file));
  drop_nulls(view);
  TRY(check_view_format(view));
  TRY(check_shape(view, "view metadata",
                  {{"view-uuid", Shape::string},
                   {"location", Shape::string},
                   {"schemas", Shape::object_list},
                   {"current-version-id", Shape::int32},
                   {"versions", Shape::object_list},
                   {"version-log", Shape::object_list},
                   {"properties", Shape::string_map, kOptional}}));
  TRY(check_uuid(text(view, "view-uuid")));
  TRY(normalize_schemas(list_in(view, "schemas")));
  for (json::value& version : list_in(view, "versions")) TRY(normalize_version(version.as_object()));
  TRY(check_unique_ids(items(view, "versions"), "version-id"));
  for (const json::value& entry : items(view, "version-log")) {
    TRY(check_shape(entry.as_object(), "version log", {{"version-id", Shape::int32}, {"timestamp-ms", Shape::count}}));
  }
  map_in(view, "properties");
  const json::object* current = current_version(view);
  if (!current || !find_by_id(items(view, "schemas"), "schema-id", number(*current, "schema-id"))) {
    return invalid("Invalid view metadata: the current version or its schema is missing");
  }
  return ViewMetadata(std::move(view));
}

Result<ViewMetadata> ViewMetadata::create(const json::object& request, const Creation& creation) {
  TRY(check_shape(request, "request",
                  {{"schema", Shape::object},
                   {"view-version", Shape::object},
                   {"location", Shape::string, kOptional},
                   {"properties", Shape::string_map, kOptional}}));
  json::object version = child(request, "view-version");
  version["version-id"] = 1;
  version["schema-id"] = kLastAdded;
  const json::array updates{
      {{"action", "set-location"}, {"location", optional_text(request, "location").value_or(creation.location)}},
      {{"action", "set-properties"}, {"updates", child(request, "properties")}},
      {{"action", "add-schema"}, {"schema", child(request, "schema")}},
      {{"action", "add-view-version"}, {"view-version", version}},
      {{"action", "set-current-view-version"}, {"view-version-id", kLastAdded}},
  };
  json::object view{{"view-uuid", creation.uuid}, {"format-version", kViewFormatVersion}};
  TRY(ViewEditor(view, creation.now).apply(updates));
  return ViewMetadata(std::move(view));
}

Result<> ViewMetadata::check(const json::array& requirements) const {
  for (const json::value& requirement : requirements) {
    TRY_LET(const std::string_view type, type_of(requirement));
    if (type != "assert-view-uuid") return invalid("Unknown view requirement: {}", type);
    TRY(require_uuid(requirement.get_object(), uuid(), "view UUID"));
  }
  return {};
}

Result<std::optional<ViewMetadata>> ViewMetadata::apply(const json::array& updates, UnixMs now) const {
  json::object next = document_;
  TRY(ViewEditor(next, now).apply(updates));
  if (next == document_) return std::optional<ViewMetadata>();
  return std::optional(ViewMetadata(std::move(next)));
}

std::string_view ViewMetadata::uuid() const { return text(document_, "view-uuid"); }

std::string_view ViewMetadata::location() const { return without_trailing_slashes(text(document_, "location")); }

std::optional<std::string_view> ViewMetadata::property(std::string_view name) const {
  return optional_text(child(document_, "properties"), name);
}

std::string ViewMetadata::serialize() const { return json::serialize(document_); }

}  // namespace firn::iceberg
