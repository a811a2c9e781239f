#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>

#include "attempt.h"
#include "firn/base/gate.h"
#include "firn/base/trace.h"
#include "firn/jobs/job.h"
#include "job_metrics.h"
#include "schedule.h"

namespace firn::jobs {

/// Runs the steps of one job, for one metadata group, while it is active. A *term* is one period of being active.
///
/// Threads: io thread 0.
class Worker final : public Run {
 public:
  /// The loop runs inside `gate`.
  Worker(Job job, metadata::GroupId group, const Context& context, MetricRegistry& registry, Gate& gate);

  const Job& job() const { return job_; }
  Status status() const;
  void set_active(bool active);
  void wake();

  const Context& context() const override { return context_; }
  metadata::GroupId group() const override { return group_; }
  bool first() const override { return first_; }
  const metadata::EntryFence& fence() const override { return attempt_.fence; }
  bool stopping() const override { return term_ended_; }
  boost::asio::awaitable<void> pause(std::chrono::milliseconds duration) override;
  void set_progress(Progress progress) override;

  /// Around each step, and each pass within one.
  void begin();
  void end(const Result<Outcome>& outcome, std::chrono::milliseconds rest);

 private:
  boost::asio::awaitable<void> loop(Gate::Pass pass);
  void drop_attempt();
  /// Raises the attempt if necessary, then runs one step.
  Task<Outcome> step();
  void record(const Result<Outcome>& outcome, std::chrono::milliseconds duration);
  boost::asio::awaitable<void> sleep(boost::asio::steady_timer& timer, std::chrono::milliseconds duration) const;

  const Job job_;
  const metadata::GroupId group_;
  const Context& context_;
  Gate& gate_;
  JobMetrics metrics_;
  Schedule schedule_;
  Attempt attempt_;
  Status status_;
  trace::Span span_;
  std::chrono::steady_clock::time_point begun_;
  boost::asio::steady_timer between_steps_;
  boost::asio::steady_timer within_step_;
  bool active_ = false;
  bool looping_ = false;
  std::atomic<bool> term_ended_ = true;  // Stays set until the loop begins the next term, so an old step still sees it.
  bool first_ = true;
  bool woken_ = false;
};

}  // namespace firn::jobs
