#include "projection.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "file_schema.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;
using Shape = FileField::Shape;

/// The way from the root to a field. Each definition level that the file has on it adds an entry to
/// `source.definitions`.
struct Path {
  LeafSource source;
  std::int16_t definition = 0;  ///< The output's level at which the field exists.

  std::int16_t null_level(const Field& field) const { return field.required ? LeafSource::kNotAllowed : definition; }
};

bool is_null_type(const FileField& field) {
  return field.shape == Shape::primitive && field.node->logical_type()->is_null();
}

class Projector {
 public:
  Projector(const parquet::SchemaDescriptor& file, const PartitionConstants& partition, bool mapped)
      : file_(file), partition_(partition), mapped_(mapped) {}

  Status add_struct(const Field& field, const FileField& stored, const Path& path) {
    std::unordered_map<std::int32_t, const FileField*> by_id;
    for (const FileField& child : stored.children) {
      if (child.id == kNoId && !mapped_) return Status::Invalid("column '", child.node->name(), "' has no field id");
      if (child.id != kNoId && !by_id.emplace(child.id, &child).second) {
        return Status::Invalid("two columns have the field id ", child.id);
      }
    }
    for (const Field& child : field.children) {
      const auto found = by_id.find(child.id);
      // A partition value takes precedence over the name mapping.
      if (found != by_id.end() && !(mapped_ && partition_.contains(child.id))) {
        ARROW_RETURN_NOT_OK(add_stored(child, *found->second, path));
      } else {
        ARROW_ASSIGN_OR_RAISE(const Path beside, follow_any_column(stored, path));
        ARROW_RETURN_NOT_OK(add_missing(child, beside));
      }
    }
    return Status::OK();
  }

  std::vector<LeafSource> finish() { return std::move(sources_); }

 private:
  Status add_stored(const Field& field, const FileField& stored, Path path) {
    if (is_null_type(stored)) {  // Some writers store a column of type unknown, which was promoted since.
      path.source.column = file_.ColumnIndex(*stored.node);
      return add_null(field, path, path.null_level(field));
    }
    if (stored.optional) path.source.definitions.push_back(path.null_level(field));
    path.definition += !field.required;
    const Kind kind = field.type.kind;
    if (kind == Kind::structure && stored.shape == Shape::group) return add_struct(field, stored, path);
    if (kind == Kind::variant && stored.shape == Shape::group) return add_variant(field, stored, path);
    if ((kind == Kind::list && stored.shape == Shape::list) || (kind == Kind::map && stored.shape == Shape::map)) {
      return add_repeated(field, stored, std::move(path));
    }
    if (stored.shape == Shape::primitive) {
      const auto& column = static_cast<const parquet::schema::PrimitiveNode&>(*stored.node);
      path.source.conversion = Conversion::find(column, field.type);
    }
    if (!path.source.conversion) {
      return Status::Invalid("column '", stored.node->path()->ToDotString(), "' cannot be read as ", field.type.name);
    }
    path.source.column = file_.ColumnIndex(*stored.node);
    return add_leaf(std::move(path.source), path.definition);
  }

  Status add_repeated(const Field& field, const FileField& stored, Path path) {
    path.source.definitions.push_back(path.definition++);  // An empty list or map.
    path.source.repeats_from.push_back(static_cast<std::int16_t>(path.source.definitions.size()));
    for (std::size_t i = 0; i < field.children.size(); ++i) {
      if (stored.children[i].id != kNoId && stored.children[i].id != field.children[i].id) {
        return Status::Invalid("the ", field.children[i].name, " of column '", field.name, "' has the wrong field id");
      }
      ARROW_RETURN_NOT_OK(add_stored(field.children[i], stored.children[i], path));
    }
    return Status::OK();
  }

  Status add_variant(const Field& field, const FileField& stored, const Path& path) {
    for (const Field& part : field.children) {
      const auto found = std::ranges::find_if(stored.children,
                                              [&](const FileField& child) { return child.node->name() == part.name; });
      if (found == stored.children.end() || stored.children.size() != field.children.size()) {
        return Status::Invalid("column '", field.name, "' is a shredded variant, which is not supported");
      }
      ARROW_RETURN_NOT_OK(add_stored(part, *found, path));
    }
    return Status::OK();
  }

  /// Selects a column whose levels tell where the struct `stored` exists.
  arrow::Result<Path> follow_any_column(const FileField& stored, Path path) const {
    if (path.source.definitions.empty()) return path;
    const FileField* first = &stored;
    while (!first->children.empty()) first = &first->children.front();
    if (first->shape != Shape::primitive) return Status::Invalid("column '", first->node->name(), "' is malformed");
    path.source.column = file_.ColumnIndex(*first->node);
    return path;
  }

  Status add_missing(const Field& field, Path path) {
    std::optional<std::string> value;
    if (const auto constant = partition_.find(field.id); constant != partition_.end()) {
      value = constant->second;
    } else if (field.initial_default && field.type.kind == Kind::structure && *field.initial_default == "{}") {
      path.definition += !field.required;
      for (const Field& child : field.children) ARROW_RETURN_NOT_OK(add_missing(child, path));
      return Status::OK();
    } else if (field.initial_default) {
      if (field.children.empty()) value = parse_value(field.type, *field.initial_default);
      if (!value) return Status::Invalid("column '", field.name, "' has an unsupported initial default");
    }
    if (!value) return add_null(field, path, path.null_level(field));
    path.source.constant = std::move(*value);
    return add_leaf(std::move(path.source), static_cast<std::int16_t>(path.definition + !field.required));
  }

  /// Makes all leaves of the field null at `level`.
  Status add_null(const Field& field, const Path& path, std::int16_t level) {
    if (const auto constant = partition_.find(field.id); constant != partition_.end() && constant->second) {
      return Status::Invalid("partition column '", field.name, "' is null in the file but not in the manifest");
    }
    for (const Field& child : field.children) ARROW_RETURN_NOT_OK(add_null(child, path, level));
    return field.children.empty() ? add_leaf(path.source, level) : Status::OK();
  }

  /// All remaining definition levels of the file's column become `level`.
  Status add_leaf(LeafSource source, std::int16_t level) {
    const int highest = source.column < 0 ? 0 : file_.Column(source.column)->max_definition_level();
    source.definitions.resize(highest + 1, level);
    sources_.push_back(std::move(source));
    return Status::OK();
  }

  const parquet::SchemaDescriptor& file_;
  const PartitionConstants& partition_;
  bool mapped_;
  std::vector<LeafSource> sources_;
};

}  // namespace

arrow::Result<std::vector<LeafSource>> project(const Table& table, const parquet::SchemaDescriptor& file,
                                               const PartitionConstants& partition) {
  ARROW_ASSIGN_OR_RAISE(const FileSchema schema, FileSchema::read(file, table.name_mapping));
  Projector projector(file, partition, schema.mapped);
  ARROW_RETURN_NOT_OK(projector.add_struct(table.root, schema.root, {}));
  return projector.finish();
}

}  // namespace firn::iceberg::worker::rewriting
