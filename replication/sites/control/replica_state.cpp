#include "control/replica_state.h"

#include <algorithm>
#include <string>
#include <utility>

#include "control/site_view.h"

namespace firn::replication {
namespace {

using metadata::BoundBucket;
using ProblemKind = metadata::Problem::Kind;
using RelationKind = metadata::Relation::Kind;

void set_state(ReplicaStatus& status, ReplicaState state, std::string problem) {
  status.state = state;
  status.problem = std::move(problem);
}

void set_in_sync(ReplicaStatus& status) {
  status.state = ReplicaState::in_sync;
  status.lag_changes = status.lag_bytes = status.lag_seconds = 0;
}

std::optional<std::uint64_t> seconds_between(UnixMs from_ms, UnixMs to_ms) {
  if (from_ms <= 0) return std::nullopt;
  return to_ms > from_ms ? static_cast<std::uint64_t>(to_ms - from_ms) / 1'000 : 0;
}

void measure_lag(const ReplicaEvidence& evidence, const BoundBucket& writer, const metadata::Relation& relation,
                 ReplicaStatus& status) {
  const BoundBucket& replica = *evidence.replica;
  const bool inspected = evidence.at_writer && evidence.at_writer->copy;
  const UnixMs now_ms = inspected ? evidence.at_writer->now_ms : evidence.writer_now_ms;
  if (relation.kind == RelationKind::forked) {
    const auto& terms = writer.binding.terms;
    const auto first =
        std::ranges::find_if(terms, [&](const auto& term) { return term.start.sequence >= relation.fork; });
    status.lag_changes = writer.head.sequence - std::min(writer.head.sequence, relation.fork);
    if (first != terms.end()) status.lag_seconds = seconds_between(first->start_ms, now_ms);
    return;
  }
  status.lag_changes = writer.head.sequence - std::min(writer.head.sequence, replica.head.sequence);
  status.lag_bytes = writer.total_bytes - std::min(writer.total_bytes, replica.total_bytes);
  // If the log no longer has the oldest missing change, the newest applied one bounds its age.
  const bool exact = inspected && evidence.at_writer->next_ms != 0;
  const UnixMs applied_ms = replica.head_ms != 0 ? replica.head_ms : replica.binding.terms.back().start_ms;
  status.lag_seconds = seconds_between(exact ? evidence.at_writer->next_ms : applied_ms, now_ms);
}

SyncProgress progress_of(const ReplicaEvidence& evidence) {
  SyncProgress progress;
  const BoundBucket* target = evidence.shadow != nullptr ? evidence.shadow : evidence.replica;
  if (target != nullptr && target->binding.sync) {
    progress = {.versions = target->binding.sync->versions, .bytes = target->binding.sync->bytes};
  }
  if (evidence.at_writer && evidence.at_writer->copy) {
    progress.total_versions = evidence.at_writer->versions;
    progress.total_bytes = evidence.at_writer->bytes;
  }
  return progress;
}

void judge_copy(const ReplicaEvidence& evidence, ReplicaStatus& status) {
  const BoundBucket& replica = *evidence.replica;
  // The replica may have passed the head in the writer's summary. The inspection is later than both summaries.
  const bool inspected = evidence.at_writer && evidence.at_writer->copy;
  const BoundBucket& writer = inspected ? *evidence.at_writer->copy : *evidence.writer;
  const metadata::Relation relation = metadata::relate(replica, writer);
  const bool scans = replica.binding.sync || evidence.shadow != nullptr;
  const bool unchecked = is_unchecked(replica.binding.problem);
  const bool forked = relation.kind == RelationKind::forked;
  const bool diverged =
      relation.kind == RelationKind::diverged ||
      (inspected && !forked && (relation.kind == RelationKind::ahead || evidence.at_writer->diverged));
  const metadata::Problem& problem = replica.binding.problem;

  const bool in_log = inspected && evidence.at_writer->next_ms != 0;
  const bool caught_up =
      replica.head == writer.head || (in_log && replica.head.sequence >= evidence.writer->head.sequence);
  if (!scans && !diverged && !forked && !unchecked && caught_up) return set_in_sync(status);
  if (!scans && (diverged || problem.kind == ProblemKind::diverged)) {
    return set_state(status, ReplicaState::diverged,
                     problem.kind == ProblemKind::diverged
                         ? problem.message
                         : "the replica has changes that the writer has lost; promote the replica, or discard them "
                           "with firn site resync");
  }
  if (!replica.binding.sync && !diverged && relation.kind != RelationKind::ahead) {
    measure_lag(evidence, writer, relation, status);
  }
  if (scans || forked || unchecked) status.sync = progress_of(evidence);
  if (problem.kind != ProblemKind::none && !unchecked) {
    set_state(status, problem.kind == ProblemKind::diverged ? ReplicaState::diverged : ReplicaState::stalled,
              problem.message);
  } else if (scans || forked || unchecked) {
    status.state = ReplicaState::syncing;
  } else if (relation.kind == RelationKind::ahead) {
    set_state(status, ReplicaState::unknown, "the writer has not confirmed the replica's position");
    status.unknown_since_ms = evidence.writer_now_ms;
  } else {
    status.state = ReplicaState::behind;
  }
}

}  // namespace

bool is_in_sync(const ReplicaEvidence& evidence) {
  return evidence.writer != nullptr && is_writer(*evidence.writer) && evidence.replica != nullptr &&
         !evidence.replica->binding.sync && evidence.shadow == nullptr &&
         !is_unchecked(evidence.replica->binding.problem) && evidence.replica->head == evidence.writer->head;
}

void judge_replica(const ReplicaEvidence& evidence, ReplicaStatus& status) {
  if (is_in_sync(evidence)) return set_in_sync(status);
  if (evidence.writer == nullptr) {
    if (evidence.deleted) return set_state(status, ReplicaState::behind, "the writer has deleted the bucket");
    return set_state(status, ReplicaState::diverged,
                     "the writer no longer has the bucket; promote the replica, or detach it with firn site remove");
  }
  if (!is_writer(*evidence.writer)) {
    if (const metadata::Problem& problem = evidence.writer->binding.problem; problem.kind != ProblemKind::none) {
      return set_state(status, ReplicaState::stalled, "the new writer accepts no writes yet: " + problem.message);
    }
    status.unknown_since_ms = evidence.writer_now_ms;
    return set_state(status, ReplicaState::unknown, "the writer is still catching up, and accepts no writes yet");
  }
  if (evidence.replica != nullptr) return judge_copy(evidence, status);
  if (evidence.lost_deletion) {
    return set_state(status, ReplicaState::diverged,
                     "the writer has restored a deleted bucket. To delete it again, run at the replica: firn site "
                     "promote --force. To replicate it, run there: firn site resync --bucket " +
                         evidence.writer->binding.name);
  }
  if (evidence.at_replica && evidence.at_replica->name_taken) {
    return set_state(status, ReplicaState::conflict,
                     "the site has another bucket of this name; nothing is copied until that one is deleted");
  }
  status.state = ReplicaState::syncing;
  status.sync = progress_of(evidence);
}

}  // namespace firn::replication
