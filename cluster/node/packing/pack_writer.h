#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/packs.h"
#include "firn/objects/store.h"

/// The bytes of a pack: docs/internals/formats/packs.md.
namespace firn::server {

/// An entry of a pack's contents list.
struct PackItem {
  Uuid content;
  std::uint32_t offset = 0;  ///< In the pack.
  std::uint32_t length = 0;
};

/// Errc::corrupt, unsupported_version.
Result<std::vector<PackItem>> read_pack_contents(std::string_view pack);

/// The owner in a pack's shard records. No bucket has this id, so an object cannot pose as a pack.
constexpr BucketId pack_owner(metadata::GroupId group) {
  return {metadata::group_mark(group) | (metadata::kGroupNumbers - 1)};
}

/// `next_freed` is that of the slice's page.
Task<std::string> read_slice(objects::Store& store, const metadata::PackSlice& slice, std::uint64_t next_freed);

/// Collects slices of one metadata group in memory, and commits them as packs.
class PackWriter {
 public:
  /// With `sources_lost` it also commits a pack that is missing shards.
  PackWriter(objects::Store& store, metadata::GroupId group, bool sources_lost)
      : store_(store), group_(group), sources_lost_(sources_lost) {}

  /// First commits the pack if it is full.
  Task<> add(const metadata::PackSlice& slice, std::string_view bytes);
  /// The writer is empty afterwards, also after a failure.
  Task<> commit();

  std::uint64_t pending_bytes() const { return pending_.payload.size(); }
  std::uint64_t committed_versions() const { return committed_versions_; }

 private:
  /// Offsets count from the start of the payload.
  struct Pending {
    std::string payload;
    std::vector<PackItem> items;
    std::vector<metadata::PackMove> moves;
    std::map<Uuid, std::pair<metadata::Slice, std::uint32_t>> sources;  ///< By content, so that copies share bytes.
  };

  objects::Store& store_;
  const metadata::GroupId group_;
  const bool sources_lost_;
  Pending pending_;
  std::uint64_t committed_versions_ = 0;
};

}  // namespace firn::server
