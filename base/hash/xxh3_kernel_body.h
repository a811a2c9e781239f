#pragma once

// The body of the xxh3_<unit>.cpp files, each compiled with that unit's flags and XXH_VECTOR. Includes C headers alone:
// an inline function of the standard library, compiled here with wider instructions, could replace the one every other
// file uses, and crash on machines without them.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "xxh3_kernel.h"

namespace firn {
namespace {

static_assert(sizeof(XXH3_state_t) == kXxh3StateBytes && alignof(XXH3_state_t) == kXxh3StateAlignment);

/// g++ 12 omits vzeroupper where XXH3 ends with a call of a local function. Until the next one, Intel cores run the
/// thread's SSE code, such as the CRC of the next block, at less than half its speed.
inline uint64_t with_clear_upper_halves(uint64_t result) {
#ifdef __AVX__
  __builtin_ia32_vzeroupper();
#endif
  return result;
}

uint64_t hash(const void* bytes, size_t count, uint64_t seed) {
  return with_clear_upper_halves(XXH3_64bits_withSeed(bytes, count, seed));
}

void reset(void* state) {
  XXH3_INITSTATE(static_cast<XXH3_state_t*>(state));
  XXH3_64bits_reset(static_cast<XXH3_state_t*>(state));
}

void update(void* state, const void* bytes, size_t count) {
  with_clear_upper_halves(XXH3_64bits_update(static_cast<XXH3_state_t*>(state), bytes, count));
}

uint64_t digest(const void* state) {
  return with_clear_upper_halves(XXH3_64bits_digest(static_cast<const XXH3_state_t*>(state)));
}

}  // namespace
}  // namespace firn
