#pragma once

#include <stddef.h>
#include <stdint.h>

namespace firn {

inline constexpr size_t kMd5BlockBytes = 64;
inline constexpr size_t kMd5StateWords = 4;
inline constexpr size_t kMd5LanesMax = 16;

struct Md5Alongside {
  const uint8_t* const* memory;
  size_t count;
};

/// MD5's block function over several bodies side by side, compiled for one vector unit. One body's blocks depend on
/// each other, so a core's vector unit idles over a single one; a lane more costs next to nothing.
struct Md5Kernel {
  size_t lanes;       ///< Bodies in one call, no more and no fewer.
  size_t worth_from;  ///< With fewer bodies, a narrower kernel or sequential hashing is faster.
  /// `alongside` is memory as long as the blocks, needed after them: few lanes leave time to fetch it.
  void (*blocks)(uint32_t (*states)[kMd5StateWords], const uint8_t* const* data, size_t block_count,
                 const Md5Alongside& alongside);
};

/// One body, 5 % (Ice Lake) to 13 % (Zen 2) faster than OpenSSL's assembler: shorter is the chain from step to step.
extern const Md5Kernel kMd5Scalar;
/// Two, step for step in turns: while one waits for its step before, the other has the core's units. Each is as fast as
/// alone, which makes two half as fast again as in two lanes of a vector unit (Zen 3).
extern const Md5Kernel kMd5ScalarTwo;
/// Runs on every CPU of the architecture: SSE2 on x86-64, NEON on arm64.
extern const Md5Kernel kMd5VectorFour;
#ifdef __x86_64__
extern const Md5Kernel kMd5Avx2;
/// Uses half a register for four bodies. The steps are latency-bound, so width makes no difference, but four blocks are
/// transposed faster than eight.
extern const Md5Kernel kMd5Avx2Four;
extern const Md5Kernel kMd5Avx512;
/// Narrower, with the wide unit's instructions (logic of three operands, rotation): a lane is faster where there are
/// few, and four are faster than the scalar unit with one (by 11 to 16 % on Skylake), whatever the others hold.
extern const Md5Kernel kMd5Avx512Eight;
extern const Md5Kernel kMd5Avx512Four;
#endif

}  // namespace firn
