#include "document.h"

#include <algorithm>
#include <cctype>
#include <set>

#include "firn/base/ascii.h"
#include "firn/base/try.h"

namespace firn::iceberg {
namespace {

Result<std::string_view> discriminator(const json::value& value, std::string_view what, std::string_view name) {
  if (!value.is_object()) return invalid("Invalid {}: expected an object", what);
  TRY(check_shape(value.get_object(), what, {{name, Shape::string}}));
  return text(value.get_object(), name);
}

}  // namespace

TreeSize measure_tree(const json::value& tree) {
  TreeSize size{1, tree.is_structured() ? 1U : 0U};
  if (const json::array* list = tree.if_array()) {
    for (const json::value& item : *list) size.add_child(measure_tree(item));
  } else if (const json::object* members = tree.if_object()) {
    for (const auto& member : *members) size.add_child(measure_tree(member.value()));
  }
  return size;
}

void drop_nulls(json::object& object) {
  for (auto member = object.begin(); member != object.end();) {
    member = member->value().is_null() ? object.erase(member) : member + 1;
  }
}

json::array& list_in(json::object& object, std::string_view name) {
  json::value& member = object[name];
  return member.is_null() ? member.emplace_array() : member.as_array();
}

json::object& map_in(json::object& object, std::string_view name) {
  json::value& member = object[name];
  return member.is_null() ? member.emplace_object() : member.as_object();
}

const json::object* find_by_id(const json::array& list, std::string_view id_name, std::int64_t id) {
  for (const json::value& item : list) {
    if (number(item.as_object(), id_name) == id) return &item.as_object();
  }
  return nullptr;
}

Result<std::int64_t> next_id(const json::array& list, std::string_view id_name, std::int64_t first) {
  std::int64_t next = first;
  for (const json::value& item : list) next = std::max(next, number(item.as_object(), id_name) + 1);
  if (!std::in_range<std::int32_t>(next)) return invalid("No {} is left to assign", id_name);
  return next;
}

Result<> check_unique_ids(const json::array& list, std::string_view id_name) {
  std::set<std::int64_t> seen;
  for (const json::value& item : list) {
    const std::int64_t id = number(item.as_object(), id_name);
    if (!seen.insert(id).second) return invalid("Duplicate {}: {}", id_name, id);
  }
  return {};
}

Result<std::int64_t> resolve_id(const json::array& list, std::string_view id_name, std::int64_t id,
                                std::optional<std::int64_t> last_added) {
  if (id == kLastAdded && !last_added) return invalid("Cannot use {} -1: this commit added none", id_name);
  const std::int64_t resolved = id == kLastAdded ? *last_added : id;
  if (!find_by_id(list, id_name, resolved)) return invalid("Unknown {}: {}", id_name, resolved);
  return resolved;
}

Result<> check_uuid(std::string_view uuid) {
  constexpr std::string_view kPattern = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  const auto matches = [](char given, char wanted) {
    return wanted == '-' ? given == '-' : std::isxdigit(static_cast<unsigned char>(given)) != 0;
  };
  if (!std::ranges::equal(uuid, kPattern, matches)) return invalid("Invalid UUID: {}", uuid);
  return {};
}

Result<> require_uuid(const json::object& requirement, std::string_view uuid, std::string_view label) {
  TRY(check_shape(requirement, "requirement", {{"uuid", Shape::string}}));
  const std::string_view expected = text(requirement, "uuid");
  if (lower_case(expected) == lower_case(uuid)) return {};
  return conflict("Requirement failed: {} does not match: expected {}, found {}", label, expected, uuid);
}

std::string_view without_trailing_slashes(std::string_view location) {
  while (location.ends_with('/')) location.remove_suffix(1);
  return location;
}

Result<> assign_uuid(json::object& document, std::string_view member, const json::object& update) {
  TRY(check_shape(update, "assign-uuid", {{"uuid", Shape::string}}));
  const std::string_view uuid = text(update, "uuid");
  TRY(check_uuid(uuid));
  if (const auto assigned = optional_text(document, member)) {
    if (lower_case(*assigned) != lower_case(uuid)) return invalid("Cannot reassign the UUID {}", *assigned);
  } else {
    document[member] = uuid;
  }
  return {};
}

Result<> set_location(json::object& document, const json::object& update) {
  TRY(check_shape(update, "set-location", {{"location", Shape::string}}));
  const std::string_view location = without_trailing_slashes(text(update, "location"));
  if (location.empty()) return invalid("Invalid location: it is empty");
  document["location"] = location;
  return {};
}

Result<> set_properties(json::object& document, const json::object& update) {
  TRY(check_shape(update, "set-properties", {{"updates", Shape::string_map}}));
  json::object& properties = map_in(document, "properties");
  for (const auto& entry : child(update, "updates")) properties[entry.key()] = entry.value();
  return {};
}

Result<> remove_properties(json::object& document, const json::object& update) {
  TRY(check_shape(update, "remove-properties", {{"removals", Shape::string_list}}));
  json::object& properties = map_in(document, "properties");
  for (const json::value& name : items(update, "removals")) properties.erase(name.as_string());
  return {};
}

Result<std::string_view> action_of(const json::value& update) { return discriminator(update, "update", "action"); }

Result<std::string_view> type_of(const json::value& requirement) {
  return discriminator(requirement, "requirement", "type");
}

}  // namespace firn::iceberg
