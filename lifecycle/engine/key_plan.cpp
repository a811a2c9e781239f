#include "key_plan.h"

#include <algorithm>
#include <utility>

#include "firn/base/invariant.h"
#include "firn/base/try.h"
#include "firn/metadata/system_prefix.h"

namespace firn::lifecycle {
namespace {

using metadata::DueQueue;
using metadata::TableClaim;

/// Dropping a table sends no hint for the files that it did not pin.
constexpr UnixMs kDaysBetweenLocatedChecks = 7;
/// A key with this many versions is evaluated at most once a day because of writes, a smaller one proportionally more
/// often. So a busy key with a long history cannot keep the worker reading.
constexpr std::uint64_t kVersionsPerQuietDay = 1'000'000;

bool is_expiry_of_current(const Step& step) { return step.action.kind == Action::Kind::expire_current; }

Result<> check_expired(const metadata::KeyedVersion& found, const Step& step, UnixMs day_ms, UnixMs now_ms) {
  const Rule& rule = *step.action.rule;
  const auto have_passed = [&](std::optional<std::uint32_t> days, UnixMs since_ms) {
    return days && since_ms + *days * day_ms <= now_ms;
  };
  if (found.latest) {
    const bool is_past_date = rule.expiration_date_ms && *rule.expiration_date_ms <= now_ms;
    return FIRN_INVARIANT(is_past_date || have_passed(rule.expiration_days, found.object.modified_ms));
  }
  TRY(FIRN_INVARIANT(have_passed(rule.noncurrent_expiration_days, found.object.noncurrent_since_ms)));
  return FIRN_INVARIANT(step.version.newer_noncurrent_min >= rule.newer_noncurrent_versions);
}

}  // namespace

std::uint32_t newer_noncurrent_at(std::uint64_t position) {
  return static_cast<std::uint32_t>(std::clamp<std::uint64_t>(position, 1, UINT32_MAX) - 1);
}

KeyPlan::KeyPlan(const metadata::DueKey& due, DueQueue queue, const Evaluator& evaluator, const Pace& pace,
                 UnixMs now_ms)
    : pace_(pace), key_(due.key), revision_(due.revision), progress_(due.progress.value_or(metadata::DueProgress{})) {
  if (queue == DueQueue::uploads) {
    plan_uploads(due, evaluator, now_ms);
  } else if (due.claim == TableClaim::undecided) {
    // At a replica a table stays undecided, so the items of its deleted files must go.
    if (!due.versions.empty()) revisit_at(now_ms + pace.hour_ms);
  } else if (due.claim != TableClaim::pinned) {
    plan_versions(due, queue == DueQueue::transition, evaluator, now_ms);
  }
}

void KeyPlan::plan_versions(const metadata::DueKey& due, bool transitions, const Evaluator& evaluator, UnixMs now_ms) {
  const bool only = !due.progress && !due.truncated && due.versions.size() == 1;
  // A system table's file has no pin between its write and its commit. Backups need the files in its trash.
  // After a drop, the table's files are the only copy of its rows.
  const bool is_system_file = metadata::is_system_table_file(key_);
  for (const metadata::KeyedVersion& found : due.versions) {
    const Version version{key_, found.object, found.latest, only, newer_noncurrent_at(progress_.seen++)};
    progress_.below_sequence = found.object.version.sequence;
    const auto action = transitions ? evaluator.transition(version, now_ms) : evaluator.expiry(version);
    if (!action || (is_system_file && found.latest && !found.object.delete_marker)) continue;
    if (action->due_ms > now_ms) {
      revisit_at(action->due_ms);
    } else if (transitions && found.latest && due.claim == TableClaim::located) {
      revisit_at(now_ms + kDaysBetweenLocatedChecks * pace_.day_ms);
    } else {
      Step step{.action = *action, .version = metadata::expect_unchanged(found), .size_bytes = found.object.size_bytes};
      step.version.newer_noncurrent_min = action->newer_noncurrent_min;
      step.version.due_ms = action->due_ms;
      steps_.push_back(std::move(step));
    }
  }
  continues_ = due.truncated;
}

void KeyPlan::plan_uploads(const metadata::DueKey& due, const Evaluator& evaluator, UnixMs now_ms) {
  for (const metadata::Upload& upload : due.uploads) {
    ++progress_.seen;
    progress_.after_upload = upload.id;
    const auto action = evaluator.abort(key_, upload.initiated_ms);
    if (!action) continue;
    if (action->due_ms > now_ms) {
      revisit_at(action->due_ms);
    } else {
      steps_.push_back({.action = *action, .upload = {key_, upload.id, action->due_ms}});
    }
  }
  continues_ = due.truncated;
}

void KeyPlan::revisit_at(UnixMs time_ms) { progress_.next_ms = std::min(progress_.next_ms, time_ms); }

void KeyPlan::postpone(std::string_view tier, UnixMs now_ms) {
  const auto matches = [tier](const Step& step) { return step.action.tier == tier; };
  if (std::erase_if(steps_, matches) != 0) revisit_at(now_ms + pace_.hour_ms);
}

bool KeyPlan::expires_current() const { return std::ranges::any_of(steps_, is_expiry_of_current); }

void KeyPlan::spare_current(UnixMs now_ms) {
  std::erase_if(steps_, is_expiry_of_current);
  revisit_at(now_ms + kDaysBetweenLocatedChecks * pace_.day_ms);
}

void KeyPlan::note_failure(Errc failure, UnixMs now_ms) {
  switch (failure) {
    case Errc::no_such_upload:
      return;
    case Errc::slow_down:
      return revisit_at(now_ms + pace_.poll_ms);
    case Errc::corrupt:
    case Errc::object_pinned:
    case Errc::table_unsettled:
      return revisit_at(now_ms + pace_.hour_ms);
    default:
      return revisit_at(now_ms + pace_.retry_ms);
  }
}

metadata::DueUpdate KeyPlan::update(UnixMs now_ms) const {
  if (continues_) return {.key = key_, .revision = revision_, .next_ms = now_ms, .progress = progress_};
  const auto seen = static_cast<UnixMs>(std::min(progress_.seen, kVersionsPerQuietDay));
  const UnixMs quiet_ms = std::max(pace_.poll_ms, seen * pace_.day_ms / static_cast<UnixMs>(kVersionsPerQuietDay));
  return {.key = key_, .revision = revision_, .next_ms = progress_.next_ms, .quiet_until_ms = now_ms + quiet_ms};
}

Result<> check_steps(const metadata::DueKey& due, const std::vector<Step>& steps, UnixMs day_ms, UnixMs now_ms) {
  auto found = due.versions.begin();  // The steps are in the order of the versions.
  for (const Step& step : steps) {
    const Rule& rule = *step.action.rule;
    TRY(FIRN_INVARIANT(rule.enabled && (!rule.filter.prefix || due.key.starts_with(*rule.filter.prefix))));
    if (step.action.kind == Action::Kind::abort_upload) continue;
    found = std::find_if(found, due.versions.end(), [&step](const metadata::KeyedVersion& each) {
      return each.object.version.sequence == step.version.version.sequence && each.object.order == step.version.order;
    });
    TRY(FIRN_INVARIANT(found != due.versions.end() && due.claim != TableClaim::pinned));
    for (const auto& tag : rule.filter.tags)
      TRY(FIRN_INVARIANT(std::ranges::count(found->object.attributes.tags, tag) != 0));
    if (step.action.kind == Action::Kind::transition) continue;
    if (found->latest && found->object.delete_marker) {
      // An older version would become current.
      TRY(FIRN_INVARIANT(due.versions.size() == 1 && !due.truncated));
    } else {
      TRY(check_expired(*found, step, day_ms, now_ms));
    }
  }
  return Unit{};
}

}  // namespace firn::lifecycle
