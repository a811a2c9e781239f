#include "run_blocks.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>

#include "bit_packing.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

using arrow::Status;

/// Precedes each array of a block.
struct ArrayHeader {
  static constexpr std::uint32_t kCompressed = 63;

  std::uint64_t base = 0;  ///< The lowest number, or the size of the compressed bytes.
  std::uint32_t size_bytes = 0;
  std::uint32_t bits = 0;  ///< The width of each number's offset from `base`, or kCompressed.
};

template <class T>
Status put_array(arrow::util::Codec& codec, std::span<const T> array, PaddedBytes& out) {
  ArrayHeader header{.size_bytes = static_cast<std::uint32_t>(array.size_bytes())};
  if (!array.empty()) {
    const auto [low, high] = extremes_of(array);
    header.base = static_cast<std::uint64_t>(low);
    header.bits = std::bit_width(static_cast<std::uint64_t>(high) - header.base);
  }
  // Wider bytes are probably text.
  if (header.bits <= (sizeof(T) == 1 ? 1 : 32)) {
    out.append(bytes_of(header));
    if (header.bits == 0) return Status::OK();
    PaddedArray<std::uint32_t> distances(array.size());
    const auto base = static_cast<std::uint32_t>(header.base);
    std::ranges::transform(array, distances.begin(),
                           [base](T each) { return static_cast<std::uint32_t>(each) - base; });
    pack_bits(distances, header.bits, out);
    return Status::OK();
  }
  const auto* const plain = reinterpret_cast<const std::uint8_t*>(array.data());
  PaddedBytes compressed(codec.MaxCompressedLen(header.size_bytes, plain));
  ARROW_ASSIGN_OR_RAISE(header.base, codec.Compress(header.size_bytes, plain, std::ssize(compressed),
                                                    reinterpret_cast<std::uint8_t*>(compressed.data())));
  header.bits = ArrayHeader::kCompressed;
  out.append(bytes_of(header));
  out.append(view_of(compressed).substr(0, header.base));
  return Status::OK();
}

/// Removes an array of T from the front of `rest`, and appends its bytes to `out`.
template <class T, class Element>
Status take_array(arrow::util::Codec& codec, std::string_view& rest, PaddedArray<Element>& out) {
  const auto malformed = [] { return Status::IOError("a block of a sorted run is malformed"); };
  if (rest.size() < sizeof(ArrayHeader)) return malformed();
  const auto header = load<ArrayHeader>(rest);
  rest.remove_prefix(sizeof header);
  const bool compressed = header.bits == ArrayHeader::kCompressed;
  const std::size_t count = header.size_bytes / sizeof(T);
  const std::size_t stored_bytes = compressed ? header.base : packed_bytes(count, header.bits);
  if (stored_bytes > rest.size()) return malformed();
  const char* const stored = std::exchange(rest, rest.substr(stored_bytes)).data();
  if (count == 0) return Status::OK();
  auto* const to = reinterpret_cast<T*>(out.extend(header.size_bytes / sizeof(Element)));
  if (compressed) {
    return codec
        .Decompress(static_cast<std::int64_t>(stored_bytes), reinterpret_cast<const std::uint8_t*>(stored),
                    header.size_bytes, reinterpret_cast<std::uint8_t*>(to))
        .status();
  }
  const auto restore = [base = header.base](std::uint32_t distance) { return static_cast<T>(base + distance); };
  std::ranges::transform(unpack_bits(stored, count, header.bits), to, restore);
  return Status::OK();
}

/// Calls `visit` with a number of the type in which the column's bytes are packed.
template <class Visit>
Status visit_word(const Column& column, const Visit& visit) {
  if (column.width == 8) return visit(std::int64_t{});
  return column.width == 4 ? visit(std::int32_t{}) : visit(std::uint8_t{});
}

}  // namespace

arrow::Result<BlockCodec> BlockCodec::create(const Table& table) {
  BlockCodec made;
  ARROW_ASSIGN_OR_RAISE(made.codec_, arrow::util::Codec::Create(arrow::Compression::LZ4));
  for (const Leaf& leaf : table.leaves) made.columns_.push_back(Column::of(leaf));
  made.columns_.emplace_back();
  return made;
}

arrow::Result<std::string> BlockCodec::encode(std::span<const std::int64_t> origins) const {
  PaddedBytes out;
  ARROW_RETURN_NOT_OK(put_array(*codec_, origins, out));
  return std::string(view_of(out));
}

arrow::Result<std::string> BlockCodec::encode(const Column& column) const {
  PaddedBytes out;
  const std::size_t levels = column.is_dense() ? 0 : column.definitions.size();
  ARROW_RETURN_NOT_OK(put_array(*codec_, std::span(column.definitions).first(levels), out));
  if (column.repeated) ARROW_RETURN_NOT_OK(put_array<std::int16_t>(*codec_, column.repetitions, out));
  if (column.width == 0) {
    PaddedArray<std::uint32_t> lengths(column.ends.size());
    std::adjacent_difference(column.ends.begin(), column.ends.end(), lengths.begin());
    ARROW_RETURN_NOT_OK(put_array<std::uint32_t>(*codec_, lengths, out));
  }
  ARROW_RETURN_NOT_OK(visit_word(column, [&]<class T>(T) { return put_array(*codec_, column.as<T>(), out); }));
  return std::string(view_of(out));
}

arrow::Result<IndexedBatch> BlockCodec::decode(std::string_view block) const {
  std::string_view rest = block;
  PaddedArray<std::int64_t> origins;
  ARROW_RETURN_NOT_OK(take_array<std::int64_t>(*codec_, rest, origins));
  Batch batch{.origins = {origins.begin(), origins.end()}};
  batch.columns.reserve(columns_.size());
  for (const Column& model : columns_) {
    Column& column = batch.columns.emplace_back(model.empty_copy());
    ARROW_RETURN_NOT_OK(take_array<std::int16_t>(*codec_, rest, column.definitions));
    if (column.repeated) ARROW_RETURN_NOT_OK(take_array<std::int16_t>(*codec_, rest, column.repetitions));
    if (column.width == 0) ARROW_RETURN_NOT_OK(take_array<std::uint32_t>(*codec_, rest, column.ends));
    std::partial_sum(column.ends.begin(), column.ends.end(), column.ends.begin());
    ARROW_RETURN_NOT_OK(visit_word(column, [&]<class T>(T) { return take_array<T>(*codec_, rest, column.bytes); }));
  }
  return IndexedBatch(std::move(batch));
}

std::string place_of(const Batch& keyed, std::size_t row) {
  std::string place(keyed.columns.back().value(row));
  return place.append(bytes_of(__builtin_bswap64(keyed.origins[row])));
}

}  // namespace firn::iceberg::worker::rewriting
