#include "position_deletes.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "deletes/delete_files.h"
#include "deletes/row_set.h"

namespace firn::iceberg::worker {
namespace {

struct Target {
  const TaskInput* input = nullptr;
  const DataFile* vector = nullptr;  ///< Supersedes all position delete files.
  RowSet* rows = nullptr;
};
using Targets = std::unordered_map<std::string_view, Target>;

/// The input at `path`, unless it is newer than `deletes`.
Target* find_target(Targets& targets, std::string_view path, const TaskInput& deletes) {
  const auto found = targets.find(path);
  if (found == targets.end() || found->second.input->sequence_number > deletes.sequence_number) return nullptr;
  return &found->second;
}

arrow::Status read_vector(Targets& targets, const TaskInput& vector, VectorReader& reader) {
  const DataFile& file = vector.file;
  if (!file.referenced_data_file) {
    return unreadable(file, arrow::Status::Invalid("the deletion vector names no data file"));
  }
  Target* target = find_target(targets, *file.referenced_data_file, vector);
  if (target == nullptr) return arrow::Status::OK();
  const DataFile* earlier = std::exchange(target->vector, &file);
  if (earlier != nullptr && (earlier->path != file.path || earlier->content_offset != file.content_offset)) {
    return arrow::Status::Invalid("The file ", *file.referenced_data_file, " has two deletion vectors.");
  }
  ARROW_ASSIGN_OR_RAISE(*target->rows, reader.read(file, target->input->file.record_count));
  return arrow::Status::OK();
}

arrow::Status read_file(Targets& targets, const TaskInput& deletes, Host& host) {
  const auto& only = deletes.file.referenced_data_file;
  const auto affected = [&](std::string_view path) -> Target* {
    Target* target = only && *only != path ? nullptr : find_target(targets, path, deletes);
    return target != nullptr && target->vector == nullptr ? target : nullptr;
  };
  const bool applies = only ? affected(*only) != nullptr
                            : std::ranges::any_of(targets, [&](const auto& each) { return affected(each.first); });
  if (!applies) return arrow::Status::OK();

  std::string current;
  Target* target = affected(current);
  return scan_position_deletes(deletes.file, host, [&](std::string_view path, std::int64_t position) {
    if (path != current) {
      current = path;
      target = affected(path);
    }
    // A position past the end deletes nothing.
    if (target != nullptr && position < target->input->file.record_count) target->rows->add(position);
    return true;
  });
}

}  // namespace

struct PositionDeletes::State {
  std::vector<RowSet> by_input;
};

PositionDeletes::PositionDeletes(std::unique_ptr<State> state) : state_(std::move(state)) {}
PositionDeletes::PositionDeletes(PositionDeletes&&) noexcept = default;
PositionDeletes::~PositionDeletes() = default;

arrow::Result<PositionDeletes> PositionDeletes::read(std::span<const TaskInput> inputs,
                                                     std::span<const TaskInput> deletes, Host& host) {
  auto state = std::make_unique<State>(State{std::vector<RowSet>(inputs.size())});
  Targets targets;
  for (std::size_t index = 0; index < inputs.size(); ++index) {
    const std::string& path = inputs[index].file.path;
    if (!targets.emplace(path, Target{&inputs[index], nullptr, &state->by_input[index]}).second) {
      return arrow::Status::Invalid("The file ", path, " is in the table twice.");
    }
  }
  VectorReader vectors(host);
  for (const TaskInput& each : deletes) {
    if (each.file.content == FileContent::position_deletes && is_deletion_vector(each.file)) {
      ARROW_RETURN_NOT_OK(read_vector(targets, each, vectors));
    }
  }
  for (const TaskInput& each : deletes) {
    if (each.file.content == FileContent::position_deletes && !is_deletion_vector(each.file)) {
      ARROW_RETURN_NOT_OK(read_file(targets, each, host));
    }
  }
  return PositionDeletes(std::move(state));
}

std::vector<std::int64_t> PositionDeletes::in_range(std::size_t input, std::int64_t first, std::int64_t count) const {
  return state_->by_input.at(input).in_range(first, count);
}

bool PositionDeletes::contains_all(const PositionDeletes& other) const {
  return std::ranges::equal(state_->by_input, other.state_->by_input, &RowSet::contains_all);
}

}  // namespace firn::iceberg::worker
