#include "firn/push/batch.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <exception>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/base/wait_on.h"

namespace firn::push {
namespace {

namespace asio = boost::asio;
using Order = Item::Order;
using State = Item::State;
using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::seconds kSaveInterval{1};

std::int64_t cost_of(const Link& link, const Item& item) {
  const metadata::Object& version = item.delivery.version;
  if (is_sent_in_parts(version)) return kPartsAtOnce * kStreamCostBytes;
  return link.destination.cost_of(version.size_bytes);
}

bool is_rejection(Errc code) {
  using enum Errc;
  return code == invalid_request || code == invalid_argument || code == access_denied || code == not_implemented ||
         code == invalid_object_state || code == corrupt;
}

bool is_marker(const Item& item) { return item.delivery.version.delete_marker; }

bool writes_commit_file(const Item& item) { return item.order == Order::after_all && !is_marker(item); }

/// The target must receive the versions of a key in order, and a table's commit after the files that it names.
Result<> check_delivery_order(std::span<const Item> items, const Item& item) {
  for (const Item& earlier : std::span(items.data(), &item)) {
    if (earlier.state == State::delivered) continue;
    const bool both_delete = item.order == Order::after_all_but_deletes && earlier.order == item.order;
    TRY(FIRN_INVARIANT((item.order == Order::none || both_delete) && earlier.delivery.key != item.delivery.key));
  }
  return Unit{};
}

Task<> deliver_item(const Link& link, Item& item) {
  CO_TRY_LET(item.replica, co_await deliver(link, item.delivery));
  co_return Unit{};
}

}  // namespace

Batch::Batch(const Link& link, std::span<Item> items, std::size_t rejections_max, Save save)
    : link_(link), items_(items), rejections_max_(rejections_max), save_(std::move(save)), wake_(link.runtime.io(0)) {
  std::unordered_map<std::string_view, const Item*> last;
  same_key_.reserve(items.size());
  for (const Item& item : items) same_key_.push_back(std::exchange(last[item.delivery.key], &item));
}

Task<std::size_t> Batch::run() {
  for (;;) {
    while (should_save()) co_await save();
    if (!failure_ && link_.stopping()) failure_ = error(Errc::cancelled);
    start_items();
    if (running_ == 0) break;
    boost::system::error_code ignored;
    wake_.expires_after(kSaveInterval);
    co_await wake_.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  if (can_save_ && finished_prefix() > saved_) co_await save();
  if (failure_) co_return *failure_;
  co_return saved_;
}

std::size_t Batch::finished_prefix() const {
  std::size_t count = 0;
  for (std::size_t rejected = 0; count < items_.size(); ++count) {
    const State state = items_[count].state;
    if (state == State::rejected ? ++rejected > rejections_max_ : state != State::delivered) break;
  }
  return count;
}

/// After a crash, unsaved items are sent again. A deleted object must not return, nor an old commit file once its data
/// files are deleted.
bool Batch::needs_save_before(std::size_t index) const {
  if (!is_marker(items_[index])) return false;
  const Item* const same_key = same_key_[index];
  if (same_key != nullptr && !is_marker(*same_key) && same_key >= items_.data() + saved_) return true;
  return std::ranges::any_of(items_.subspan(saved_, index - saved_), writes_commit_file);
}

bool Batch::should_save() const {
  const std::size_t count = finished_prefix();
  if (!can_save_ || count == saved_) return false;
  return SteadyClock::now() - saved_at_ >= kSaveInterval || (count < items_.size() && needs_save_before(count));
}

asio::awaitable<void> Batch::save() {
  const std::size_t count = finished_prefix();
  Result<> stored;
  // The running items refer to this object, so no exception may leave `run`.
  try {
    stored = co_await save_(count);
  } catch (const std::exception& thrown) {
    stored = error(Errc::internal, thrown.what());
  }
  saved_at_ = SteadyClock::now();
  can_save_ = stored.has_value();
  if (stored) saved_ = count;
  if (!stored) failure_ = stored.error();
}

void Batch::start_items() {
  if (failure_ || rejections_ > rejections_max_) return;
  bool all_delivered = true, only_deletes_pending = true;
  for (std::size_t i = 0; i < items_.size(); ++i) {
    Item& item = items_[i];
    const bool is_delete = item.order == Order::after_all_but_deletes;
    const bool is_next = is_delete ? only_deletes_pending : all_delivered;
    if (item.state != State::delivered) {
      all_delivered = false;
      if (!is_delete || item.state == State::rejected) only_deletes_pending = false;
    }
    if (item.state != State::waiting) continue;
    if (same_key_[i] != nullptr && same_key_[i]->state != State::delivered) continue;
    if (item.order != Order::none && (!is_next || needs_save_before(i))) continue;
    const std::int64_t cost = cost_of(link_, item);
    if (!window_.has(cost)) return;
    ++running_;
    item.state = State::running;
    spawn_quiet(link_.runtime.io(0), run_item(item, window_.take(cost)));
  }
}

asio::awaitable<void> Batch::run_item(Item& item, Budget::Share share) {
  // Locals are destroyed before `run` can continue.
  const Budget::Share of_bucket = std::move(share);
  // spawn_quiet may run this inside start_items.
  co_await asio::post(link_.runtime.io(0), asio::use_awaitable);
  const Budget::Share of_target = co_await link_.destination.window().acquire(cost_of(link_, item));
  Result<> done = check_delivery_order(items_, item);
  if (done && link_.stopping()) done = error(Errc::cancelled);
  if (done) done = co_await without_exceptions(deliver_item(link_, item));
  if (done) {
    item.state = State::delivered;
  } else if (is_rejection(done.error().code)) {
    item.state = State::rejected;
    item.error = done.error();
    ++rejections_;
  } else {
    item.state = State::interrupted;
    if (!failure_) failure_ = done.error();
  }
  --running_;
  wake_.cancel();
}

}  // namespace firn::push
