#include "worker.h"

#include <boost/asio/redirect_error.hpp>
#include <cstdlib>
#include <exception>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/wait_on.h"
#include "firn/jobs/passes.h"

namespace firn::jobs {
namespace {

/// Prometheus reserves the label `job` for the scrape.
MetricLabels labels_of(const Job& job, metadata::GroupId group) {
  MetricLabels labels{{"job_name", job.name}};
  if (job.scope == Scope::group_leader) labels.emplace_back("group", std::to_string(group.value));
  return labels;
}

std::string describe(const Error& failure) {
  const std::string code(firn::to_string(failure.code));
  return failure.detail.empty() ? code : code + ": " + failure.detail;
}

/// Rises with every command that this node applies. A group's job reads only its group and group 0.
std::uint64_t count_changes(metadata::Client& client, Scope scope, metadata::GroupId own) {
  std::uint64_t changes = 0;
  for (metadata::GroupId group; group.value < client.groups(); ++group.value) {
    if (scope == Scope::group_leader && group != own && group.value != 0) continue;
    changes += client.group(group).generation(metadata::Watched::anything);
  }
  return changes;
}

}  // namespace

Worker::Worker(Job job, metadata::GroupId group, const Context& context, MetricRegistry& registry, Gate& gate)
    : job_(std::move(job)),
      group_(group),
      context_(context),
      gate_(gate),
      metrics_(registry, labels_of(job_, group)),
      schedule_(job_),
      status_{.name = job_.name, .scope = job_.scope},
      between_steps_(context.runtime.io(0)),
      within_step_(context.runtime.io(0)) {
  if (job_.scope == Scope::group_leader) status_.group = group;
}

Status Worker::status() const {
  Status status = status_;
  if (looping_) {
    status.attempt = attempt_.number;
  } else {
    status.state = gate_.closed() ? State::stopped : State::standby;
    status.progress = {};
  }
  return status;
}

void Worker::set_active(bool active) {
  if (std::exchange(active_, active) == active) return;
  metrics_.set_active(active);
  if (!active) {
    term_ended_ = true;
    between_steps_.cancel();
    within_step_.cancel();
  } else if (!looping_ && gate_.enter()) {
    looping_ = true;
    spawn_quiet(context_.runtime.io(0), loop(Gate::Pass(gate_)));
  }
}

void Worker::wake() {
  woken_ = true;
  between_steps_.cancel();
}

boost::asio::awaitable<void> Worker::pause(std::chrono::milliseconds duration) { return sleep(within_step_, duration); }

void Worker::set_progress(Progress progress) {
  status_.progress = progress;
  if (active_) metrics_.set_progress(progress);
}

boost::asio::awaitable<void> Worker::sleep(boost::asio::steady_timer& timer, std::chrono::milliseconds duration) const {
  if (stopping()) co_return;
  boost::system::error_code ignored;
  timer.expires_after(duration);
  co_await timer.async_wait(boost::asio::redirect_error(boost::asio::use_awaitable, ignored));
}

boost::asio::awaitable<void> Worker::loop([[maybe_unused]] Gate::Pass pass) {
  bool continues = false;
  while (active_) {
    if (term_ended_.exchange(false)) {
      schedule_ = Schedule(job_);
      drop_attempt();
      continues = false;
    }
    woken_ = false;
    if (!continues) set_progress({});
    begin();
    const std::uint64_t changes = count_changes(context_.metadata, job_.scope, group_);
    const UnixMs begun_ms = context_.clock.now_unix_ms();
    const Result<Outcome> outcome = co_await trace::within(span_, step());
    // Another node has raised the attempt. If this node is still the leader after the back-off, it takes over again.
    if (outcome.code() == Errc::stale_attempt) drop_attempt();
    continues = outcome && outcome->kind == Outcome::Kind::more;
    const auto rest = outcome ? schedule_.after(outcome->kind) : schedule_.after_failure();
    end(outcome, rest);
    if (woken_) continue;
    co_await sleep(between_steps_, rest);
    // By the wall clock, since due times are, and it may jump.
    const auto is_quiet = [&] { return std::abs(context_.clock.now_unix_ms() - begun_ms) < outcome->quiet.count(); };
    while (outcome && is_quiet() && !woken_ && !stopping() && changes != 0 &&
           changes == count_changes(context_.metadata, job_.scope, group_)) {
      // The step would have succeeded. Otherwise a later failure would seem to have lasted since the last real one.
      const UnixMs now_ms = context_.clock.now_unix_ms();
      status_.last_success_ms = now_ms;
      ++status_.runs;
      metrics_.count_skipped(now_ms);
      status_.next_run_ms = now_ms + rest.count();
      co_await sleep(between_steps_, rest);
    }
  }
  status_.next_run_ms.reset();
  looping_ = false;
}

void Worker::begin() {
  status_.state = State::running;
  status_.next_run_ms.reset();
  begun_ = context_.clock.steady_now();
  span_.discard();
  if (trace::is_on()) span_ = trace::Span::root("job " + job_.name, trace::Kind::internal);
}

void Worker::end(const Result<Outcome>& outcome, std::chrono::milliseconds rest) {
  record(outcome, std::chrono::duration_cast<std::chrono::milliseconds>(context_.clock.steady_now() - begun_));
  span_.note(outcome);
  if (outcome) span_.set("firn.result", outcome->reason);
  if (stopping() || (outcome && outcome->kind == Outcome::Kind::idle)) span_.discard();
  span_.end();
  status_.state = outcome ? State::waiting : State::backoff;
  status_.next_run_ms = context_.clock.now_unix_ms() + rest.count();
}

void begin_pass(Run& run) { dynamic_cast<Worker&>(run).begin(); }

void end_pass(Run& run, const Result<Outcome>& outcome, std::chrono::milliseconds rest) {
  dynamic_cast<Worker&>(run).end(outcome, rest);
}

void Worker::drop_attempt() {
  attempt_ = no_attempt(job_.name, group_);
  first_ = true;
}

Task<Outcome> Worker::step() {
  Result<Outcome> outcome = Errc::cancelled;
  try {
    if (job_.fenced && job_.scope != Scope::node && attempt_.number == 0) {
      CO_TRY_LET(attempt_, co_await raise_attempt(*this, attempt_));
    }
    if (stopping()) co_return outcome;
    outcome = co_await job_.step(*this);
  } catch (const std::exception& thrown) {
    outcome = error(Errc::internal, thrown.what());
  }
  first_ = false;
  co_return outcome;
}

void Worker::record(const Result<Outcome>& outcome, std::chrono::milliseconds duration) {
  LastStep last{.finished_ms = context_.clock.now_unix_ms(), .duration = duration};
  ++status_.runs;
  if (stopping()) {
    last.result = StepResult::cancelled;
    last.reason = gate_.closed() ? "the node is stopping" : "this node lost the leadership";
  } else if (outcome) {
    last.result = outcome->kind == Outcome::Kind::idle ? StepResult::idle : StepResult::worked;
    last.reason = outcome->reason;
    status_.last_success_ms = last.finished_ms;
  } else {
    last.result = StepResult::failed;
    last.reason = describe(outcome.error());
    ++status_.failures;
    // A failure that repeats is logged once. A missing leader is expected during an election, and a cancelled transfer
    // during a stop.
    const bool expected = outcome.code() == Errc::durability_unavailable || outcome.code() == Errc::cancelled;
    const auto level = expected ? log::Level::info : log::Level::warn;
    if (!status_.last || status_.last->reason != last.reason)
      log::at(level, "job {} failed: {}", job_.name, last.reason);
  }
  metrics_.count(last);
  status_.last = std::move(last);
}

}  // namespace firn::jobs
