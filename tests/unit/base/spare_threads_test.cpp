#include "firn/base/spare_threads.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <future>
#include <latch>
#include <memory>
#include <thread>

namespace firn {
namespace {

using std::chrono::milliseconds;

TEST(CallDrives, MakesAllCallsAtOnce) {
  const auto met = std::make_shared<std::latch>(3);
  const std::function<void()> meet = [met] { met->arrive_and_wait(); };
  EXPECT_EQ(call_drives({meet, meet, meet}), std::vector<bool>(3, true));
}

TEST(CallDrives, GoesOnWithoutThoseThatHangAndLeavesThemWhatTheyOwn) {
  const auto answer = std::make_shared<std::latch>(1);
  auto owned = std::make_shared<int>(0);
  const std::weak_ptr<int> kept = owned;
  std::vector<std::function<void()>> calls;
  calls.emplace_back([] {});
  calls.emplace_back([answer, owned = std::move(owned)] { answer->wait(); });
  EXPECT_EQ(call_drives(std::move(calls), milliseconds(40)), (std::vector<bool>{true, false}));
  EXPECT_FALSE(kept.expired());
  answer->count_down();
  while (!kept.expired()) std::this_thread::yield();
}

TEST(CallDrives, TakesNoThreadFromOthersForThoseThatHang) {
  const auto answer = std::make_shared<std::latch>(1);
  for (int i = 0; i < 100; ++i) run_on_spare_thread([answer] { answer->wait(); });
  EXPECT_EQ(*call_drive<int>("another", [] { return 1; }), 1);
  answer->count_down();
}

/// While it lives, no thread can be made: none finds room for its stack.
class NoThreadLeft {
 public:
  NoThreadLeft() {
    EXPECT_EQ(::pthread_getattr_default_np(&before_), 0);
    pthread_attr_t huge;
    EXPECT_EQ(::pthread_getattr_default_np(&huge), 0);
    EXPECT_EQ(::pthread_attr_setstacksize(&huge, std::size_t{1} << 60), 0);
    EXPECT_EQ(::pthread_setattr_default_np(&huge), 0);
    ::pthread_attr_destroy(&huge);
  }
  ~NoThreadLeft() {
    EXPECT_EQ(::pthread_setattr_default_np(&before_), 0);
    ::pthread_attr_destroy(&before_);
  }
  NoThreadLeft(const NoThreadLeft&) = delete;
  NoThreadLeft& operator=(const NoThreadLeft&) = delete;

 private:
  pthread_attr_t before_{};
};

TEST(SpareThreads, TakeACallOnceOneIsFreeWhenNoOtherCanBeMade) {
  constexpr int kBusy = 20;  // More than are kept without work.
  const auto begun = std::make_shared<std::latch>(kBusy);
  const auto answer = std::make_shared<std::latch>(1);
  for (int i = 0; i < kBusy; ++i) {
    run_on_spare_thread([begun, answer] {
      begun->count_down();
      answer->wait();
    });
  }
  begun->wait();
  const auto made = std::make_shared<std::promise<void>>();
  {
    const NoThreadLeft lack;
    EXPECT_THROW(std::thread([] {}).join(), std::system_error);
    run_on_spare_thread([made] { made->set_value(); });
  }
  answer->count_down();
  made->get_future().wait();
}

TEST(CallDrives, DoesNotCountTheWaitForAThreadAgainstADrive) {
  constexpr std::chrono::milliseconds kTimeout{200};
  const auto release = std::make_shared<std::latch>(1);
  std::promise<void> go;
  auto returned = std::async(std::launch::async, [&go, kTimeout] {
    go.get_future().wait();
    return call_drives({[] {}}, kTimeout);
  });
  {
    const NoThreadLeft lack;
    // More than the idle threads that other tests may have left.
    for (int i = 0; i < 200; ++i) run_on_spare_thread([release] { release->wait(); });
    go.set_value();
    EXPECT_EQ(returned.wait_for(3 * kTimeout), std::future_status::timeout);
  }
  release->count_down();
  EXPECT_EQ(returned.get(), std::vector<bool>{true});
}

TEST(CallDrive, NeedsNoOtherThreadOnOneThatCanBeSpared) {
  const auto here = [] {
    const auto outer = std::this_thread::get_id();
    return call_drive<bool>("one", [outer] { return std::this_thread::get_id() == outer; });
  };
  EXPECT_TRUE(*call_drive<bool>("one", here));
  EXPECT_FALSE(*here());
}

}  // namespace
}  // namespace firn
