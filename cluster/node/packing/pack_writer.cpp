#include "packing/pack_writer.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <type_traits>
#include <utility>

#include "firn/base/digest.h"
#include "firn/objects/uncached_read.h"

namespace firn::server {
namespace {

struct PackHeader {
  std::array<char, 8> magic;
  std::uint32_t version;
  std::uint32_t items;
  std::array<char, 32> items_sha256;
};
static_assert(std::endian::native == std::endian::little, "add byte swaps before porting");
static_assert(sizeof(PackHeader) == 48 && std::has_unique_object_representations_v<PackHeader>);
static_assert(sizeof(PackItem) == 24 && std::has_unique_object_representations_v<PackItem>);

constexpr std::array<char, 8> kMagic{'F', 'I', 'R', 'N', 'P', 'A', 'K', '\r'};
constexpr std::uint32_t kVersion = 1;
constexpr std::size_t kBlockBytes = 4096;
constexpr std::size_t kPayloadBytesMax = metadata::kPackBytesMax - metadata::kPackLengthGap - sizeof(PackHeader) -
                                         metadata::kPackSlicesMax * sizeof(PackItem);
/// All writes of the metadata group wait while one command moves them. 1,000 can take over 100 ms in a large bucket.
constexpr std::size_t kSlicesPerPack = 400;

std::uint32_t payload_offset(std::size_t items) {
  return static_cast<std::uint32_t>(sizeof(PackHeader) + items * sizeof(PackItem));
}

std::string encode_pack(std::vector<PackItem> items, std::string_view payload) {
  for (PackItem& item : items) item.offset += payload_offset(items.size());
  const std::string_view list(reinterpret_cast<const char*>(items.data()), items.size() * sizeof(PackItem));
  PackHeader header{kMagic, kVersion, static_cast<std::uint32_t>(items.size()), {}};
  std::ranges::copy(sha256(as_bytes(list)), header.items_sha256.begin());
  // A shorter body would be stored inline.
  const std::size_t least = std::max(payload_offset(items.size()) + payload.size(), metadata::kInlineBytesMax + 1);
  const std::size_t blocks = (least + metadata::kPackLengthGap + kBlockBytes - 1) / kBlockBytes;
  std::string pack;
  pack.reserve(blocks * kBlockBytes);
  pack.append(reinterpret_cast<const char*>(&header), sizeof header).append(list).append(payload);
  pack.resize(blocks * kBlockBytes - metadata::kPackLengthGap);
  return pack;
}

class MemorySource final : public objects::BodySource {
 public:
  explicit MemorySource(std::string bytes) : bytes_(std::move(bytes)) {}
  std::uint64_t length_bytes() const override { return bytes_.size(); }
  Task<std::size_t> read(MutableBytes into) override {
    const std::size_t count = bytes_.copy(reinterpret_cast<char*>(into.data()), into.size(), offset_);
    offset_ += count;
    co_return count;
  }

 private:
  const std::string bytes_;
  std::size_t offset_ = 0;
};

}  // namespace

Result<std::vector<PackItem>> read_pack_contents(std::string_view pack) {
  const Error invalid = error(Errc::corrupt, "a pack has an invalid contents list");
  PackHeader header{};
  if (pack.size() < sizeof header) return invalid;
  std::memcpy(&header, pack.data(), sizeof header);
  if (header.magic != kMagic) return invalid;
  if (header.version != kVersion) {
    return error(Errc::unsupported_version, "a pack has version " + std::to_string(header.version));
  }
  if (header.items == 0 || header.items > metadata::kPackSlicesMax || payload_offset(header.items) > pack.size()) {
    return invalid;
  }
  const std::string_view list = pack.substr(sizeof header, header.items * sizeof(PackItem));
  if (!std::ranges::equal(sha256(as_bytes(list)), header.items_sha256)) return invalid;
  std::vector<PackItem> items(header.items);
  list.copy(reinterpret_cast<char*>(items.data()), list.size());
  const auto fits = [&](const PackItem& item) { return std::uint64_t{item.offset} + item.length <= pack.size(); };
  if (!std::ranges::all_of(items, fits)) return invalid;
  return items;
}

Task<std::string> read_slice(objects::Store& store, const metadata::PackSlice& slice, std::uint64_t next_freed) {
  if (slice.slice.is_inline()) co_return std::string(as_text(slice.inline_bytes.bytes));
  metadata::FoundObject found;
  found.object.size_bytes = slice.slice.length;
  found.object.slices.push_back(slice.slice);
  found.next_freed = next_freed;
  const ByteRange whole{0, slice.slice.length};
  CO_TRY_LET(const auto reader, objects::read_uncached(store, found, whole));
  CO_TRY(co_await reader->prepare());
  std::string bytes;
  bytes.reserve(whole.length);
  for (bool more = true; more;) {
    CO_TRY_LET(const ByteView run, co_await reader->next());
    bytes.append(as_text(run));
    more = !run.empty();
  }
  co_return bytes;
}

Task<> PackWriter::add(const metadata::PackSlice& slice, std::string_view bytes) {
  if (bytes.size() != slice.slice.length) co_return error(Errc::corrupt, "a slice to pack has the wrong length");
  const bool has_enough =
      pending_.items.size() >= kSlicesPerPack && pending_.payload.size() >= metadata::kPackPayloadBytesMin;
  if (has_enough || pending_.items.size() == metadata::kPackSlicesMax ||
      pending_.payload.size() + bytes.size() > kPayloadBytesMax) {
    CO_TRY(co_await commit());
  }
  auto offset = static_cast<std::uint32_t>(pending_.payload.size());
  const auto [source, is_first] = pending_.sources.try_emplace(slice.content, slice.slice, offset);
  if (!is_first && source->second.first == slice.slice) {
    offset = source->second.second;
  } else {
    pending_.payload.append(bytes);
  }
  pending_.items.push_back({slice.content, offset, static_cast<std::uint32_t>(bytes.size())});
  if (pending_.moves.empty() || pending_.moves.back().version != slice.version) {
    pending_.moves.push_back({slice.version, {}});
  }
  pending_.moves.back().slices.push_back({slice.index, slice.slice, offset});
  co_return Unit{};
}

Task<> PackWriter::commit() {
  Pending pack = std::exchange(pending_, Pending());
  if (pack.items.empty()) co_return Unit{};
  metadata::CommitPack command;
  command.scope = metadata::group_scope(group_);
  command.payload_bytes = pack.payload.size();
  command.moves = std::move(pack.moves);
  command.sources_lost = sources_lost_;
  for (metadata::PackMove& move : command.moves) {
    for (metadata::SliceMove& slice : move.slices) slice.offset += payload_offset(pack.items.size());
  }
  MemorySource source(encode_pack(std::move(pack.items), pack.payload));
  CO_TRY_LET(objects::StagedBody staged, co_await store_.stage(pack_owner(group_), source));
  const auto is_degraded = [](const metadata::NewExtent& extent) { return extent.missing != 0; };
  if (!sources_lost_ && std::ranges::any_of(staged.ref.extents, is_degraded)) {
    co_return error(Errc::durability_unavailable, "a drive went out while a pack was written");
  }
  command.pack = std::move(staged.ref);
  const auto moved = co_await store_.metadata().execute(std::move(command));
  if (moved.code() == Errc::precondition_failed) co_return Unit{};
  if (!moved) co_return moved.error();
  staged.committed();
  committed_versions_ += *moved;
  co_return Unit{};
}

}  // namespace firn::server
