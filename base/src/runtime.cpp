#include "firn/base/runtime.h"

#include <pthread.h>

#include <latch>
#include <string>

#include "firn/base/spare_threads.h"

namespace firn {
namespace {

thread_local std::size_t current_io_thread = Runtime::kNotAnIoThread;

/// Null for no threads. Each thread waits for the others, so that all take one of the tasks that name them.
std::unique_ptr<boost::asio::thread_pool> make_pool(std::size_t threads, const char* name) {
  if (threads == 0) return nullptr;
  auto pool = std::make_unique<boost::asio::thread_pool>(threads);
  const auto named = std::make_shared<std::latch>(static_cast<std::ptrdiff_t>(threads));
  for (std::size_t i = 0; i < threads; ++i) {
    boost::asio::post(*pool, [named, name] {
      name_this_thread(name);
      named->arrive_and_wait();
    });
  }
  named->wait();
  return pool;
}

}  // namespace

void name_this_thread(const char* name) { pthread_setname_np(pthread_self(), name); }

Runtime::Runtime(std::size_t io_threads, PoolSizes pools)
    : general_(make_pool(pools.general, "firn-compute")),
      reads_(make_pool(pools.reads, "firn-read")),
      long_tasks_(make_pool(pools.long_tasks, "firn-long")) {
  FIRN_ASSERT(io_threads > 0 && pools.general > 0);
  contexts_.reserve(io_threads);
  guards_.reserve(io_threads);
  for (std::size_t i = 0; i < io_threads; ++i) {
    // The hint says that one thread runs each context, which spares wake-ups; posting from others stays safe.
    contexts_.push_back(std::make_unique<boost::asio::io_context>(1));
    guards_.push_back(boost::asio::make_work_guard(*contexts_.back()));
  }
}

Runtime::~Runtime() { stop(); }

std::size_t Runtime::current() { return current_io_thread; }

boost::asio::thread_pool& Runtime::blocking(Pool pool) {
  if (pool == Pool::reads && reads_) return *reads_;
  if (pool == Pool::long_tasks && long_tasks_) return *long_tasks_;
  return *general_;
}

boost::asio::io_context& Runtime::next_worker() {
  if (contexts_.size() == 1) return io(0);
  return io(1 + workers_given_.fetch_add(1, std::memory_order_relaxed) % (contexts_.size() - 1));
}

void Runtime::start() {
  FIRN_ASSERT(threads_.empty());
  for (std::size_t i = 0; i < contexts_.size(); ++i) {
    threads_.emplace_back([this, i] {
      current_io_thread = i;
      name_this_thread(("firn-io-" + std::to_string(i)).c_str());
      contexts_[i]->run();
    });
  }
}

/// The kernel does not let a thread exit until its hung drive responds, even if it has no work left.
void Runtime::stop() {
  constexpr std::chrono::seconds kPatience{10};
  guards_.clear();
  for (auto& context : contexts_) context->stop();
  const auto threads = std::make_shared<std::vector<std::thread>>(std::exchange(threads_, {}));
  const auto join = [threads] {
    for (auto& thread : *threads) thread.join();
  };
  if (!threads->empty()) call_drives({join}, kPatience);
  for (const Pool pool : {Pool::long_tasks, Pool::reads, Pool::general}) {
    blocking(pool).stop();
    blocking(pool).join();
  }
}

}  // namespace firn
