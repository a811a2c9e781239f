#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/lifecycle/evaluation.h"
#include "firn/metadata/due_keys.h"
#include "pace.h"

namespace firn::lifecycle {

/// An action that is due. `version` is unset for an upload, and `upload` for a version.
struct Step {
  Action action;
  metadata::ExpectedVersion version = {};
  metadata::ExpiredUpload upload = {};
  std::uint64_t size_bytes = 0;
};

/// The evaluation of one page of a due key: the steps to take now, and when to come back. A step that succeeds writes
/// to the change log, which makes the key due again if another action can follow.
class KeyPlan {
 public:
  KeyPlan(const metadata::DueKey& due, metadata::DueQueue queue, const Evaluator& evaluator, const Pace& pace,
          UnixMs now_ms);

  const std::string& key() const { return key_; }
  const std::vector<Step>& steps() const { return steps_; }
  /// The key is evaluated again at this time at the latest.
  void revisit_at(UnixMs time_ms);
  /// Drops the steps to `tier`, or those without a tier if it is empty. They are planned again in an hour.
  void postpone(std::string_view tier, UnixMs now_ms);
  bool expires_current() const;
  /// Drops that step, because the object belongs to a protected table. It is planned again in some days.
  void spare_current(UnixMs now_ms);
  /// Schedules the retry of a step that failed.
  void note_failure(Errc failure, UnixMs now_ms);
  metadata::DueUpdate update(UnixMs now_ms) const;

 private:
  void plan_versions(const metadata::DueKey& due, bool transitions, const Evaluator& evaluator, UnixMs now_ms);
  void plan_uploads(const metadata::DueKey& due, const Evaluator& evaluator, UnixMs now_ms);

  Pace pace_;
  std::string key_;
  metadata::Revision revision_;
  metadata::DueProgress progress_;
  bool continues_ = false;
  std::vector<Step> steps_;
};

/// Version::newer_noncurrent of the version that follows `position` newer ones, counting the current one.
std::uint32_t newer_noncurrent_at(std::uint64_t position);

/// The invariants of the steps for `due`: the rule of each one selects its version, and allows the step at `now_ms`.
/// Apply cannot check that, because it does not read rules. Errc::internal if one is violated.
Result<> check_steps(const metadata::DueKey& due, const std::vector<Step>& steps, UnixMs day_ms, UnixMs now_ms);

}  // namespace firn::lifecycle
