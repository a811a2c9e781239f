#include "firn/base/heap_trimmer.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace firn {
namespace {

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // They replace malloc.
TEST(HeapTrimmer, ReturnsTheHolesBetweenLiveBlocksOnceTheProcessHasGrown) {
  constexpr std::size_t kBlocks = 2048, kBlockBytes = 64 << 10, kKeptEvery = 16;
  malloc_trim(0);  // Releases the memory of earlier tests.
  HeapTrimmer trimmer;
  EXPECT_FALSE(trimmer.trim_if_grown());
  std::vector<std::string> blocks(kBlocks, std::string(kBlockBytes, 'x'));
  for (std::size_t i = 0; i < kBlocks; ++i) {
    if (i % kKeptEvery != 0) std::string().swap(blocks[i]);
  }
  const std::uint64_t with_holes = HeapTrimmer::anonymous_bytes();
  EXPECT_TRUE(trimmer.trim_if_grown());
  EXPECT_LT(HeapTrimmer::anonymous_bytes() + kBlocks * kBlockBytes / 2, with_holes);
  EXPECT_FALSE(trimmer.trim_if_grown());
  EXPECT_EQ(blocks[kKeptEvery], std::string(kBlockBytes, 'x'));
}
#endif

}  // namespace
}  // namespace firn
