#include "firn/base/lru_cache.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>

#include "firn/base/mutex.h"

namespace firn {
namespace {

using LetterCache = LruCache<char, int>;

std::string letters_of(const LetterCache::Entries& entries) {
  std::string letters;
  for (const auto& entry : entries) letters += entry.key;
  return letters;
}

TEST(LruCache, EvictsTheLeastRecentlyUsedUntilTheNewEntryFits) {
  LetterCache cache(10);
  for (const char key : {'a', 'b', 'c'}) cache.put(key, key, 3);
  EXPECT_EQ(letters_of(cache.put('d', 0, 1)), "");
  EXPECT_EQ(*cache.find('a'), 'a');
  EXPECT_EQ(letters_of(cache.put('e', 0, 6)), "bc");
  EXPECT_EQ(cache.find('b'), nullptr);
  EXPECT_EQ(letters_of(cache.put('f', 0, 10)), "dae");
}

TEST(LruCache, EvictsWhenItShrinksAndTakesMoreWhenItGrows) {
  LetterCache cache(3);
  for (const char key : {'a', 'b', 'c'}) cache.put(key, key);
  cache.resize(2);
  EXPECT_EQ(cache.peek('a'), nullptr);
  cache.resize(4);
  EXPECT_EQ(letters_of(cache.put('d', 0, 2)), "");
  EXPECT_EQ(letters_of(cache.put('e', 0)), "b");
}

TEST(LruCache, PeekDoesNotCountAsAUse) {
  LetterCache cache(2);
  cache.put('a', 1);
  cache.put('b', 2);
  EXPECT_EQ(*cache.peek('a'), 1);
  EXPECT_EQ(letters_of(cache.put('c', 3)), "a");
  EXPECT_EQ(cache.peek('a'), nullptr);
}

TEST(LruCache, ReplacingOrErasingAnEntryReleasesItsCost) {
  LetterCache cache(10);
  cache.put('a', 1, 8);
  EXPECT_EQ(letters_of(cache.put('a', 2, 2)), "a");
  EXPECT_EQ(*cache.find('a'), 2);
  EXPECT_EQ(letters_of(cache.put('b', 3, 8)), "");
  cache.erase('b');
  cache.erase('x');
  EXPECT_EQ(cache.find('b'), nullptr);
  EXPECT_EQ(letters_of(cache.put('c', 4, 8)), "");
}

TEST(LruCache, AnOversizedValueRemovesOnlyItsOwnKey) {
  LetterCache cache(10);
  cache.put('a', 1);
  cache.put('b', 2);
  EXPECT_EQ(letters_of(cache.put('a', 3, 11)), "a");
  EXPECT_EQ(cache.find('a'), nullptr);
  EXPECT_NE(cache.find('b'), nullptr);
}

TEST(LruCache, TheCallerDecidesWhenEvictedValuesAreFreed) {
  LruCache<int, std::shared_ptr<int>> cache(1);
  cache.put(1, std::make_shared<int>());
  const std::weak_ptr<int> value = *cache.find(1);
  auto evicted = cache.put(2, nullptr);
  EXPECT_FALSE(value.expired());
  evicted.clear();
  EXPECT_TRUE(value.expired());
}

struct GuardedTally {
  void add(int times) {
    for (int i = 0; i < times; ++i) {
      const MutexLock lock(mutex);
      const int* const count = cache.find('n');
      cache.put('n', count != nullptr ? *count + 1 : 1);
    }
  }

  Mutex mutex;
  LetterCache cache FIRN_GUARDED_BY(mutex){1};
};

TEST(LruCache, IsSharedByThreadsUnderAMutex) {
  GuardedTally tally;
  std::thread other(&GuardedTally::add, &tally, 20'000);
  tally.add(20'000);
  other.join();
  const MutexLock lock(tally.mutex);
  EXPECT_EQ(*tally.cache.find('n'), 40'000);
}

}  // namespace
}  // namespace firn
