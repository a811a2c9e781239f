#include "firn/base/trace.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/execution.hpp>
#include <boost/asio/prefer.hpp>
#include <boost/asio/query.hpp>
#include <boost/asio/require.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <cstring>
#include <mutex>
#include <random>
#include <span>
#include <typeinfo>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"

namespace firn::trace {

/// A root and its descendants in this process.
struct detail::Tree {
  enum class Stage : std::uint8_t { open, exported, discarded };

  TraceId trace{};
  bool serves_request = false;
  std::atomic<std::size_t> descendants = 0;
  std::mutex mutex;
  Stage stage = Stage::open;     // Under `mutex`.
  std::vector<Record> finished;  // Under `mutex`.
};

struct Span::State {
  std::shared_ptr<detail::Tree> tree;
  Record record;
  std::chrono::steady_clock::time_point begun = std::chrono::steady_clock::now();
  bool is_root = false, is_discarded = false;
};

namespace {

namespace asio = boost::asio;
namespace execution = asio::execution;
using Stage = detail::Tree::Stage;

std::atomic<unsigned> sampled_percent = 100;

std::uint64_t random_id() {
  thread_local std::mt19937_64 generator = [] {
    std::array<std::uint32_t, 4> seed{};
    fill_random(std::as_writable_bytes(std::span(seed)));
    std::seed_seq sequence(seed.begin(), seed.end());
    return std::mt19937_64(sequence);
  }();
  return std::max<std::uint64_t>(generator(), 1);
}

Record new_record(const TraceId& trace, std::uint64_t parent, std::string_view name, Kind kind) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {.trace = trace,
          .id = random_id(),
          .parent = parent,
          .kind = kind,
          .name = std::string(name),
          .start_unix_ns = std::chrono::nanoseconds(now).count()};
}

/// Passes all work to another executor, and carries a span.
struct TracedExecutor {
  asio::any_io_executor inner;
  Context context;

  asio::execution_context& query(execution::context_t property) const noexcept { return asio::query(inner, property); }
  TracedExecutor require(execution::blocking_t::never_t property) const {
    return {asio::require(inner, property), context};
  }
  TracedExecutor prefer(execution::blocking_t::possibly_t property) const { return preferring(property); }
  TracedExecutor prefer(execution::outstanding_work_t::tracked_t property) const { return preferring(property); }
  TracedExecutor prefer(execution::outstanding_work_t::untracked_t property) const { return preferring(property); }
  TracedExecutor prefer(execution::relationship_t::fork_t property) const { return preferring(property); }
  TracedExecutor prefer(execution::relationship_t::continuation_t property) const { return preferring(property); }

  template <class Property>
  TracedExecutor preferring(Property property) const {
    return {asio::prefer(inner, property), context};
  }
  template <class Function>
  void execute(Function function) const {
    inner.execute(std::move(function));
  }
  bool operator==(const TracedExecutor& other) const noexcept {
    return inner == other.inner && context.span == other.context.span;
  }
};

const TracedExecutor* as_traced(const asio::any_io_executor& executor) {
  return executor.target_type() == typeid(TracedExecutor) ? executor.target<TracedExecutor>() : nullptr;
}

}  // namespace

std::optional<Parent> parse_traceparent(std::string_view header) {
  constexpr std::string_view kShape = "00-00000000000000000000000000000000-0000000000000000-00";
  const auto fits = [](char shape, char c) {
    return shape == '-' ? c == '-' : (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
  };
  if (!std::ranges::equal(kShape, header.substr(0, kShape.size()), fits) || header.starts_with("ff")) return {};
  // A later version may have further fields.
  if (header.size() > kShape.size() && (header.starts_with("00") || header[kShape.size()] != '-')) return {};
  Parent parent{.span = parse_number<std::uint64_t, 16>(header.substr(36, 16)).value_or(0),
                .sampled = (parse_number<unsigned, 16>(header.substr(53, 2)).value_or(0) & 1U) != 0};
  std::string bytes;
  from_hex(header.substr(3, 32), bytes);
  std::ranges::copy(bytes, parent.trace.begin());
  if (parent.span == 0 || parent.trace == TraceId{}) return {};
  return parent;
}

std::string to_string(const TraceId& trace) { return to_hex(std::string(trace.begin(), trace.end())); }

void install(Sink* sink, unsigned percent) {
  sampled_percent = percent;
  detail::installed_sink = sink;
}

std::optional<Parent> Context::as_parent() const {
  if (!tree || !tree->serves_request) return std::nullopt;
  return Parent{tree->trace, span};
}

Context context_of(const asio::any_io_executor& executor) {
  const TracedExecutor* const traced = as_traced(executor);
  return traced != nullptr ? traced->context : Context{};
}

asio::any_io_executor with_context(const asio::any_io_executor& executor, Context context) {
  const TracedExecutor* const traced = as_traced(executor);
  const asio::any_io_executor& inner = traced != nullptr ? traced->inner : executor;
  if (!context) return inner;
  return TracedExecutor{inner, std::move(context)};
}

asio::awaitable<void> detail::run_in(Context context, asio::awaitable<void> work) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  const asio::any_io_executor traced = with_context(executor, std::move(context));
  co_await asio::co_spawn(traced, std::move(work), asio::use_awaitable);
}

Span Span::root(std::string_view name, Kind kind, const std::optional<Parent>& parent) {
  Span span;
  if (!is_on() || !(parent ? parent->sampled : random_id() % 100 < sampled_percent)) return span;
  auto tree = std::make_shared<detail::Tree>();
  tree->serves_request = kind == Kind::server;
  if (parent) {
    tree->trace = parent->trace;
  } else {
    const std::array halves{random_id(), random_id()};
    std::memcpy(tree->trace.data(), halves.data(), tree->trace.size());
  }
  Record record = new_record(tree->trace, parent ? parent->span : 0, name, kind);
  span.state_.reset(new State{.tree = std::move(tree), .record = std::move(record), .is_root = true});
  return span;
}

void Span::begin(const Context& parent, std::string_view name, Kind kind) {
  if (parent.tree->descendants.fetch_add(1, std::memory_order_relaxed) >= kSpansPerRootMax) return;
  state_.reset(new State{.tree = parent.tree, .record = new_record(parent.tree->trace, parent.span, name, kind)});
}

Context Span::context() const { return state_ ? Context{state_->tree, state_->record.id} : Context{}; }

void Span::set(std::string_view key, std::string_view value) {
  if (state_ && !value.empty()) state_->record.attributes.emplace_back(key, std::string(value));
}

void Span::set(std::string_view key, std::int64_t value) {
  if (state_) state_->record.attributes.emplace_back(key, value);
}

void Span::rename(std::string_view name) {
  if (state_) state_->record.name = name;
}

void Span::fail(std::string_view reason) {
  if (state_) state_->record.error = reason;
}

void Span::discard() {
  if (state_) state_->is_discarded = true;
  end();
}

void Span::Finish::operator()(State* state) const {
  const std::unique_ptr<State> owned(state);
  detail::Tree& tree = *state->tree;
  Record& record = state->record;
  const std::chrono::nanoseconds duration = std::chrono::steady_clock::now() - state->begun;
  record.end_unix_ns = record.start_unix_ns + duration.count();
  if (const std::size_t begun = tree.descendants; state->is_root && begun > kSpansPerRootMax) {
    record.attributes.emplace_back("firn.spans_omitted", static_cast<std::int64_t>(begun - kSpansPerRootMax));
  }
  std::vector<Record> spans;
  {
    const std::lock_guard lock(tree.mutex);
    if (state->is_root) tree.stage = state->is_discarded ? Stage::discarded : Stage::exported;
    if (!state->is_discarded) tree.finished.push_back(std::move(record));
    if (tree.stage == Stage::open) return;
    spans.swap(tree.finished);
    if (tree.stage == Stage::discarded) return;
  }
  if (Sink* const sink = detail::installed_sink) sink->accept(std::move(spans));
}

}  // namespace firn::trace
