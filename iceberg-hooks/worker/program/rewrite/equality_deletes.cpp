#include "equality_deletes.h"

#include <algorithm>
#include <set>

#include "scan.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

/// Enough for 3.4 million keys of one long.
constexpr std::size_t kMemoryBytesMax = 160 << 20;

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

Status EqualityDeletes::add(Host& host, const Table& table, const TaskInput& file) {
  ARROW_ASSIGN_OR_RAISE(const auto leaves, key_leaves(table, file.file));
  KeySet& set = sets_[leaves];
  set.newest = std::max(set.newest, file.sequence_number);
  set.fields.clear();
  std::vector<KeyField> own_fields;
  for (const std::size_t leaf : leaves) {
    set.fields.push_back({leaf, table.leaves[leaf].type});
    own_fields.push_back({own_fields.size(), table.leaves[leaf].type});
  }
  return scan_keys(host, table, file.file, leaves, [&](const Batch& batch) {
    return insert(set, encode_keys(batch, own_fields), file.sequence_number);
  });
}

Status EqualityDeletes::insert(KeySet& set, const Column& keys, std::int64_t sequence_number) {
  for (std::size_t i = 0; i < keys.values(); ++i) {
    const std::string_view key = keys.value(i);
    if (const auto known = set.sequence_numbers.find(key); known != set.sequence_numbers.end()) {
      known->second = std::max(known->second, sequence_number);
      continue;
    }
    auto* copy = static_cast<char*>(keys_.allocate(key.size(), 1));
    key_bytes_ += key.copy(copy, key.size());
    set.sequence_numbers.emplace(std::string_view(copy, key.size()), sequence_number);
  }
  if (memory_bytes() <= kMemoryBytesMax) return Status::OK();
  return Status::Invalid("the keys of the equality deletes need more than ", kMemoryBytesMax >> 20, " MiB of memory");
}

void EqualityDeletes::mark(const Batch& batch, std::int64_t sequence_number, std::vector<bool>& deleted) const {
  for (const auto& [leaves, set] : sets_) {
    if (set.newest <= sequence_number) continue;
    const Column keys = encode_keys(batch, set.fields);
    for (std::size_t row = 0; row < batch.rows(); ++row) {
      const auto match = set.sequence_numbers.find(keys.value(row));
      if (match != set.sequence_numbers.end() && match->second > sequence_number) deleted[row] = true;
    }
  }
}

std::size_t EqualityDeletes::memory_bytes() const {
  constexpr std::size_t kSlotBytes = sizeof(std::string_view) + sizeof(std::int64_t) + 1;
  std::size_t total = key_bytes_ * 3 / 2;  // The arena grows by half at a time.
  for (const auto& [leaves, set] : sets_) total += set.sequence_numbers.bucket_count() * kSlotBytes;
  return total;
}

}  // namespace firn::iceberg::worker::rewriting
