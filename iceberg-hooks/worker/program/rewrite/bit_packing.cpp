#include "bit_packing.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <utility>

#include "firn/base/varint.h"
#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

constexpr std::size_t kGroup = 8;
/// Java and Arrow write no longer bit-packed runs, so every reader accepts these.
constexpr std::size_t kPackedRunMax = 63 * kGroup;
/// A shorter repetition saves little, and slows readers down.
constexpr std::size_t kRepeatedBitsMin = 64;

// With a constant width, the loops over a group become straight code.
template <unsigned Bits>
void pack_groups(const std::uint32_t* numbers, std::size_t groups, char* out) {
  for (; groups > 0; --groups, numbers += kGroup, out += Bits) {
    std::array<std::uint64_t, 5> words{};
#pragma unroll
    for (unsigned i = 0; i < kGroup; ++i) {
      const unsigned word = i * Bits / 64, shift = i * Bits % 64;
      words[word] |= std::uint64_t{numbers[i]} << shift;
      if (shift + Bits > 64) words[word + 1] |= numbers[i] >> (64 - shift);
    }
    std::memcpy(out, words.data(), (Bits + 7) / 8 * 8);
  }
}

template <unsigned Bits>
void unpack_groups(const char* packed, std::size_t groups, std::uint32_t* out) {
  for (; groups > 0; --groups, packed += Bits, out += kGroup) {
#pragma unroll
    for (unsigned i = 0; i < kGroup; ++i) {
      out[i] = load<std::uint64_t>({packed + i * Bits / 8, 8}) >> (i * Bits % 8) & ((std::uint64_t{1} << Bits) - 1);
    }
  }
}

struct Packer {
  void (*pack)(const std::uint32_t*, std::size_t, char*);
  void (*unpack)(const char*, std::size_t, std::uint32_t*);
};
constexpr auto kPackers = []<unsigned... Bits>(std::integer_sequence<unsigned, Bits...>) {
  return std::array{Packer{pack_groups<Bits>, unpack_groups<Bits>}...};
}(std::make_integer_sequence<unsigned, 33>());

void encode_packed(std::span<const std::uint32_t> numbers, unsigned bits, PaddedBytes& out) {
  while (!numbers.empty()) {
    const auto run = numbers.first(std::min(numbers.size(), kPackedRunMax));
    out.push_back(static_cast<char>((run.size() + kGroup - 1) / kGroup << 1 | 1));
    pack_bits(run, bits, out);
    numbers = numbers.subspan(run.size());
  }
}

/// Whether a group and the number after it are all equal.
bool group_repeats(const std::uint32_t* group) { return std::memcmp(group, group + 1, kGroup * sizeof *group) == 0; }

}  // namespace

void pack_bits(std::span<const std::uint32_t> numbers, unsigned bits, PaddedBytes& out) {
  const std::size_t groups = numbers.size() / kGroup;
  kPackers.at(bits).pack(numbers.data(), groups, out.extend(groups * bits));
  if (numbers.size() % kGroup == 0) return;
  std::array<std::uint32_t, kGroup> last{};
  std::ranges::copy(numbers.subspan(groups * kGroup), last.begin());
  kPackers[bits].pack(last.data(), 1, out.extend(bits));
}

PaddedArray<std::uint32_t> unpack_bits(const char* packed, std::size_t count, unsigned bits) {
  static_assert(kPaddingBytes >= kGroup * sizeof(std::uint32_t));
  PaddedArray<std::uint32_t> numbers(count);
  kPackers.at(bits).unpack(packed, (count + kGroup - 1) / kGroup, numbers.data());
  return numbers;
}

void encode_run(std::uint32_t number, std::size_t count, unsigned bits, PaddedBytes& out) {
  std::string header;
  append_varint(header, count << 1);
  out.append(header);
  out.append(bytes_of(number).substr(0, (bits + 7) / 8));
}

void encode_hybrid(std::span<const std::uint32_t> numbers, unsigned bits, PaddedBytes& out) {
  std::size_t written = 0;
  // Only the last bit-packed run may have an incomplete group, so a repetition starts after whole groups.
  for (std::size_t at = 0; at < numbers.size();) {
    std::size_t last = at;
    while (last + kGroup < numbers.size() && group_repeats(&numbers[last])) last += kGroup;
    if ((last - at) * bits < kRepeatedBitsMin) {
      at = last + kGroup;
      continue;
    }
    while (last < numbers.size() && numbers[last] == numbers[at]) ++last;
    encode_packed(numbers.subspan(written, at - written), bits, out);
    encode_run(numbers[at], last - at, bits, out);
    written = at = last;
  }
  encode_packed(numbers.subspan(written), bits, out);
}

}  // namespace firn::iceberg::worker::rewriting
