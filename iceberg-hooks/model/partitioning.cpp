#include "partitioning.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "document.h"
#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"

namespace firn::iceberg {
namespace {

/// Far above any real spec or order. Fields are compared pairwise.
constexpr std::size_t kFieldsMax = 256;

struct Transform {
  std::string_view name;
  bool has_width;
  std::string_view source_types;  ///< Each between spaces.
};
constexpr std::string_view kDateTypes = " date timestamp timestamptz timestamp_ns timestamptz_ns ";
constexpr auto kTransforms = std::to_array<Transform>({
    {"identity", false,
     " boolean int long float double decimal date time timestamp timestamptz timestamp_ns timestamptz_ns string uuid"
     " fixed binary unknown "},
    {"bucket", true,
     " int long decimal date time timestamp timestamptz timestamp_ns timestamptz_ns string uuid fixed binary "},
    {"truncate", true, " int long decimal string binary "},
    {"year", false, kDateTypes},
    {"month", false, kDateTypes},
    {"day", false, kDateTypes},
    {"hour", false, " timestamp timestamptz timestamp_ns timestamptz_ns "},
    {"void", false, ""},
});

const Transform* find_transform(const json::object& field) {
  const std::string given = lower_case(text(field, "transform"));
  const std::size_t open = given.find('[');
  const auto* found = std::ranges::find(kTransforms, std::string_view(given).substr(0, open), &Transform::name);
  if (found == kTransforms.end() || found->has_width != (open != std::string::npos)) return nullptr;
  if (!found->has_width) return found;
  if (!given.ends_with(']')) return nullptr;
  const auto width = parse_number<std::int64_t>(std::string_view(given).substr(open + 1, given.size() - open - 2));
  return width && *width > 0 && std::in_range<std::int32_t>(*width) ? found : nullptr;
}

Result<> normalize_fields(json::object& owner, std::string_view what, std::string_view id_name) {
  drop_nulls(owner);
  TRY(check_shape(owner, what, {{id_name, Shape::int32, kOptional}, {"fields", Shape::object_list}}));
  owner.emplace(id_name, 0);
  if (items(owner, "fields").size() > kFieldsMax) return invalid("Invalid {}: more than {} fields", what, kFieldsMax);
  for (json::value& item : list_in(owner, "fields")) {
    json::object& field = item.as_object();
    drop_nulls(field);
    TRY(check_shape(field, what,
                    {{"transform", Shape::string},
                     {"source-ids", Shape::int32_list, kOptional},
                     {"source-id", Shape::int32, !field.contains("source-ids")}}));
    if (items(field, "source-ids").size() == 1) {
      const std::int64_t source = items(field, "source-ids")[0].as_int64();
      field.emplace("source-id", source);
      field.erase("source-ids");
    }
    if (find_transform(field) && !field.contains("source-id")) return invalid("Invalid {}: source-id is missing", what);
  }
  return {};
}

Result<> check_source(const json::object& field, const Schema& schema, std::string_view what) {
  const Transform* transform = find_transform(field);
  if (!transform || transform->name == "void") return {};
  const Column* source = schema.find(number(field, "source-id"));
  if (!source) return invalid("Cannot find source column {} for a {} field", number(field, "source-id"), what);
  if (source->in_collection) return invalid("Cannot {} by {}: it is in a list or map", what, source->name);
  if (transform->source_types.find(fmt::format(" {} ", source->type)) == std::string_view::npos) {
    return invalid("Invalid source type {} for transform: {}", source->type, text(field, "transform"));
  }
  return {};
}

bool same_transform(const json::object& one, const json::object& other) {
  return optional_number(one, "source-id") == optional_number(other, "source-id") &&
         text(one, "transform") == text(other, "transform");
}

bool same_partition_field(const json::value& one, const json::value& other) {
  return same_transform(one.as_object(), other.as_object()) && one.at("name") == other.at("name");
}

using TransformKey = std::pair<std::optional<std::int64_t>, std::string_view>;

TransformKey transform_key(const json::object& field) {
  return {optional_number(field, "source-id"), text(field, "transform")};
}

/// The id that the earliest spec gave to each transform of a column. The keys point into `specs`.
std::map<TransformKey, std::int64_t> earlier_field_ids(const json::array& specs) {
  std::map<TransformKey, std::int64_t> ids;
  for (const json::value& spec : specs) {
    for (const json::value& field : items(spec.as_object(), "fields")) {
      ids.try_emplace(transform_key(field.as_object()), number(field.as_object(), "field-id"));
    }
  }
  return ids;
}

}  // namespace

Result<> normalize_spec(json::object& spec) {
  TRY(normalize_fields(spec, "partition spec", "spec-id"));
  for (const json::value& field : items(spec, "fields")) {
    TRY(check_shape(field.as_object(), "partition field",
                    {{"name", Shape::string}, {"field-id", Shape::int32, kOptional}}));
  }
  return {};
}

Result<> normalize_sort_order(json::object& order) {
  TRY(normalize_fields(order, "sort order", "order-id"));
  for (json::value& item : list_in(order, "fields")) {
    json::object& field = item.as_object();
    TRY(check_shape(field, "sort field", {{"direction", Shape::string}, {"null-order", Shape::string}}));
    const std::string direction = lower_case(text(field, "direction"));
    const std::string nulls = lower_case(text(field, "null-order"));
    if (direction != "asc" && direction != "desc") return invalid("Invalid sort direction: {}", direction);
    if (nulls != "nulls-first" && nulls != "nulls-last") return invalid("Invalid null order: {}", nulls);
    field["direction"] = direction;
    field["null-order"] = nulls;
  }
  return {};
}

Result<> check_spec(const json::object& spec, const Schema& schema) {
  std::set<std::string_view> names;
  for (const json::value& item : items(spec, "fields")) {
    const json::object& field = item.as_object();
    TRY(check_source(field, schema, "partition"));
    const std::string_view name = text(field, "name");
    if (name.empty()) return invalid("A partition field has an empty name");
    if (!names.insert(name).second) return invalid("Duplicate partition field name: {}", name);
    const auto namesake = schema.id_of(name);
    const auto source = optional_number(field, "source-id");
    if (namesake && source && schema.find(*source) && namesake != source) {
      return invalid("Partition field {} has the name of a column that is not its source", name);
    }
  }
  return {};
}

Result<> check_sort_order(const json::object& order, const Schema& schema) {
  for (const json::value& field : items(order, "fields")) TRY(check_source(field.as_object(), schema, "sort"));
  return {};
}

Result<> check_transforms_known(const json::object& spec_or_order) {
  for (const json::value& item : items(spec_or_order, "fields")) {
    if (!find_transform(item.as_object())) return invalid("Unknown transform: {}", text(item.as_object(), "transform"));
  }
  return {};
}

Result<std::int64_t> add_spec_to(json::object& table, json::object spec) {
  const json::array& specs = items(table, "partition-specs");
  json::array& fields = list_in(spec, "fields");
  for (const json::value& other : specs) {
    if (std::ranges::equal(fields, items(other.as_object(), "fields"), same_partition_field)) {
      return number(other.as_object(), "spec-id");
    }
  }
  const bool sequential = number(table, "format-version") == 1;
  std::int64_t last_id = number(table, "last-partition-id");
  std::int64_t position_id = kFirstPartitionFieldId;
  const auto earlier = earlier_field_ids(specs);
  for (json::value& item : fields) {
    json::object& field = item.as_object();
    if (!field.contains("field-id")) {
      const auto same = earlier.find(transform_key(field));
      const std::int64_t reused_or_new = same != earlier.end() ? same->second : last_id + 1;
      field["field-id"] = sequential ? position_id : reused_or_new;
    }
    const std::int64_t id = number(field, "field-id");
    if (sequential && id != position_id) return invalid("Format 1 needs sequential partition field ids");
    if (!std::in_range<std::int32_t>(id)) return invalid("No partition field id is left to assign");
    last_id = std::max(last_id, id);
    ++position_id;
  }
  TRY(check_unique_ids(fields, "field-id"));
  TRY_LET(const std::int64_t spec_id, next_id(specs, "spec-id", 0));
  spec["spec-id"] = spec_id;
  list_in(table, "partition-specs").push_back(std::move(spec));
  table["last-partition-id"] = last_id;
  return spec_id;
}

Result<std::int64_t> add_sort_order_to(json::object& table, json::object order) {
  json::array& orders = list_in(table, "sort-orders");
  for (const json::value& other : orders) {
    if (items(other.as_object(), "fields") == items(order, "fields")) return number(other.as_object(), "order-id");
  }
  TRY_LET(std::int64_t id, next_id(orders, "order-id", 1));
  if (items(order, "fields").empty() && !find_by_id(orders, "order-id", 0)) id = 0;  // Reserved for "unsorted".
  order["order-id"] = id;
  orders.push_back(std::move(order));
  return id;
}

Result<> map_source_ids(json::object& spec_or_order, const FieldIds& ids) {
  TRY(check_transforms_known(spec_or_order));
  for (json::value& item : list_in(spec_or_order, "fields")) {
    json::object& field = item.as_object();
    const auto fresh = ids.find(number(field, "source-id"));
    if (fresh == ids.end()) return invalid("Cannot find source column {}", number(field, "source-id"));
    field["source-id"] = fresh->second;
  }
  return {};
}

}  // namespace firn::iceberg
