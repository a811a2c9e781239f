#include "firn/events/forwarder.h"

#include <algorithm>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <deque>
#include <future>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "sender.h"

namespace firn::events {
namespace {

namespace asio = boost::asio;
using namespace std::chrono_literals;

constexpr std::size_t kBatchMax = 1000;
constexpr auto kIdlePause = 50ms;
constexpr auto kRetryPause = 1000ms;
constexpr auto kTargetAgeMax = 10s;
constexpr auto kDrainTimeout = 2s;

std::size_t bytes_of(const Message& message) { return sizeof(Message) + message.key.size() + message.json.size(); }

}  // namespace

class Forwarder::State {
 public:
  State(asio::io_context& io, metadata::Client& metadata, std::string target, Counter& dropped,
        WithoutTarget without_target)
      : io_(io),
        metadata_(metadata),
        name_(std::move(target)),
        dropped_(dropped),
        without_target_(without_target),
        pause_(io) {
    finished_ = begin_on(io_, run());
  }

  void offer(Message message) {
    const std::lock_guard lock(mutex_);
    if (queued_bytes_ + bytes_of(message) > kQueueBytesMax) {
      dropped_.add();
      return;
    }
    queued_bytes_ += bytes_of(message);
    queue_.push_back(std::move(message));
  }

  void stop() {
    if (!finished_.valid()) return;
    wait_on(io_, enter(Phase::draining));
    if (finished_.wait_for(kDrainTimeout) != std::future_status::ready) wait_on(io_, enter(Phase::aborted));
    std::exchange(finished_, {}).wait();
    const std::size_t left = drop_all();
    if (left > 0) log::warn("event target {}: {} records were not delivered before the shutdown", name_, left);
  }

 private:
  enum class Phase : std::uint8_t { running, draining, aborted };

  asio::awaitable<void> enter(Phase phase) {
    phase_ = phase;
    pause_.cancel();
    if (phase == Phase::aborted && sender_) sender_->close();
    co_return;
  }

  /// Removes the confirmed messages from the batch, and fills it from the queue.
  void refill() {
    const std::lock_guard lock(mutex_);
    for (const Message& message : batch_) queued_bytes_ -= message.confirmed ? bytes_of(message) : 0;
    std::erase_if(batch_, [](const Message& message) { return message.confirmed; });
    for (; batch_.size() < kBatchMax && !queue_.empty(); queue_.pop_front())
      batch_.push_back(std::move(queue_.front()));
  }

  /// While the metadata is unavailable, the last known target stays in use.
  Task<> refresh_target() {
    const auto now = std::chrono::steady_clock::now();
    if (sender_ && !failing_ && (now < read_at_ + kTargetAgeMax || phase_ != Phase::running)) co_return Unit{};
    const auto target = co_await read_target(metadata_, name_);
    read_at_ = std::chrono::steady_clock::now();
    if (phase_ == Phase::aborted) co_return Errc::cancelled;
    if (!target && !sender_) co_return target.error();
    if (target && *target != target_) {
      target_ = *target;
      if (sender_) sender_->close();
      sender_ = target_ ? make_sender(io_.get_executor(), *target_) : nullptr;
    }
    if (sender_) co_return Unit{};
    if (without_target_ == WithoutTarget::drop) drop_all();
    co_return error(Errc::not_found, "it does not exist");
  }

  /// Returns the number of messages.
  std::size_t drop_all() {
    const std::lock_guard lock(mutex_);
    const std::size_t count = queue_.size() + batch_.size();
    dropped_.add(count);
    queue_.clear();
    batch_.clear();
    queued_bytes_ = 0;
    return count;
  }

  Task<> send_batch() {
    CO_TRY(co_await refresh_target());
    std::vector<Message*> messages;
    for (Message& message : batch_) messages.push_back(&message);
    co_return co_await sender_->send(messages);
  }

  asio::awaitable<void> run() {
    for (refill(); phase_ == Phase::running || (phase_ == Phase::draining && !batch_.empty()); refill()) {
      if (!batch_.empty()) {
        const Result<> sent = co_await send_batch();
        if (!sent && !failing_) {
          log::warn("cannot send to event target {}: {} {}", name_, to_string(sent.error().code), sent.error().detail);
        }
        failing_ = !sent;
        if (sent) continue;
        if (phase_ != Phase::running) phase_ = Phase::aborted;
      }
      if (phase_ != Phase::running) continue;
      pause_.expires_after(failing_ ? kRetryPause : kIdlePause);
      boost::system::error_code cancelled;
      co_await pause_.async_wait(asio::redirect_error(asio::use_awaitable, cancelled));
    }
    if (sender_) std::exchange(sender_, nullptr)->close();
  }

  asio::io_context& io_;
  metadata::Client& metadata_;
  const std::string name_;
  Counter& dropped_;
  const WithoutTarget without_target_;
  std::future<void> finished_;

  std::mutex mutex_;
  std::deque<Message> queue_;
  std::size_t queued_bytes_ = 0;  // Includes the batch.

  // The io thread's.
  asio::steady_timer pause_;
  Phase phase_ = Phase::running;
  std::vector<Message> batch_;
  std::optional<Target> target_;
  std::unique_ptr<Sender> sender_;
  std::chrono::steady_clock::time_point read_at_;
  bool failing_ = false;
};

Forwarder::Forwarder(asio::io_context& io, metadata::Client& metadata, std::string target, Counter& dropped,
                     WithoutTarget without_target)
    : state_(std::make_unique<State>(io, metadata, std::move(target), dropped, without_target)) {}

Forwarder::~Forwarder() { stop(); }

void Forwarder::offer(std::string key, std::string json) { state_->offer({std::move(key), std::move(json)}); }

void Forwarder::stop() { state_->stop(); }

}  // namespace firn::events
