#include "summary.h"

#include <algorithm>
#include <bit>
#include <limits>

#include "values.h"

namespace firn::iceberg::worker::rewriting {
namespace {

/// Maps the bits of a floating-point number to an integer of the same order, and back.
template <class Bits>
Bits real_order(Bits bits) {
  return bits ^ (bits >> (8 * sizeof bits - 1) & std::numeric_limits<Bits>::max());
}

bool is_less(const Type& type, std::string_view a, std::string_view b) {
  if (type.kind == Kind::float32) return real_order(load<std::int32_t>(a)) < real_order(load<std::int32_t>(b));
  if (type.kind == Kind::float64) return real_order(load<std::int64_t>(a)) < real_order(load<std::int64_t>(b));
  return is_integral(type) ? load_integral(type, a) < load_integral(type, b) : a < b;
}

template <class T>
Summary summarize_integers(const Column& column) {
  const auto [low, high] = extremes_of(column.as<T>());
  return {.lowest = std::string(bytes_of(low)), .highest = std::string(bytes_of(high))};
}

template <class Real, class Bits>
Summary summarize_reals(const Column& column) {
  constexpr auto kInfinity = std::bit_cast<Bits>(std::numeric_limits<Real>::infinity());
  constexpr Bits kTop = std::numeric_limits<Bits>::max();
  Bits low = kTop, high = -kTop, nans = 0;
  for (const Bits bits : column.as<Bits>()) {
    const bool is_nan = (bits & kTop) > kInfinity;
    nans += is_nan;
    low = std::min<Bits>(low, is_nan ? kTop : real_order(bits));
    high = std::max<Bits>(high, is_nan ? -kTop : real_order(bits));
  }
  if (low > high) return {.nans = nans};
  return {.nans = nans,
          .lowest = std::string(bytes_of(real_order(low))),
          .highest = std::string(bytes_of(real_order(high)))};
}

/// Also for big-endian decimals, which order as bytes once their sign bit is flipped.
Summary summarize_bytes(const Type& type, const Column& column) {
  const std::uint64_t sign = type.kind == Kind::decimal ? std::uint64_t{1} << 63 : 0;
  std::string_view low = column.value(0), high = low;
  std::uint64_t low_prefix = prefix_of(low) ^ sign, high_prefix = low_prefix;
  column.for_each_value([&](std::string_view value) {
    const std::uint64_t prefix = prefix_of(value) ^ sign;
    if (prefix < low_prefix || (prefix == low_prefix && value < low)) low = value, low_prefix = prefix;
    if (prefix > high_prefix || (prefix == high_prefix && value > high)) high = value, high_prefix = prefix;
  });
  const std::size_t kept = column.width != 0 ? column.width : Summary::kBoundBytesMax;
  Summary summary{.lowest = std::string(low.substr(0, kept)), .highest = std::string(high.substr(0, kept))};
  for (std::size_t at = 0; type.kind == Kind::uuid && at < column.bytes.size(); at += 16) {
    summary.uuid_signs |= 1U << ((column.bytes[at] & 0x80) >> 6 | (column.bytes[at + 8] & 0x80) >> 7);
  }
  return summary;
}

}  // namespace

Summary Summary::of_values(const Type& type, const Column& column) {
  if (column.values() == 0) return {};
  if (type.kind == Kind::boolean) return summarize_integers<std::uint8_t>(column);
  if (type.kind == Kind::float32) return summarize_reals<float, std::int32_t>(column);
  if (type.kind == Kind::float64) return summarize_reals<double, std::int64_t>(column);
  if (is_integral(type) && type.width == 4) return summarize_integers<std::int32_t>(column);
  if (is_integral(type) && type.width == 8) return summarize_integers<std::int64_t>(column);
  return summarize_bytes(type, column);
}

void Summary::merge(const Type& type, const Summary& other) {
  levels += other.levels;
  nulls += other.nulls;
  nans += other.nans;
  uuid_signs |= other.uuid_signs;
  if (other.lowest && (!lowest || is_less(type, *other.lowest, *lowest))) lowest = other.lowest;
  if (other.highest && (!highest || is_less(type, *highest, *other.highest))) highest = other.highest;
}

}  // namespace firn::iceberg::worker::rewriting
