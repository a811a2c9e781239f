#include "page_encoder.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>
#include <vector>

#include "bit_packing.h"

namespace firn::iceberg::worker::rewriting {
namespace {

template <class T>
PaddedArray<std::uint32_t> widen(std::span<const T> numbers) {
  PaddedArray<std::uint32_t> wide(numbers.size());
  std::ranges::copy(numbers, wide.begin());
  return wide;
}

void encode_levels(std::span<const std::int16_t> levels, std::uint16_t highest, PaddedBytes& out) {
  if (highest == 0) return;
  std::uint32_t size = 0;
  out.extend(sizeof size);
  const std::size_t start = out.size();
  if (count_level(levels, levels.front()) == levels.size()) {
    encode_run(levels.front(), levels.size(), std::bit_width(highest), out);
  } else {
    encode_hybrid(widen(levels), std::bit_width(highest), out);
  }
  size = static_cast<std::uint32_t>(out.size() - start);
  std::memcpy(out.data() + start - sizeof size, &size, sizeof size);
}

std::size_t plain_bytes(const Column& column) { return column.bytes.size() + 4 * column.ends.size(); }

void encode_plain(const Type& type, const Column& column, PaddedBytes& out) {
  if (type.kind == Kind::boolean) return pack_bits(widen(column.as<std::uint8_t>()), 1, out);
  if (column.width != 0) return out.append(column.bytes);
  char* to = out.extend(plain_bytes(column));
  column.for_each_value([&](std::string_view value) {
    const auto size = static_cast<std::uint32_t>(value.size());
    std::memcpy(to, &size, sizeof size);
    to = copy_padded(value.data(), size, to + sizeof size);
  });
}

}  // namespace

PageEncoder::PageEncoder(const Leaf& leaf, DictionaryUse use, std::size_t dictionary_bytes_max)
    : leaf_(leaf),
      use_(leaf.type.kind == Kind::boolean ? DictionaryUse::never : use),
      dictionary_bytes_max_(dictionary_bytes_max),
      dictionary_(leaf.type.width) {}

bool PageEncoder::absorb(Column& rows) {
  if (use_ == DictionaryUse::never) return false;
  PaddedArray<std::uint32_t> codes = dictionary_.encode(rows);
  // The first rows decide. If they have only nulls, the chunk keeps the dictionary.
  if (use_ == DictionaryUse::if_smaller && !dictionary_pays(rows, codes)) {
    use_ = DictionaryUse::never;
    dictionary_ = Dictionary(rows.width);
    return false;
  }
  use_ = DictionaryUse::always;
  // Numbers are cheap to compare, and each NaN must be counted.
  const bool by_entries = rows.width != 4 && rows.width != 8 && dictionary_.size() < codes.size();
  const Type& type = leaf_.type;
  summary_.merge(type, by_entries ? Summary::of_values(type, used_entries(codes)) : Summary::of_values(type, rows));
  if (codes_.empty()) {
    codes_ = std::move(codes);
  } else {
    codes_.append(codes);
  }
  rows.bytes.clear();
  rows.ends.clear();
  return plain_bytes(dictionary_.entries()) < dictionary_bytes_max_;
}

PageEncoder::Page PageEncoder::encode(Column& rows) {
  const bool has_room = absorb(rows);
  Page page{.uses_dictionary = use_ != DictionaryUse::never};
  if (!has_room) use_ = DictionaryUse::never;
  encode_levels(rows.repetitions, leaf_.repetition_max, page.body);
  encode_levels(rows.definitions, leaf_.definition_max, page.body);
  if (page.uses_dictionary) {
    const unsigned bits = std::bit_width(std::max<std::size_t>(dictionary_.size(), 2) - 1);
    page.body.reserve(page.body.size() + packed_bytes(codes_.size(), bits + 1));
    page.body.push_back(static_cast<char>(bits));
    encode_hybrid(codes_, bits, page.body);
    page.summary = std::exchange(summary_, {});
  } else {
    encode_plain(leaf_.type, rows, page.body);
    page.summary = Summary::of_values(leaf_.type, rows);
  }
  page.summary.levels = std::ssize(rows.definitions);
  page.summary.nulls = static_cast<std::int64_t>(rows.definitions.size() - rows.values() - codes_.size());
  codes_ = {};
  rows.truncate({});
  return page;
}

bool PageEncoder::dictionary_pays(const Column& rows, std::span<const std::uint32_t> codes) const {
  constexpr std::size_t kAmpleRepeats = 16;
  if (dictionary_.size() * kAmpleRepeats <= codes.size()) return true;
  // Compression removes a plain value that repeats the one before it, as in a column of ascending keys.
  std::size_t changes = 1;
  for (std::size_t i = 1; i < codes.size(); ++i) changes += codes[i] != codes[i - 1];
  return plain_bytes(dictionary_.entries()) + packed_bytes(codes.size(), std::bit_width(dictionary_.size())) <=
         plain_bytes(rows) * changes / codes.size();
}

Column PageEncoder::used_entries(std::span<const std::uint32_t> codes) const {
  std::vector<std::uint8_t> is_used(dictionary_.size());
  for (const std::uint32_t code : codes) is_used[code] = 1;
  Column used{leaf_.type.width};
  for (std::size_t code = 0; code < is_used.size(); ++code) {
    if (!is_used[code]) continue;
    used.bytes.append(dictionary_.entries().value(code));
    used.end_value();
  }
  return used;
}

PaddedBytes PageEncoder::encode_dictionary() const {
  PaddedBytes body;
  encode_plain(leaf_.type, dictionary_.entries(), body);
  return body;
}

}  // namespace firn::iceberg::worker::rewriting
