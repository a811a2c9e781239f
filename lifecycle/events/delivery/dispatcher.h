#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "firn/base/gate.h"
#include "firn/metadata/changes.h"
#include "sender.h"
#include "target_metrics.h"

namespace firn::events {

/// Starts delivery rounds for the buckets that have a backlog. Each target has its own slots and connection, so a
/// target that hangs delays no other.
///
/// Threads: the one of `context`.
/// Memory: a few rounds for each target, and some bytes for each bucket with a backlog.
class Dispatcher {
 public:
  Dispatcher(boost::asio::io_context& context, metadata::Client& metadata, std::string region);

  /// Finds the backlogs of a group, updates its metrics and starts rounds. Does not wait for them. Returns the number
  /// of backlogs whose target is not failing. A group that is not polled for some seconds is dropped.
  Task<std::size_t> poll(metadata::GroupId group);
  /// Aborts the rounds, and waits for them.
  boost::asio::awaitable<void> stop();

 private:
  using Time = std::chrono::steady_clock::time_point;

  struct Backlog {
    Time polled;
    Time due;  ///< The earliest is served first.
    unsigned failures = 0;
    bool running = false;
  };
  struct Lane {
    explicit Lane(const std::string& name) : counters(name) {}
    TargetCounters counters;
    std::optional<Target> target;
    std::shared_ptr<Sender> sender;  ///< Rounds keep it while the target is replaced.
    std::map<BucketId, Backlog> backlogs;
    std::map<metadata::GroupId, LagGauges> lag;
    std::size_t running = 0;
  };
  using Lanes = std::map<std::string, Lane>;

  Task<> load_targets();
  void set_target(Lane& lane, std::optional<Target> target);
  void start_rounds(Lanes::value_type& named);
  boost::asio::awaitable<void> run_round(Gate::Pass pass, Lanes::value_type& named, BucketId bucket);
  boost::asio::awaitable<void> expire(Gate::Pass pass);

  boost::asio::io_context& context_;
  metadata::Client& metadata_;
  const std::string region_;
  Gate gate_;
  boost::asio::steady_timer expiry_;
  bool expiring_ = false;
  Lanes lanes_;
  std::map<metadata::GroupId, Time> polled_;
  Time targets_loaded_;
};

}  // namespace firn::events
