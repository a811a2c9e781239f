#include "firn/lifecycle/evaluation.h"

#include <algorithm>
#include <string>

namespace firn::lifecycle {
namespace {

using std::chrono::milliseconds;

bool size_matches(const Filter& filter, std::uint64_t size_bytes) {
  return (!filter.size_above || size_bytes > *filter.size_above) &&
         (!filter.size_below || size_bytes < *filter.size_below);
}

bool has_size_filter(const Rule& rule) { return rule.filter.size_above || rule.filter.size_below; }

bool may_move(const Rules& rules, const Rule& rule, std::uint64_t size_bytes) {
  return size_bytes != 0 && (size_bytes >= rules.transition_bytes_min || has_size_filter(rule));
}

UnixMs transition_time(const Transition& transition, UnixMs since_ms, milliseconds day) {
  return transition.date_ms ? *transition.date_ms : due_after(since_ms, transition.days.value_or(0), day);
}

UnixMs expiration_time(const Rule& rule, UnixMs since_ms, milliseconds day) {
  return rule.expiration_days ? due_after(since_ms, *rule.expiration_days, day)
                              : rule.expiration_date_ms.value_or(kNever);
}

UnixMs unlocked_at(const metadata::Attributes& attributes) {
  if (attributes.legal_hold == metadata::LegalHold::on) return kNever;
  return attributes.retention.mode == metadata::RetentionMode::none ? 0 : attributes.retention.until_ms;
}

/// Calls `visit` with each transition that applies to the version, in the order of the rules.
template <class Visit>
void each_transition(const Rules& rules, const Version& version, UnixMs since_ms, milliseconds day, Visit visit) {
  const metadata::Object& object = version.object;
  for (const Rule& rule : rules.rules) {
    if (!selects(rule, version.key, object.size_bytes, object.attributes.tags)) continue;
    if (!may_move(rules, rule, object.size_bytes)) continue;
    for (const Transition& each : version.latest ? rule.transitions : rule.noncurrent_transitions) {
      if (version.newer_noncurrent < each.newer_noncurrent_versions) continue;
      visit(Action{Action::Kind::transition, transition_time(each, since_ms, day), &rule, each.tier,
                   each.newer_noncurrent_versions});
    }
  }
}

void keep_earlier(std::optional<Action>& kept, const std::optional<Action>& other) {
  if (other && (!kept || other->due_ms < kept->due_ms)) kept = other;
}

}  // namespace

UnixMs due_after(UnixMs since_ms, std::uint32_t days, milliseconds day) {
  if (days == 0) return since_ms;
  return (since_ms / day.count() + days + 1) * day.count();
}

bool covers(const Rule& rule, std::string_view key) {
  return rule.enabled && (!rule.filter.prefix || key.starts_with(*rule.filter.prefix));
}

bool selects(const Rule& rule, std::string_view key, std::uint64_t size_bytes, const metadata::NameValues& tags) {
  const auto is_set = [&tags](const auto& tag) { return std::ranges::find(tags, tag) != tags.end(); };
  return covers(rule, key) && size_matches(rule.filter, size_bytes) && std::ranges::all_of(rule.filter.tags, is_set);
}

std::optional<DueTransition> first_transition(const Rules& rules, std::string_view key, const metadata::Object& object,
                                              UnixMs since_ms, milliseconds day) {
  std::optional<Action> first;
  each_transition(rules, Version{key, object}, since_ms, day, [&](const Action& each) { keep_earlier(first, each); });
  if (!first) return std::nullopt;
  return DueTransition{first->due_ms, std::string(first->tier), first->rule->id};
}

std::optional<Action> Evaluator::expiry_by(const Rule& rule, const Version& version) const {
  const metadata::Object& object = version.object;
  Action action{.due_ms = kNever, .rule = &rule};
  if (!version.latest) {
    if (!rule.noncurrent_expiration_days || version.newer_noncurrent < rule.newer_noncurrent_versions) return {};
    action.kind = Action::Kind::expire_noncurrent;
    action.due_ms = std::max(due_after(object.noncurrent_since_ms, *rule.noncurrent_expiration_days, day_),
                             unlocked_at(object.attributes));
    action.newer_noncurrent_min = rule.newer_noncurrent_versions;
  } else if (!object.delete_marker) {
    action.due_ms = expiration_time(rule, object.modified_ms, day_);
  } else if (version.only) {
    action.kind = Action::Kind::remove_marker;
    if (rule.expiration_days) action.due_ms = expiration_time(rule, object.modified_ms, day_);
    if (rule.expired_delete_marker.value_or(false)) action.due_ms = object.modified_ms;
  }
  if (action.due_ms == kNever) return {};
  return action;
}

std::optional<Action> Evaluator::expiry(const Version& version) const {
  std::optional<Action> first;
  for (const Rule& rule : rules_.rules) {
    if (!selects(rule, version.key, version.object.size_bytes, version.object.attributes.tags)) continue;
    keep_earlier(first, expiry_by(rule, version));
  }
  return first;
}

std::optional<Action> Evaluator::transition(const Version& version, UnixMs now_ms) const {
  const metadata::Object& object = version.object;
  const auto is_there = [&object](const Action& action) { return object.tiered && object.tiered->tier == action.tier; };
  std::optional<Action> due, next;
  const UnixMs since_ms = version.latest ? object.modified_ms : object.noncurrent_since_ms;
  each_transition(rules_, version, since_ms, day_, [&](const Action& each) {
    if (each.due_ms > now_ms) {
      if (!is_there(each)) keep_earlier(next, each);
    } else if (!due || each.due_ms > due->due_ms) {
      due = each;
    }
  });
  const std::optional<Action> chosen = due && !is_there(*due) ? due : next;
  if (!chosen) return {};
  const auto expires = expiry(version);
  if (expires && expires->due_ms <= std::max(chosen->due_ms, now_ms)) return {};
  return chosen;
}

std::optional<Action> Evaluator::abort(std::string_view key, UnixMs initiated_ms) const {
  std::optional<Action> first;
  for (const Rule& rule : rules_.rules) {
    if (!rule.abort_upload_days || !covers(rule, key)) continue;
    const UnixMs due_ms = due_after(initiated_ms, *rule.abort_upload_days, day_);
    keep_earlier(first, Action{Action::Kind::abort_upload, due_ms, &rule});
  }
  return first;
}

Evaluator::Bounds Evaluator::bounds_after_put(std::string_view key, std::uint64_t size_bytes, UnixMs put_ms) const {
  Bounds bounds;
  const auto lower = [](UnixMs& bound, UnixMs time_ms) { bound = std::min(bound, time_ms); };
  // A rule that keeps a number of versions can make an old version due at once.
  const auto noncurrent_time = [&](std::uint32_t days, std::uint32_t kept) {
    return kept != 0 ? put_ms : due_after(put_ms, days, day_);
  };
  for (const Rule& rule : rules_.rules) {
    if (!covers(rule, key)) continue;
    if (rule.noncurrent_expiration_days) {
      lower(bounds.expiry_ms, noncurrent_time(*rule.noncurrent_expiration_days, rule.newer_noncurrent_versions));
    }
    for (const Transition& each : rule.noncurrent_transitions) {
      lower(bounds.transition_ms, noncurrent_time(each.days.value_or(0), each.newer_noncurrent_versions));
    }
    if (!size_matches(rule.filter, size_bytes)) continue;
    lower(bounds.expiry_ms, expiration_time(rule, put_ms, day_));
    for (const Transition& each : rule.transitions) lower(bounds.transition_ms, transition_time(each, put_ms, day_));
  }
  return bounds;
}

}  // namespace firn::lifecycle
