#include "file_schema.h"

#include <strings.h>

#include <algorithm>
#include <string>
#include <utility>

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;
using parquet::schema::GroupNode;
using parquet::schema::Node;
using Shape = FileField::Shape;

/// Deeper fields count as malformed.
constexpr int kDepthMax = 100;

const GroupNode& as_group(const Node& node) { return static_cast<const GroupNode&>(node); }

FileField read_field(const Node& node, int depth);
FileField read_value(const Node& node, int depth);

/// Parquet's backward-compatibility rules: whether the repeated child of a list is itself the element.
bool is_two_level(const Node& list, const Node& repeated) {
  return repeated.is_primitive() || as_group(repeated).field_count() != 1 ||
         as_group(repeated).field(0)->is_repeated() || repeated.name() == "array" ||
         repeated.name() == list.name() + "_tuple";
}

void read_children(const GroupNode& group, int depth, FileField& field) {
  for (int i = 0; i < group.field_count(); ++i) field.children.push_back(read_field(*group.field(i), depth + 1));
}

/// Ignores whether the node is repeated.
FileField read_value(const Node& node, int depth) {
  FileField field{&node, Shape::malformed, node.is_optional(), std::max(node.field_id(), kNoId)};
  if (node.is_primitive()) field.shape = Shape::primitive;
  if (node.is_primitive() || depth > kDepthMax) return field;
  const GroupNode& group = as_group(node);
  const bool list = node.logical_type()->is_list();
  const bool map = node.logical_type()->is_map() || node.converted_type() == parquet::ConvertedType::MAP_KEY_VALUE;
  if (!list && !map) {
    field.shape = Shape::group;
    read_children(group, depth, field);
    return field;
  }
  if (group.field_count() != 1 || !group.field(0)->is_repeated()) return field;
  const Node& repeated = *group.field(0);
  if (list && is_two_level(node, repeated)) {
    field.children.push_back(read_value(repeated, depth + 1));
  } else if (repeated.is_group()) {
    read_children(as_group(repeated), depth, field);
  }
  if (field.children.size() == (list ? 1U : 2U)) field.shape = list ? Shape::list : Shape::map;
  return field;
}

FileField read_field(const Node& node, int depth) {
  FileField value = read_value(node, depth);
  if (!node.is_repeated()) return value;
  // A repeated field without annotation is a required list of required elements.
  FileField list{&node, Shape::list, false, std::exchange(value.id, kNoId)};
  list.children.push_back(std::move(value));
  return list;
}

bool has_ids(const FileField& field) {
  return std::ranges::any_of(field.children,
                             [](const FileField& child) { return child.id != kNoId || has_ids(child); });
}

std::string mapped_name(const FileField& parent, std::size_t child) {
  if (parent.shape == Shape::list) return "element";
  if (parent.shape == Shape::map) return child == 0 ? "key" : "value";
  return parent.children[child].node->name();
}

Status apply_mapping(const MappedField& mapping, FileField& field) {
  for (std::size_t i = 0; i < field.children.size(); ++i) {
    const std::string name = mapped_name(field, i);
    const MappedField* match = nullptr;
    bool similar = false;
    for (const MappedField& candidate : mapping.children) {
      for (const std::string& alias : candidate.names) {
        if (alias == name && match && match != &candidate) {
          return Status::Invalid("the name mapping has several entries for column '", name, "'");
        }
        if (alias == name) match = &candidate;
        similar = similar || ::strcasecmp(alias.c_str(), name.c_str()) == 0;
      }
    }
    // Some engines read such a column and others do not.
    if (!match && similar) return Status::Invalid("column '", name, "' differs from the name mapping in letter case");
    if (!match) continue;
    field.children[i].id = match->id;
    ARROW_RETURN_NOT_OK(apply_mapping(*match, field.children[i]));
  }
  return Status::OK();
}

}  // namespace

arrow::Result<FileSchema> FileSchema::read(const parquet::SchemaDescriptor& schema,
                                           const std::optional<MappedField>& mapping) {
  FileSchema result{{schema.group_node(), Shape::group}};
  read_children(*schema.group_node(), 0, result.root);
  if (has_ids(result.root)) return result;
  if (!mapping) return Status::Invalid("the file has no field ids, and the table has no valid name mapping");
  result.mapped = true;
  ARROW_RETURN_NOT_OK(apply_mapping(*mapping, result.root));
  return result;
}

}  // namespace firn::iceberg::worker::rewriting
