#include "live_file.h"

#include <cstring>

#include "firn/base/digest.h"

namespace firn::iceberg::compaction {

Id id_of(std::string_view text) {
  const std::string digest = sha256(as_bytes(text));
  Id id;
  std::memcpy(&id.high, digest.data(), sizeof id.high);
  std::memcpy(&id.low, digest.data() + sizeof id.high, sizeof id.low);
  return id;
}

Id id_of(const DataFile& file) {
  if (file.content == FileContent::data || !file.content_offset) return id_of(file.path);
  return id_of(file.path + '\0' + std::to_string(*file.content_offset));
}

bool same_rows(const LiveFile& a, const LiveFile& b) {
  return a.id == b.id && a.kind == b.kind && a.partition == b.partition && a.records == b.records &&
         a.sequence_number == b.sequence_number && a.first_row_id == b.first_row_id;
}

std::size_t ManifestIndex::memory_bytes() const {
  std::size_t bytes = sizeof(*this) + 3 * key.size() + layout.partition.size() + files.capacity() * sizeof(LiveFile);
  for (const LiveFile& live : files) {
    bytes += live.targets.capacity() * sizeof(Id) + live.equality_ids.capacity() * sizeof(std::int32_t);
    for (const KeyRange& range : live.ranges) bytes += sizeof range + range.lower.size() + range.upper.size();
  }
  return bytes;
}

}  // namespace firn::iceberg::compaction
