#pragma once

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "firn/base/transfer_window.h"
#include "firn/metadata/changes.h"
#include "firn/push/replica.h"

namespace firn::push {

struct Item {
  enum class State : std::uint8_t {
    waiting,
    blocked,  ///< It must wait for a failure of an earlier batch.
    running,
    delivered,
    rejected,     ///< The target or the local drives rejected this version. Others may succeed.
    interrupted,  ///< By an outage.
  };
  /// The earlier items that must be delivered first, in addition to those with the same key.
  enum class Order : std::uint8_t {
    none,
    after_all_but_deletes,  ///< A delete marker of a data file. It may be in flight with others of its kind.
    after_all,              ///< A commit file, or its delete marker.
  };
  Delivery delivery;
  Order order = Order::none;
  State state = State::waiting;
  Error error = {};
  // For a change of the log.
  metadata::Position previous = {};
  std::uint64_t sequence = 0;
  Replica replica = {};  ///< Once it is delivered.
};

/// Delivers items in parallel, in order for each key, and reports the progress about once a second.
///
/// Threads: io thread 0. Memory: one transfer window.
class Batch {
 public:
  /// Makes it durable that the first `count` items are delivered or rejected.
  using Save = std::function<Task<>(std::size_t count)>;

  /// `save` never covers more than `rejections_max` rejected items.
  Batch(const Link& link, std::span<Item> items, std::size_t rejections_max, Save save);

  /// Returns the last saved count when no more items can start, or the first outage or error of `save`.
  Task<std::size_t> run();

 private:
  std::size_t finished_prefix() const;
  bool needs_save_before(std::size_t index) const;
  bool should_save() const;
  boost::asio::awaitable<void> save();
  void start_items();
  boost::asio::awaitable<void> run_item(Item& item, Budget::Share share);

  const Link& link_;
  const std::span<Item> items_;
  const std::size_t rejections_max_;
  const Save save_;
  std::vector<const Item*> same_key_;  ///< For each item the nearest earlier one with its key, or null.
  boost::asio::steady_timer wake_;
  Budget window_{kTransferWindowBytes};
  std::size_t running_ = 0;
  std::size_t rejections_ = 0;
  std::size_t saved_ = 0;
  std::chrono::steady_clock::time_point saved_at_ = std::chrono::steady_clock::now();
  std::optional<Error> failure_;
  bool can_save_ = true;
};

}  // namespace firn::push
