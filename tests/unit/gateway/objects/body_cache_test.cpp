#include "src/body_cache.h"

#include <sys/sendfile.h>
#include <unistd.h>

#include <array>
#include <random>
#include <set>

#include "firn/objects/uncached_read.h"
#include "store_fixture.h"

namespace firn::test {
namespace {

using objects::BodyCache;
constexpr std::uint64_t kBlock = objects::kCacheBlockBytes;
constexpr std::uint64_t kCacheBytes = 8 << 20;

TEST(BodyCache, CountsEvictedBlocksThatReadersStillHold) {
  BodyCache cache(kCacheBytes);
  std::vector<std::shared_ptr<objects::CacheBlock>> held;
  while (auto block = cache.allocate({held.size() * kBlock, kBlock})) {
    cache.put({}, block);
    held.push_back(std::move(block));
    ASSERT_LE(held.size() * kBlock, kCacheBytes);
  }
  EXPECT_FALSE(cache.contains({}, {0, 1}));
  EXPECT_FALSE(cache.allocate({0, kBlock - 1}));
  held.erase(held.begin());
  EXPECT_TRUE(cache.allocate({0, kBlock}));
}

TEST(CacheFile, BytesOnTheirWaySurviveTheReuseOfTheirSlot) {
  const auto file = objects::CacheFile::create(kBlock, 1);
  ASSERT_TRUE(file);
  const std::byte* const slot = file->take();
  ASSERT_TRUE(file->write(slot, as_bytes(std::string(kBlock, 'a'))));
  const auto position = objects::position_in_cache_file({slot + kPageBytes, kPageBytes});
  ASSERT_TRUE(position);
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  auto offset = static_cast<off_t>(position->offset);
  ASSERT_EQ(sendfile(ends[1], position->descriptor, &offset, kPageBytes), static_cast<ssize_t>(kPageBytes));

  EXPECT_EQ(file->take(), nullptr);
  file->release(slot);
  ASSERT_EQ(file->take(), slot);
  ASSERT_TRUE(file->write(slot, as_bytes(std::string(kBlock, 'b'))));
  std::string received(kPageBytes, '\0');
  EXPECT_EQ(::read(ends[0], received.data(), received.size()), static_cast<ssize_t>(kPageBytes));
  EXPECT_EQ(received, std::string(kPageBytes, 'a'));
  for (const int end : ends) close(end);
}

TEST(CacheFile, KeepsTheSlotsOfSeveralFilesApart) {
  const auto file = objects::CacheFile::create(kBlock, (std::uint64_t{3} << 30) / kBlock);
  ASSERT_TRUE(file);
  std::vector<const std::byte*> slots;
  std::set<int> descriptors;
  for (char letter = 'a'; letter < 'h'; ++letter) {
    slots.push_back(file->take());
    ASSERT_TRUE(file->write(slots.back(), as_bytes(std::string(kBlock, letter))));
    descriptors.insert(objects::position_in_cache_file({slots.back(), kBlock}).value().descriptor);
  }
  EXPECT_EQ(descriptors.size(), 3U);
  file->release(slots[1]);
  std::string ends;
  for (const std::byte* slot : slots) ends += static_cast<char>(slot[kBlock - 1]);
  EXPECT_EQ(ends, std::string("a\0cdefg", 7));
}

struct CachingStore : StoreFixture {
  CachingStore() : StoreFixture({.gateway = Uuid{{7}}, .body_cache_bytes = kCacheBytes}) {}

  /// The bytes that reading the range takes from the drives.
  std::uint64_t cost(const std::string& key, const std::string& text, std::optional<ByteRange> range = {}) {
    const std::uint64_t before = volumes.bytes_read;
    const auto bytes = read(key, range);
    EXPECT_TRUE(bytes && *bytes == (range ? text.substr(range->offset, range->length) : text)) << key;
    return volumes.bytes_read - before;
  }
  std::string put_hot(const std::string& key, std::size_t size_bytes) {
    std::string text = text_of(size_bytes, static_cast<unsigned>(size_bytes));
    EXPECT_TRUE(put(key, text));
    for (int read = 0; read < 8; ++read) cost(key, text);
    EXPECT_EQ(cost(key, text), 0U);
    return text;
  }
  static std::string parquet(std::size_t size_bytes, std::uint32_t footer_bytes) {
    std::string text = "PAR1" + text_of(size_bytes - 12);
    for (unsigned shift = 0; shift < 32; shift += 8) text += static_cast<char>(footer_bytes >> shift);
    return text + "PAR1";
  }
};

TEST_F(CachingStore, CachesTheBlocksOfARangeAtItsSecondRead) {
  const std::string text = text_of(4 * kBlock + 100);
  ASSERT_TRUE(put("k", text));
  const ByteRange range{2 * kBlock - 50'000, 100'000};
  EXPECT_EQ(cost("k", text, range), range.length);
  EXPECT_EQ(cost("k", text, range), 2 * kBlock);
  EXPECT_EQ(cost("k", text, ByteRange{kBlock, 2 * kBlock}), 0U);
  EXPECT_EQ(cost("k", text), text.size() - 2 * kBlock);
}

struct LargeCache : StoreFixture {
  LargeCache() : StoreFixture({.gateway = Uuid{{7}}, .body_cache_bytes = 128 << 20}) {}
};

TEST_F(LargeCache, FillsLittleBeforeHitsHavePaidForItAndAllByTheEighthRead) {
  constexpr std::uint64_t kSize = 64 << 20;
  const std::string text = text_of(kSize);
  ASSERT_TRUE(put("k", text));
  std::vector<std::uint64_t> hit_bytes;
  for (int pass = 0; pass < 9; ++pass) {
    const std::uint64_t before = volumes.bytes_read;
    ASSERT_TRUE(read("k").value() == text);
    hit_bytes.push_back(kSize - (volumes.bytes_read - before));
  }
  EXPECT_EQ(hit_bytes[1], 0U);
  EXPECT_GT(hit_bytes[2], 0U);
  EXPECT_LT(hit_bytes[3], kSize / 8);
  EXPECT_GT(hit_bytes[6], 2 * hit_bytes[2]);
  EXPECT_EQ(hit_bytes[8], kSize);
}

TEST_F(CachingStore, ServesWhatAKeyHasNowAndNotWhatItHad) {
  for (const std::size_t size_bytes : {50'000, 50'001, 600'000}) put_hot("k", size_bytes);
}

TEST_F(CachingStore, ScansAndWritesLeaveHotBlocksInPlace) {
  const std::string hot = put_hot("hot", kCacheBytes / 2), large = text_of(2 * kCacheBytes);
  ASSERT_TRUE(put("large", large));
  for (int pass = 0; pass < 3; ++pass) EXPECT_EQ(cost("large", large), large.size());
  constexpr std::uint64_t kStep = 64 << 10;
  for (std::uint64_t offset = 0; offset < large.size(); offset += kStep) {
    ASSERT_EQ(cost("large", large, ByteRange{offset, kStep}), kStep);
  }
  for (int file = 0; file < 100; ++file) ASSERT_TRUE(put(std::to_string(file), parquet(200'000, 150'000)));
  EXPECT_EQ(cost("hot", hot), 0U);
}

TEST_F(CachingStore, ANewHotSetReplacesTheOldOne) {
  const std::string old = put_hot("old", kCacheBytes / 4 * 3);
  put_hot("new", kCacheBytes / 4 * 3 + 1);
  EXPECT_GT(cost("old", old), old.size() / 2);
}

TEST_F(CachingStore, KeepsFootersAndTableMetadataFromTheirPut) {
  const std::string file = parquet(4 * kBlock + 1000, 100'000), orc = "ORC" + text_of(900'000) + "ORC\x17";
  ASSERT_TRUE(put("part-0", file));
  EXPECT_EQ(cost("part-0", file, ByteRange{file.size() - 100'008, 100'008}), 0U);
  EXPECT_EQ(cost("part-0", file, ByteRange{4, 1000}), 1000U);
  ASSERT_TRUE(put("part-1", orc));
  EXPECT_EQ(cost("part-1", orc, ByteRange{orc.size() - 200'000, 200'000}), 0U);

  const std::string other = text_of(kBlock + 1000);
  for (const char* key : {"t/metadata/v1.metadata.json", "t/metadata/a-m0.avro", "t/_delta_log/0.json"}) {
    ASSERT_TRUE(put(key, other));
    EXPECT_EQ(cost(key, other), 0U);
  }
  const std::string history = text_of(400 << 10);
  ASSERT_TRUE(put("t/metadata/v2.metadata.json", history));
  EXPECT_EQ(cost("t/metadata/v2.metadata.json", history), history.size());
  ASSERT_TRUE(put("other.parquet", other));
  EXPECT_EQ(cost("other.parquet", other), other.size());
}

TEST_F(CachingStore, ReturnsTheRightBytesForRandomRangesWhileItEvicts) {
  const std::string text = parquet(kCacheBytes + kCacheBytes / 4 + 12'345, 5000);
  ASSERT_TRUE(put("k", text));
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): repeatable
  std::uint64_t asked = 0, from_drives = 0;
  for (int i = 0; i < 500; ++i) {
    const std::uint64_t offset = random() % text.size();
    const ByteRange range{offset, std::min(1 + random() % (std::uint64_t{2} << random() % 21), text.size() - offset)};
    asked += range.length;
    from_drives += std::min(cost("k", text, range), range.length);
  }
  EXPECT_LT(from_drives, asked / 4 * 3);
}

TEST_F(CachingStore, DoesNotKeepWhatCouldNotBeReadWhole) {
  const std::string text = text_of(50'000);
  ASSERT_TRUE(put("k", text));
  EXPECT_EQ(*read("k"), text);
  volumes.read_failure = Errc::corrupt;
  EXPECT_EQ(read("k").code(), Errc::corrupt);
  volumes.read_failure.reset();
  EXPECT_EQ(cost("k", text), text.size());
}

TEST_F(CachingStore, AnUncachedReadFindsDamageBehindTheCache) {
  const std::string text = put_hot("k", 50'000);
  volumes.read_failure = Errc::corrupt;
  EXPECT_EQ(cost("k", text), 0U);
  const auto found = run(store.find_with_bodies(bucket, "k"));
  const auto reader = objects::read_uncached(store, found.value(), {0, text.size()});
  EXPECT_EQ(run(reader.value()->next()).code(), Errc::corrupt);
}

TEST_F(StoreFixture, ACacheOfNoBytesKeepsNothing) {
  const std::string text = text_of(50'000);
  ASSERT_TRUE(put("t/metadata/v1.metadata.json", text));
  for (int times = 0; times < 3; ++times) EXPECT_EQ(*read("t/metadata/v1.metadata.json"), text);
  EXPECT_EQ(volumes.bytes_read, 3 * text.size());
}

}  // namespace
}  // namespace firn::test
