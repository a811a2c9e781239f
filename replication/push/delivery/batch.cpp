#include "batch.h"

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
using State = Item::State;
using SteadyClock = std::chrono::steady_clock;

/// 16 small objects at once, or 8 streams of larger ones.
constexpr std::size_t kLoadMax = 16;
constexpr std::uint64_t kSmallBytesMax = 1 << 20;
constexpr std::chrono::seconds kSaveInterval{1};

std::size_t load_of(const Item& item) {
  const metadata::Object& version = item.delivery.version;
  if (is_sent_in_parts(version)) return 2 * kPartsAtOnce;
  return version.size_bytes > kSmallBytesMax ? 2 : 1;
}

bool is_rejection(Errc code) {
  using enum Errc;
  return code == invalid_request || code == invalid_argument || code == access_denied || code == not_implemented ||
         code == invalid_object_state || code == corrupt;
}

bool is_marker(const Item& item) { return item.delivery.version.delete_marker; }

/// The target must receive the versions of a key in order, and a table's commit after the files that it names.
Result<> check_delivery_order(std::span<const Item> items, const Item& item) {
  for (const Item& earlier : std::span(items.data(), &item)) {
    if (earlier.state == State::delivered) continue;
    TRY(FIRN_INVARIANT(!item.barrier && earlier.delivery.key != item.delivery.key));
  }
  return Unit{};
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
    if (load_ == 0) break;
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

/// After a crash, unsaved items are sent again. An old commit file must not return once its data files are deleted.
bool Batch::needs_save_before(std::size_t index) const {
  const Item& item = items_[index];
  return item.barrier && is_marker(item) && !std::ranges::all_of(items_.subspan(saved_, index - saved_), is_marker);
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
  bool all_delivered = true;
  for (std::size_t i = 0; i < items_.size(); ++i) {
    Item& item = items_[i];
    const bool is_next = all_delivered;
    all_delivered = all_delivered && item.state == State::delivered;
    if (item.state != State::waiting) continue;
    if (same_key_[i] != nullptr && same_key_[i]->state != State::delivered) continue;
    if (item.barrier && (!is_next || needs_save_before(i))) continue;
    if (load_ + load_of(item) > kLoadMax) return;
    load_ += load_of(item);
    item.state = State::running;
    spawn_quiet(link_.runtime.io(0), run_item(item));
  }
}

asio::awaitable<void> Batch::run_item(Item& item) {
  // spawn_quiet may run this inside start_items.
  co_await asio::post(link_.runtime.io(0), asio::use_awaitable);
  Result<> done = check_delivery_order(items_, item);
  try {
    if (done) done = co_await deliver(link_, item.delivery);
  } catch (const std::exception& thrown) {
    done = error(Errc::internal, thrown.what());
  }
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
  load_ -= load_of(item);
  wake_.cancel();
}

}  // namespace firn::push
