#include "follower/pipeline.h"

#include <algorithm>
#include <utility>
#include "firn/base/invariant.h"
#include "firn/base/try.h"

namespace firn::replication::follower {
namespace {

/// Commands in flight share their syncs. The node's limit leaves room in the log's queue for its own clients.
constexpr std::size_t kCommitsPerBucketMax = 256;
constexpr std::size_t kCommitsPerNodeMax = 1024;
/// One page is read while another waits for its bodies, and a third commits.
constexpr std::size_t kQueuedStepsMax = 2500;
constexpr std::size_t kQueuedBytesMax = 10 << 20;

template <class Command>
Task<> execute_command(metadata::Client& client, Command& command) {
  CO_TRY(co_await client.execute(std::move(command)));
  co_return Unit{};
}

std::uint64_t transfer_bytes_of(const Step& step) { return step.wanted ? step.wanted->size_bytes : 0; }

Result<> check_body(const Plan& plan, const Step& step) {
  TRY(FIRN_INVARIANT(step.transfers == 0 && !step.failure));
  // Only an operator or the catch-up of a full replica may leave a version without its bytes.
  return FIRN_INVARIANT(!step.body.hole || plan.catch_up || (step.wanted && plan.skipped == step.wanted->name));
}

}  // namespace

Pipeline::Pipeline(Resources& shared, std::shared_ptr<Gate> gate, Plan parameters)
    : resources(shared),
      plan(std::move(parameters)),
      changed(shared.services.runtime.io(0).get_executor()),
      gate_(std::move(gate)) {}

std::string Pipeline::folder_of(std::string_view key) const {
  return std::to_string(bucket().value) + ' ' + std::string(key.substr(0, key.rfind('/') + 1));
}

void Pipeline::abort() {
  aborted_ = true;
  changed.notify();
}

void Pipeline::push(Step step) {
  step.memory = resources.memory.take(static_cast<std::int64_t>(step.memory_bytes));
  memory_bytes_ += step.memory_bytes;
  transfer_bytes_ += transfer_bytes_of(step);
  steps_.push_back(std::make_shared<Step>(std::move(step)));
  changed.notify();
}

bool Pipeline::has_room() const {
  if (plan.cautious && progress.commits == 0) return steps_.empty();
  return steps_.size() < kQueuedStepsMax && memory_bytes_ < kQueuedBytesMax &&
         transfer_bytes_ < kQueuedTransferBytesMax;
}

void Pipeline::end(Result<> outcome) {
  outcome_ = std::move(outcome);
  changed.notify();
}

std::shared_ptr<Step> Pipeline::next_to_fetch() const {
  if (fetch_failed_ || fetched_ == steps_.size()) return nullptr;
  if (plan.cautious && fetched_ > progress.commits) return nullptr;
  return steps_[fetched_];
}

void Pipeline::pass_on() {
  ++fetched_;
  changed.notify();
}

void Pipeline::fail(Step& step, Error failure) {
  if (!step.failure) step.failure = std::move(failure);
  fetch_failed_ = true;
  changed.notify();
}

const Step* Pipeline::last_change_of(const std::string& key) const {
  const std::size_t hash = std::hash<std::string>{}(key);
  for (std::size_t i = fetched_; i-- > 0;) {
    const auto& hashes = steps_[i]->key_hashes;
    if (std::ranges::find(hashes, hash) != hashes.end()) return steps_[i].get();
  }
  return nullptr;
}

boost::asio::awaitable<void> Pipeline::execute(std::shared_ptr<Pipeline> self, std::shared_ptr<Step> step) {
  Resources& resources = self->resources;
  Result<> result = check_body(self->plan, *step);
  const bool shares = step->body.shared.has_value();
  std::size_t changes = 0;
  if (auto* replay = std::get_if<metadata::ReplayChanges>(&step->command)) {
    changes = replay->changes.size();
    replay->body = std::move(step->body);
  } else if (auto* version = std::get_if<metadata::SyncVersion>(&step->command)) {
    changes = 1;
    version->body = std::move(step->body);
  }
  const auto start = [&resources](auto& command) { return execute_command(resources.services.metadata, command); };
  if (result) result = co_await std::visit(start, step->command);
  if (result) {
    if (step->committed) step->committed();
    resources.changes.add(changes);
    if (const auto& wanted = step->wanted; wanted && wanted->fed.delivery == Delivery::delta) {
      resources.delta_bases.put(self->folder_of(wanted->name.key), wanted->name);
    }
    if (shares) resources.shared_bytes.add(transfer_bytes_of(*step));
  } else {
    self->commit_failed_ = true;
    self->fail(*step, std::move(result).error());
  }
  step->done = true;
  --self->in_flight_;
  --resources.commits;
  self->changed.notify();
}

// The commands start in order on one thread, and the log keeps the order of proposals. If one overtakes another all the
// same, it is rejected.
void Pipeline::submit_ready_steps() {
  while (!commit_failed_ && submitted_ < fetched_) {
    const std::shared_ptr<Step>& step = steps_[submitted_];
    if (step->transfers > 0 || step->failure) return;
    if (in_flight_ >= kCommitsPerBucketMax || (in_flight_ > 0 && resources.commits >= kCommitsPerNodeMax)) return;
    ++submitted_;
    ++in_flight_;
    ++resources.commits;
    spawn(execute(shared_from_this(), step));
  }
}

void Pipeline::pop_committed_steps() {
  bool popped = false;
  while (!steps_.empty() && steps_.front()->done && !steps_.front()->failure) {
    const Step& step = *steps_.front();
    ++progress.commits;
    if (step.scans()) ++progress.scan_commits;
    memory_bytes_ -= step.memory_bytes;
    transfer_bytes_ -= transfer_bytes_of(step);
    steps_.pop_front();
    --submitted_;
    --fetched_;
    popped = true;
  }
  if (popped) changed.notify();
}

Task<bool> Pipeline::commit(std::function<bool()> pause) {
  for (;;) {
    pop_committed_steps();
    if (gate_->closed()) aborted_ = true;
    if (!aborted_) submit_ready_steps();
    if (pause && pause()) co_return true;
    if (in_flight_ == 0) {
      if (aborted_) co_return Errc::cancelled;
      // Pieces under way may finish, so that the next attempt need not fetch them again.
      const Step* front = failed_step();
      if (front && front->failure && front->transfers == 0) co_return *front->failure;
      if (!front && outcome_) {
        if (!*outcome_) co_return outcome_->error();
        co_return false;
      }
    }
    co_await changed.wait();
  }
}

}  // namespace firn::replication::follower
