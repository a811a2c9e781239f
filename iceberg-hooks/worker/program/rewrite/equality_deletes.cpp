#include "equality_deletes.h"

#include <algorithm>
#include <limits>
#include <set>

#include "scan.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

constexpr std::size_t kKeyMemoryBytesMax = 64 << 20;

arrow::Result<std::vector<std::size_t>> key_leaves(const Table& table, const DataFile& file) {
  std::set<std::size_t> leaves;
  for (const std::int32_t id : file.equality_ids.value_or(std::vector<std::int32_t>())) {
    const auto leaf = table.find_flat_leaf(id);
    if (!leaf) return Status::Invalid(file.path, " deletes by field ", id, ", which is not a primitive column");
    leaves.insert(*leaf);
  }
  if (leaves.empty()) return Status::Invalid(file.path, " is an equality delete file without key columns");
  return std::vector<std::size_t>(leaves.begin(), leaves.end());
}

}  // namespace

bool EqualityDeletes::KeySet::deletes(std::string_view key, std::int64_t sequence_number) const {
  const auto match = highest.find(key);
  return match != highest.end() && match->second > sequence_number;
}

Status EqualityDeletes::read(std::span<const TaskInput> deletes) {
  std::int64_t oldest = std::numeric_limits<std::int64_t>::max();
  for (const TaskInput& input : inputs_) oldest = std::min(oldest, input.sequence_number);
  for (const TaskInput& file : deletes) {
    if (file.file.content != FileContent::equality_deletes || file.sequence_number <= oldest) continue;
    ARROW_RETURN_NOT_OK(add(file));
  }
  return overflowed_ ? resolve() : Status::OK();  // One more pass leaves all memory to the rewrite.
}

Status EqualityDeletes::add(const TaskInput& file) {
  ARROW_ASSIGN_OR_RAISE(const auto leaves, key_leaves(table_, file.file));
  KeySet& set = sets_[leaves];
  for (std::size_t i = set.in_keys.size(); i < leaves.size(); ++i) {
    set.in_rows.push_back({leaves[i], table_.leaves[leaves[i]].type});
    set.in_keys.push_back({i, table_.leaves[leaves[i]].type});
  }
  return scan_leaves(host_, table_, file.file, leaves, [&](const Batch& batch) {
    insert(set, encode_keys(batch, set.in_keys), file.sequence_number);
    return key_memory_bytes() > kKeyMemoryBytesMax ? resolve() : Status::OK();
  });
}

void EqualityDeletes::insert(KeySet& set, const Column& keys, std::int64_t sequence_number) {
  set.newest = std::max(set.newest, sequence_number);
  for (std::size_t i = 0; i < keys.values(); ++i) {
    const std::string_view key = keys.value(i);
    if (const auto known = set.highest.find(key); known != set.highest.end()) {
      known->second = std::max(known->second, sequence_number);
      continue;
    }
    auto* copy = static_cast<char*>(keys_.allocate(key.size(), 1));
    key_bytes_ += key.copy(copy, key.size());
    set.highest.emplace(std::string_view(copy, key.size()), sequence_number);
  }
}

Status EqualityDeletes::resolve() {
  overflowed_ = true;
  for (auto& [leaves, set] : sets_) {
    for (std::size_t input = 0; input < inputs_.size(); ++input) {
      if (set.newest > inputs_[input].sequence_number) ARROW_RETURN_NOT_OK(resolve_input(input, leaves, set));
    }
    set.highest = SequenceNumbers();
    set.newest = 0;
  }
  keys_.release();
  key_bytes_ = 0;
  return Status::OK();
}

Status EqualityDeletes::resolve_input(std::size_t input, std::span<const std::size_t> leaves, const KeySet& set) {
  const TaskInput& data = inputs_[input];
  return scan_leaves(host_, table_, data.file, leaves, [&](const Batch& batch) {
    const Column keys = encode_keys(batch, set.in_keys);
    for (std::size_t row = 0; row < batch.rows(); ++row) {
      if (!set.deletes(keys.value(row), data.sequence_number)) continue;
      resolved_[input].resize(data.file.record_count);
      resolved_[input][batch.origins[row]] = true;
    }
    return Status::OK();
  });
}

void EqualityDeletes::mark(std::size_t input, const Batch& batch, std::vector<bool>& deleted) const {
  for (std::size_t row = 0; !resolved_[input].empty() && row < batch.rows(); ++row) {
    if (resolved_[input][batch.origins[row]]) deleted[row] = true;
  }
  const std::int64_t sequence_number = inputs_[input].sequence_number;
  for (const auto& [leaves, set] : sets_) {
    if (set.newest <= sequence_number) continue;
    const Column keys = encode_keys(batch, set.in_rows);
    for (std::size_t row = 0; row < batch.rows(); ++row) {
      if (set.deletes(keys.value(row), sequence_number)) deleted[row] = true;
    }
  }
}

std::size_t EqualityDeletes::key_memory_bytes() const {
  constexpr std::size_t kSlotBytes = sizeof(SequenceNumbers::value_type) + 1;
  std::size_t total = key_bytes_ * 3 / 2;  // The arena grows by half at a time.
  for (const auto& [leaves, set] : sets_) total += set.highest.bucket_count() * kSlotBytes;
  return total;
}

std::size_t EqualityDeletes::memory_bytes() const {
  std::size_t total = key_memory_bytes();
  for (const std::vector<bool>& rows : resolved_) total += rows.size() / 8;
  return total;
}

}  // namespace firn::iceberg::worker::rewriting
