#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "firn/base/digest.h"

namespace firn::gateway {

/// Writes an id that is unique enough to find one request in a log: a random start per thread, then SplitMix64.
inline void assign_request_id(std::string& id) {
  thread_local std::uint64_t state = [] {
    std::uint64_t random = 0;
    fill_random(std::as_writable_bytes(std::span(&random, 1)));
    return random;
  }();
  state += 0x9E3779B97F4A7C15ULL;
  std::uint64_t number = state;
  number = (number ^ number >> 30) * 0xBF58476D1CE4E5B9ULL;
  number = (number ^ number >> 27) * 0x94D049BB133111EBULL;
  number ^= number >> 31;

  constexpr std::string_view kDigits = "0123456789ABCDEF";
  id.resize(16);
  for (char& digit : id) {
    digit = kDigits[number >> 60];
    number <<= 4;
  }
}

}  // namespace firn::gateway
