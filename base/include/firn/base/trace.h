#pragma once

#include <array>
#include <atomic>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/this_coro.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "firn/base/result.h"

/// Spans in OpenTelemetry's model. A coroutine finds its current span in its executor, so no function has a parameter
/// for it (docs/internals/decisions/0081). While no sink is installed, each use costs one load.
namespace firn::trace {

using TraceId = std::array<std::uint8_t, 16>;

/// A span of another process.
struct Parent {
  TraceId trace{};
  std::uint64_t span = 0;
  bool sampled = true;
};

/// Reads W3C's `traceparent` header. Nothing if it is invalid.
std::optional<Parent> parse_traceparent(std::string_view header);
std::string to_string(const TraceId& trace);

/// The numbers are OTLP's.
enum class Kind : std::uint8_t { internal = 1, server = 2, client = 3 };

struct Record {
  TraceId trace{};
  std::uint64_t id = 0, parent = 0;  ///< The parent of a trace's first span is 0.
  Kind kind = Kind::internal;
  std::string name = {};
  std::int64_t start_unix_ns = 0, end_unix_ns = 0;
  std::vector<std::pair<std::string_view, std::variant<std::int64_t, std::string>>> attributes = {};
  std::string error = {};  ///< Empty: it succeeded.
};

class Sink {
 public:
  virtual ~Sink() = default;
  /// From any thread. Must not block.
  virtual void accept(std::vector<Record> spans) = 0;
};

/// Null turns tracing off. The sink must outlive all threads that make spans. `percent` of the roots without a parent
/// are recorded.
void install(Sink* sink, unsigned percent);

namespace detail {
inline std::atomic<Sink*> installed_sink = nullptr;
struct Tree;
}  // namespace detail

inline bool is_on() { return detail::installed_sink.load(std::memory_order_relaxed) != nullptr; }

/// A root has at most this many descendants in its process. It counts the others in `firn.spans_omitted`.
inline constexpr std::size_t kSpansPerRootMax = 500;

/// Names a span as the parent of others. Empty if nothing is recorded.
struct Context {
  std::shared_ptr<detail::Tree> tree;  // Shared, because a child may outlive the root.
  std::uint64_t span = 0;

  explicit operator bool() const { return tree != nullptr; }
  /// For a call to another node. Nothing unless the root serves a request: a job's spans may still be discarded.
  std::optional<Parent> as_parent() const;
};

/// The current span of the coroutines that run on `executor`.
Context context_of(const boost::asio::any_io_executor& executor);
/// An executor for the same thread, whose coroutines have `context` as their current span.
boost::asio::any_io_executor with_context(const boost::asio::any_io_executor& executor, Context context);

/// Times one piece of work, until it is destroyed. An empty span ignores all calls. A root passes its finished
/// descendants to the sink when it ends.
///
/// Threads: one at a time. Spans of one tree may be on different threads.
class Span {
 public:
  Span() = default;
  Span(const Context& parent, std::string_view name, Kind kind = Kind::internal) {
    if (parent) begin(parent, name, kind);
  }
  /// Empty if tracing is off or the span is not sampled. A parent's decision holds.
  static Span root(std::string_view name, Kind kind, const std::optional<Parent>& parent = {});

  explicit operator bool() const { return state_ != nullptr; }
  Context context() const;

  // Keys must have static storage. Never pass a secret.
  void set(std::string_view key, std::string_view value);
  void set(std::string_view key, std::int64_t value);
  void rename(std::string_view name);
  void fail(std::string_view reason);
  template <class T>
  void note(const Result<T>& result) {
    if (state_ && !result) fail(firn::to_string(result.error().code));
  }
  void end() { state_.reset(); }
  /// Ends the span without recording it. For a root, that includes its descendants.
  void discard();

 private:
  struct State;
  struct Finish {
    void operator()(State* state) const;
  };
  void begin(const Context& parent, std::string_view name, Kind kind);

  std::unique_ptr<State, Finish> state_;
};

namespace detail {

boost::asio::awaitable<void> run_in(Context context, boost::asio::awaitable<void> work);

template <class T>
boost::asio::awaitable<void> store(boost::asio::awaitable<T> task, std::optional<T>& result) {
  result.emplace(co_await std::move(task));
}

template <class T>
boost::asio::awaitable<T> within(Context context, boost::asio::awaitable<T> task) {
  std::optional<T> result;
  co_await run_in(std::move(context), store(std::move(task), result));
  co_return std::move(result).value();
}

template <class T>
Task<T> spanned(std::string_view name, Task<T> task) {
  const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
  Span span(context_of(executor), name);
  Result<T> result = co_await std::move(task);
  span.note(result);
  co_return result;
}

}  // namespace detail

/// Runs `task` with `span` as its current span.
template <class T>
boost::asio::awaitable<T> within(const Span& span, boost::asio::awaitable<T> task) {
  if (!span) return task;
  return detail::within(span.context(), std::move(task));
}

/// Records `task` as a child of the current span. `name` must have static storage.
template <class T>
Task<T> spanned(std::string_view name, Task<T> task) {
  if (!is_on()) return task;
  return detail::spanned(name, std::move(task));
}

}  // namespace firn::trace

/// In a coroutine: assigns the context of its current span to `target`, unless tracing is off.
#define CO_TRACE_CONTEXT(target)                                                                         \
  do {                                                                                                   \
    if (::firn::trace::is_on()) {                                                                        \
      const ::boost::asio::any_io_executor firn_executor_ = co_await ::boost::asio::this_coro::executor; \
      (target) = ::firn::trace::context_of(firn_executor_);                                              \
    }                                                                                                    \
  } while (false)
