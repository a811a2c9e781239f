#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "padded_array.h"

namespace firn::iceberg::worker::rewriting {

/// Numbers are packed in groups of 8, lowest bit first, as in Parquet. `bits` is at most 32.
inline std::size_t packed_bytes(std::size_t count, unsigned bits) { return (count + 7) / 8 * bits; }
/// Appends numbers that fit into `bits`.
void pack_bits(std::span<const std::uint32_t> numbers, unsigned bits, PaddedBytes& out);
/// `packed` must be in a padded array.
PaddedArray<std::uint32_t> unpack_bits(const char* packed, std::size_t count, unsigned bits);

/// Appends numbers in Parquet's hybrid of run-length encoding and bit packing. `bits` is at least 1.
void encode_hybrid(std::span<const std::uint32_t> numbers, unsigned bits, PaddedBytes& out);
/// Likewise for `count` copies of one number.
void encode_run(std::uint32_t number, std::size_t count, unsigned bits, PaddedBytes& out);

}  // namespace firn::iceberg::worker::rewriting
