#pragma once

// The body of the md5_<unit>.cpp files, each compiled with that unit's flags. FIRN_MD5_LANES is how many
// bodies it takes. Includes C headers alone, for the reason that xxh3_kernel_body.h gives.
#include <string.h>

#include "md5_kernel.h"

namespace firn {
namespace {

constexpr size_t kLanes = FIRN_MD5_LANES;
constexpr size_t kWords = kMd5BlockBytes / sizeof(uint32_t);
#if FIRN_MD5_LANES == 1
typedef uint32_t Vector;
#elif FIRN_MD5_LANES == 2
/// Two scalar registers. Without the padding, clang packs both words into one register, which halves the speed.
struct Vector {
  alignas(uint64_t) uint32_t first;
  alignas(uint64_t) uint32_t second;
  friend Vector operator+(Vector a, Vector b) { return {a.first + b.first, a.second + b.second}; }
  friend Vector operator+(Vector a, uint32_t b) { return {a.first + b, a.second + b}; }
  friend Vector operator&(Vector a, Vector b) { return {a.first & b.first, a.second & b.second}; }
  friend Vector operator|(Vector a, Vector b) { return {a.first | b.first, a.second | b.second}; }
  friend Vector operator^(Vector a, Vector b) { return {a.first ^ b.first, a.second ^ b.second}; }
  friend Vector operator<<(Vector a, int bits) { return {a.first << bits, a.second << bits}; }
  friend Vector operator>>(Vector a, int bits) { return {a.first >> bits, a.second >> bits}; }
  Vector operator~() const { return {~first, ~second}; }
  Vector& operator+=(Vector other) { return *this = *this + other; }
};
#else
typedef uint32_t Vector __attribute__((vector_size(sizeof(uint32_t) * kLanes)));
#endif
constexpr size_t kLaneBytes = sizeof(Vector) / kLanes;

/// RFC 1321: the integer part of 2^32 times |sin(i + 1)|, and how far each of a round's four steps rotates.
constexpr uint32_t kSines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};
constexpr int kRotations[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};

/// An optimisation barrier that fixes the order of additions. Each step depends on the previous one, so independent
/// terms must be added first. GCC 12 reorders sums as if all terms were ready at once.
[[gnu::always_inline]] inline void settle(Vector& value) {
#if FIRN_MD5_LANES == 1
  asm("" : "+r"(value));
#elif FIRN_MD5_LANES == 2
  asm("" : "+r"(value.first), "+r"(value.second));
#elif defined(__AVX512F__)
  asm("" : "+v"(value));
#elif defined(__aarch64__)
  asm("" : "+w"(value));
#else
  asm("" : "+x"(value));
#endif
}

/// `sum` rotated, and `b` added.
[[gnu::always_inline]] inline Vector rotate_and_add(Vector sum, int left, Vector b) {
#if FIRN_MD5_LANES <= 2 || defined(__AVX512F__)
  return ((sum << left) | (sum >> (32 - left))) + b;
#else
  // Without a rotation there are two shifts, and on some cores one unit for both: `b` is added while the second is
  // made.
  Vector high = sum << left;
  settle(high);
  high += b;
  settle(high);
  return high + (sum >> (32 - left));
#endif
}

/// `sum` plus the round function of the other three words. `b` is the last to be computed.
template <unsigned Round>
[[gnu::always_inline]] inline Vector mixed(Vector sum, Vector b, Vector c, Vector d) {
  if constexpr (Round == 3) return sum + (c ^ (b | ~d));
#if defined(__AVX512F__)
  // Logic of three operands is one instruction.
  if constexpr (Round == 0) return sum + (d ^ (b & (c ^ d)));
  if constexpr (Round == 1) return sum + (c ^ (d & (b ^ c)));
  if constexpr (Round == 2) return sum + (b ^ c ^ d);
#else
  if constexpr (Round == 1) {
    // Two halves without a bit in common.
    sum += c & ~d;
    settle(sum);
    return sum + (b & d);
  }
  Vector differing = c ^ d;
  settle(differing);
  if constexpr (Round == 0) return sum + (d ^ (b & differing));
  if constexpr (Round == 2) return sum + (b ^ differing);
#endif
}

/// The terms that a block's steps add.
struct Terms {
  Vector words[kWords];  ///< Word w of each lane's block.
  /// kSines in memory: broadcasting a constant from there takes one instruction, and from an immediate three.
  const uint32_t* sines;
};

template <unsigned I>
[[gnu::always_inline]] inline void step(Vector& a, Vector b, Vector c, Vector d, const Terms& terms) {
  constexpr unsigned kRound = I / 16;
  constexpr unsigned kWordOf[4] = {I % 16, (5 * I + 1) % 16, (3 * I + 5) % 16, 7 * I % 16};
  Vector sum = terms.words[kWordOf[kRound]] + terms.sines[I];
  settle(sum);
  sum += a;
  settle(sum);
  a = rotate_and_add(mixed<kRound>(sum, b, c, d), kRotations[kRound][I % 4], b);
}

template <unsigned I>
[[gnu::always_inline]] inline void steps_from(Vector& a, Vector& b, Vector& c, Vector& d, const Terms& terms) {
  step<I>(a, b, c, d, terms);
  step<I + 1>(d, a, b, c, terms);
  step<I + 2>(c, d, a, b, terms);
  step<I + 3>(b, c, d, a, terms);
  if constexpr (I + 4 < 64) steps_from<I + 4>(a, b, c, d, terms);
}

#if FIRN_MD5_LANES > 2
/// Four words of one body. Every vector unit can shuffle them in one cycle.
typedef uint32_t Quad __attribute__((vector_size(4 * sizeof(uint32_t))));

[[gnu::always_inline]] inline Quad load(const uint8_t* bytes) {
  Quad quad;
  memcpy(&quad, bytes, sizeof quad);
  return quad;
}

/// Four words from `offset` of every fourth body, from number `lane` on.
[[gnu::always_inline]] inline Vector load_row(const uint8_t* const* data, size_t lane, size_t offset) {
#if FIRN_MD5_LANES == 4
  return load(data[lane] + offset);
#else
  const auto pair = [&](size_t first) __attribute__((always_inline)) {
    return __builtin_shufflevector(load(data[first] + offset), load(data[first + 4] + offset), 0, 1, 2, 3, 4, 5, 6, 7);
  };
#if FIRN_MD5_LANES == 8
  return pair(lane);
#else
  return __builtin_shufflevector(pair(lane), pair(lane + 8), 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
#endif
#endif
}

template <size_t... I>
struct Numbers {};
#if FIRN_MD5_LANES == 4
using LaneNumbers = Numbers<0, 1, 2, 3>;
#elif FIRN_MD5_LANES == 8
using LaneNumbers = Numbers<0, 1, 2, 3, 4, 5, 6, 7>;
#else
using LaneNumbers = Numbers<0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15>;
#endif

/// Selects four words for each quad: indices 0 to 3 from `low`, 4 to 7 from `high`.
template <size_t W0, size_t W1, size_t W2, size_t W3, size_t... I>
[[gnu::always_inline]] inline Vector pick(Vector low, Vector high, Numbers<I...> /*lanes*/) {
  constexpr size_t kFrom[4] = {W0, W1, W2, W3};
  return __builtin_shufflevector(low, high, (I / 4 * 4 + kFrom[I % 4] % 4 + kFrom[I % 4] / 4 * kLanes)...);
}

/// Word w of each lane's block becomes vector w: squares of four by four are turned over their diagonals.
[[gnu::always_inline]] inline void load_words(Vector* words, const uint8_t* const* data, size_t offset) {
  constexpr LaneNumbers kAll;
#pragma GCC unroll 4
  for (size_t first = 0; first < kWords; first += 4) {
    Vector rows[4];
#pragma GCC unroll 4
    for (size_t lane = 0; lane < 4; ++lane) rows[lane] = load_row(data, lane, offset + first * sizeof(uint32_t));
    const Vector low01 = pick<0, 4, 1, 5>(rows[0], rows[1], kAll), high01 = pick<2, 6, 3, 7>(rows[0], rows[1], kAll);
    const Vector low23 = pick<0, 4, 1, 5>(rows[2], rows[3], kAll), high23 = pick<2, 6, 3, 7>(rows[2], rows[3], kAll);
    words[first] = pick<0, 1, 4, 5>(low01, low23, kAll);
    words[first + 1] = pick<2, 3, 6, 7>(low01, low23, kAll);
    words[first + 2] = pick<0, 1, 4, 5>(high01, high23, kAll);
    words[first + 3] = pick<2, 3, 6, 7>(high01, high23, kAll);
  }
}
#elif FIRN_MD5_LANES == 2
[[gnu::always_inline]] inline void load_words(Vector* words, const uint8_t* const* data, size_t offset) {
  for (size_t word = 0; word < kWords; ++word) {
    memcpy(&words[word].first, data[0] + offset + word * sizeof(uint32_t), sizeof(uint32_t));
    memcpy(&words[word].second, data[1] + offset + word * sizeof(uint32_t), sizeof(uint32_t));
  }
}
#else
[[gnu::always_inline]] inline void load_words(Vector* words, const uint8_t* const* data, size_t offset) {
  memcpy(words, data[0] + offset, kMd5BlockBytes);
}
#endif

void blocks(uint32_t (*states)[kMd5StateWords], const uint8_t* const* data, size_t block_count,
            [[maybe_unused]] const Md5Alongside& alongside) {
  Vector state[kMd5StateWords];
  for (size_t lane = 0; lane < kLanes; ++lane) {
    for (size_t i = 0; i < kMd5StateWords; ++i) {
      memcpy(reinterpret_cast<char*>(&state[i]) + lane * kLaneBytes, &states[lane][i], sizeof(uint32_t));
    }
  }
  Terms terms;
  terms.sines = kSines;
  asm("" : "+r"(terms.sines));
  for (size_t block = 0; block < block_count; ++block) {
#if FIRN_MD5_LANES <= 4
    for (size_t i = 0; i < alongside.count; ++i) __builtin_prefetch(alongside.memory[i] + block * kMd5BlockBytes);
#endif
    load_words(terms.words, data, block * kMd5BlockBytes);
    Vector a = state[0], b = state[1], c = state[2], d = state[3];
    steps_from<0>(a, b, c, d, terms);
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
  }
  for (size_t lane = 0; lane < kLanes; ++lane) {
    for (size_t i = 0; i < kMd5StateWords; ++i) {
      memcpy(&states[lane][i], reinterpret_cast<const char*>(&state[i]) + lane * kLaneBytes, sizeof(uint32_t));
    }
  }
}

}  // namespace
}  // namespace firn
