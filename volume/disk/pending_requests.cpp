#include "disk/pending_requests.h"

#include <cerrno>
#include <iterator>
#include <utility>

namespace firn::volume {

PendingRequests::Request& PendingRequests::add(DriveCalls& drive, Completion& waiter, ByteView memory, bool changes) {
  if (free_.empty()) free_.emplace_front();
  active_.splice(active_.end(), free_, free_.begin());
  Request& request = active_.back();
  request.waiter = &waiter;
  request.drive = &drive;
  request.memory = memory;
  request.changes = changes;
  request.since = steps_;
  request.place = std::prev(active_.end());
  if (!watching_) watch();
  return request;
}

void PendingRequests::complete(Request& request, std::int32_t result) {
  if (request.waiter == nullptr) {
    timed_out_.erase(request.place);
    return;
  }
  request.drive->end_request(request.changes);
  free_.splice(free_.begin(), active_, request.place);
  request.waiter->complete(result);
}

std::list<PendingRequests::Request> PendingRequests::abandon() {
  for (Request& request : active_) {
    if (!request.memory.empty()) request.held.emplace(request.memory);
  }
  timed_out_.splice(timed_out_.end(), active_);
  return std::exchange(timed_out_, {});
}

void PendingRequests::watch() {
  watching_ = true;
  timer_.expires_after(timeout_ / kPatienceSteps);
  timer_.async_wait([this](const boost::system::error_code& ended) {
    if (ended) return;
    ++steps_;
    time_out_overdue();
    watching_ = false;
    if (!active_.empty()) watch();
  });
}

void PendingRequests::time_out_overdue() {
  for (auto next = active_.begin(); next != active_.end();) {
    Request& request = *next++;
    const std::uint64_t answers = request.drive->answers(request.changes);
    const bool progress = std::exchange(request.answers, answers) != answers;
    if (progress || request.drive->transfers(request.changes).waits_for_thread()) request.since = steps_;
    if (steps_ - request.since <= kPatienceSteps) continue;
    if (!request.memory.empty()) request.held.emplace(request.memory);
    request.lock = request.drive->lock();
    timed_out_.splice(timed_out_.end(), active_, request.place);
    give_up_on_call();
    std::exchange(request.waiter, nullptr)->complete(-ETIME);
  }
}

}  // namespace firn::volume
