#include "disk/thread_loop.h"

#include <boost/asio/async_result.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <mutex>
#include <utility>
#include <vector>

namespace firn::volume {

/// Results on their way to the io thread, which is woken once for each batch.
struct ThreadLoop::Mailbox {
  struct Done {
    PendingRequests::Request* request;
    std::int32_t result;
  };

  void put(Done done) {
    const std::lock_guard lock(mutex);
    if (loop == nullptr) return;
    results.push_back(done);
    if (results.size() == 1) boost::asio::post(loop->context_, [owner = loop] { owner->deliver(); });
  }

  std::mutex mutex;
  ThreadLoop* loop = nullptr;  ///< Null once it is destroyed.
  std::vector<Done> results;
  std::list<PendingRequests::Request> abandoned;  ///< Keeps their memory from being reused until the last call ends.
};

ThreadLoop::ThreadLoop(boost::asio::io_context& context, std::chrono::milliseconds timeout, unsigned drive_threads_max)
    : context_(context),
      drive_threads_max_(drive_threads_max),
      pending_(context, timeout),
      mailbox_(std::make_shared<Mailbox>()) {
  mailbox_->loop = this;
}

ThreadLoop::~ThreadLoop() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->loop = nullptr;
  mailbox_->abandoned = pending_.abandon();
}

boost::asio::awaitable<std::int32_t> ThreadLoop::request(DriveCalls& drive, Call call) {
  Completion completion;
  co_return co_await boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(std::int32_t)>(
      [this, &drive, &completion, &call](auto handler) {
        completion.emplace(std::move(handler));
        start(drive, completion, std::move(call));
      },
      boost::asio::use_awaitable);
}

void ThreadLoop::start(DriveCalls& drive, Completion& completion, Call call) {
  drive.begin_request();
  PendingRequests::Request* const request = &pending_.add(drive, completion, call.memory, call.changes);
  auto work = [mailbox = mailbox_, request, run = std::move(call.run)]() mutable {
    const std::int32_t result = run();
    run = nullptr;  // Releases the descriptor before the caller resumes.
    mailbox->put({request, result});
  };
  drive.transfers(call.changes).post(std::move(work), drive_threads_max_);
}

void ThreadLoop::deliver() {
  std::vector<Mailbox::Done> results;
  {
    const std::lock_guard lock(mailbox_->mutex);
    results.swap(mailbox_->results);
  }
  for (const Mailbox::Done& done : results) pending_.complete(*done.request, done.result);
}

}  // namespace firn::volume
