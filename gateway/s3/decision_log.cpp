#include "s3/decision_log.h"

#include <algorithm>

#include "s3/need_decision.h"

namespace firn::gateway {
namespace {

using Reason = identity::Decision::Reason;

/// Keeps an audit line below the 1 MB that Kafka accepts by default, even if every byte needs escaping.
constexpr std::size_t kChecksBytesMax = 128 * 1024;

std::string_view reason_name(Reason reason) {
  switch (reason) {
    case Reason::owner:
      return "owner";
    case Reason::statement:
      return "statement";
    case Reason::acl:
      return "acl";
    case Reason::explicit_deny:
      return "explicit_deny";
    case Reason::outside_limit:
      return "outside_limit";
    default:
      return "no_allow";
  }
}

}  // namespace

void DecisionLog::reset(bool is_audited) {
  is_audited_ = is_audited;
  checks_ = std::vector<AuditCheck>();
  checks_bytes_ = checks_omitted_ = 0;
  targets_.clear();
}

void DecisionLog::note(const Need& need, const identity::Decision& decision) {
  if (!is_audited_) return;
  note_check(need, {.allowed = decision.allowed,
                    .reason = reason_name(decision.reason),
                    .policy = std::string(decision.policy),
                    .sid = std::string(decision.sid)});
}

void DecisionLog::note_check(const Need& need, AuditCheck check) {
  if (!is_audited_) return;
  if (checks_bytes_ > kChecksBytesMax) {
    ++checks_omitted_;
    return;
  }
  check.action = need.action;
  append_arn(check.resource, need);
  checks_bytes_ += check.action.size() + check.resource.size() + check.policy.size() + check.sid.size();
  checks_.push_back(std::move(check));
}

void DecisionLog::note_target(std::string_view name, std::string_view value) {
  constexpr std::size_t kTargetBytesMax = 1024;
  if (!is_audited_ || value.empty()) return;
  if (std::ranges::count(targets_, name, &TextPairs::value_type::first) > 0) return;
  targets_.emplace_back(name, value.substr(0, kTargetBytesMax));
}

trace::Span DecisionLog::begin_span(const Need& need) {
  constexpr unsigned kTracedDecisionsMax = 8;  // DeleteObjects decides each of its keys.
  if (++traced_decisions_ > kTracedDecisionsMax) return {};
  trace::Span span(trace_, "authorize");
  span.set("firn.action", need.action);
  return span;
}

// A denial need not end a request: it may lose only an option, such as a bypass, or be one of several probes.
const AuditCheck* decisive_check(std::span<const AuditCheck> checks, unsigned status) {
  constexpr unsigned kForbidden = 403;
  constexpr unsigned kServiceUnavailable = 503;
  if ((status == kForbidden || status == kServiceUnavailable) && !checks.empty() && !checks.back().allowed) {
    return &checks.back();
  }
  const auto found = std::ranges::find(checks, true, &AuditCheck::allowed);
  if (found != checks.end()) return &*found;
  return checks.empty() ? nullptr : &checks.front();
}

}  // namespace firn::gateway
