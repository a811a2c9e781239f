#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "firn/base/spare_threads.h"
#include "producer.h"

namespace firn::events {
namespace {

namespace asio = boost::asio;

/// One blocking call. Shared with its spare thread, which may outlive the sender and the io thread.
struct Call {
  std::vector<Message> messages;  ///< The spare thread's until `outcome` is set. Empty: probe.
  std::mutex mutex;
  std::optional<Result<>> outcome;
  std::function<void()> notify;  ///< Cleared when the caller stops waiting.

  void run(Producer& producer) {
    Result<> result;
    try {
      result = messages.empty() ? producer.probe() : producer.produce(messages);
    } catch (const std::exception& thrown) {
      result = error(Errc::internal, thrown.what());
    }
    const std::lock_guard lock(mutex);
    outcome = std::move(result);
    if (notify) std::exchange(notify, nullptr)();
  }

  bool finished() {
    const std::lock_guard lock(mutex);
    return outcome.has_value();
  }

  void abandon() {
    const std::lock_guard lock(mutex);
    notify = nullptr;
  }
};

/// The last owner may be an io thread, and rd_kafka_destroy waits for name lookups and connections.
void destroy_on_spare_thread(Producer* producer) {
  run_on_spare_thread([producer] { delete producer; });
}

class ProducerSender final : public Sender {
 public:
  ProducerSender(const asio::any_io_executor& executor, std::function<std::unique_ptr<Producer>()> make_producer)
      : make_producer_(std::move(make_producer)),
        finished_(std::make_shared<asio::steady_timer>(executor, asio::steady_timer::time_point::max())) {
    give_up_on_call();
  }

  Task<> send(std::span<Message* const> messages) override {
    const auto call = std::make_shared<Call>();
    for (const Message* message : messages) call->messages.push_back(*message);
    Result<> outcome = co_await run(call);
    if (!call->finished()) co_return outcome;
    for (std::size_t i = 0; i < messages.size(); ++i) messages[i]->confirmed = call->messages[i].confirmed;
    co_return outcome;
  }

  Task<> connect() override { return run(std::make_shared<Call>()); }
  Task<> check() override { return connect(); }

  void close() override {
    closed_ = true;
    if (producer_) std::exchange(producer_, nullptr)->abort();
    finished_->cancel();
  }

 private:
  Task<> run(std::shared_ptr<Call> call) {
    if (closed_) co_return Errc::cancelled;
    if (!producer_) producer_.reset(make_producer_().release(), destroy_on_spare_thread);
    const std::shared_ptr<Producer> producer = producer_;
    call->notify = [executor = finished_->get_executor(), weak = std::weak_ptr(finished_)] {
      asio::post(executor, [weak] {
        if (const auto timer = weak.lock()) timer->cancel();
      });
    };
    const std::unique_ptr<Call, void (*)(Call*)> waiting(call.get(), [](Call* left) { left->abandon(); });
    run_on_spare_thread([call, producer] { call->run(*producer); });
    while (!call->finished()) {
      if (closed_) co_return Errc::cancelled;
      boost::system::error_code ignored;
      co_await finished_->async_wait(asio::redirect_error(asio::use_awaitable, ignored));
    }
    // Kafka's producer remembers a missing topic or a denied write for minutes, and a fatal error for good.
    if (!*call->outcome && producer_ == producer) producer_ = nullptr;
    co_return *call->outcome;
  }

  const std::function<std::unique_ptr<Producer>()> make_producer_;
  std::shared_ptr<Producer> producer_;                  ///< Shared with the calls under way.
  const std::shared_ptr<asio::steady_timer> finished_;  ///< A queued notification refers to it weakly.
  bool closed_ = false;
};

}  // namespace

std::unique_ptr<Sender> make_producer_sender(const asio::any_io_executor& executor,
                                             std::function<std::unique_ptr<Producer>()> make_producer) {
  return std::make_unique<ProducerSender>(executor, std::move(make_producer));
}

}  // namespace firn::events
