#include "firn/outbound/session_cache.h"

#include <gtest/gtest.h>

#include "firn/base/wait_on.h"

namespace firn::outbound::session_cache_test {

struct FakeSession {
  void close() { closed = true; }
  bool closed = false;
};

class CachedSessions : public testing::Test {
 protected:
  using Pointer = std::shared_ptr<FakeSession>;

  void SetUp() override { runtime.start(); }
  void TearDown() override { runtime.stop(); }
  Task<Pointer> open(std::uint64_t revision) {
    co_return cache.find_or_open("target", revision, [this] { return cache.create(); });
  }
  Pointer session(std::uint64_t revision, std::size_t thread = 0) {
    return wait_on(runtime.io(thread), open(revision)).value();
  }

  Runtime runtime{2, 1};
  SessionCache<FakeSession> cache{runtime};
};

TEST_F(CachedSessions, AreKeptForEachThreadUntilTheSettingsAreNewer) {
  const Pointer first = session(5);
  EXPECT_EQ(session(5), first);
  EXPECT_EQ(session(4), first);
  EXPECT_NE(session(5, 1), first);
  EXPECT_NE(session(6), first);
  EXPECT_FALSE(first->closed);
}

TEST_F(CachedSessions, StopClosesReplacedCurrentAndLaterOnes) {
  const Pointer replaced = session(1), current = session(2);
  cache.stop();
  EXPECT_TRUE(session(3)->closed);
  EXPECT_TRUE(replaced->closed);
  EXPECT_TRUE(current->closed);
}

}  // namespace firn::outbound::session_cache_test
