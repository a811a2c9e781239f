#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/base/trace.h"
#include "firn/gateway/audit.h"
#include "firn/identity/decision.h"
#include "s3/condition_keys.h"

namespace firn::gateway {

/// Records one request's decisions for its audit line and its trace. It has no part in them.
class DecisionLog {
 public:
  void reset(bool is_audited);
  void note(const Need& need, const identity::Decision& decision);
  void note_check(const Need& need, AuditCheck check);
  void note_target(std::string_view name, std::string_view value);
  /// Empty unless there is an audit sink.
  const TextPairs& targets() const { return targets_; }
  std::span<const AuditCheck> checks() const { return checks_; }
  std::size_t checks_omitted() const { return checks_omitted_; }

  /// The request's first decisions become children of this span.
  void set_trace(trace::Context context) {
    trace_ = std::move(context);
    traced_decisions_ = 0;
  }
  bool is_traced() const { return static_cast<bool>(trace_); }
  trace::Span begin_span(const Need& need);

 private:
  bool is_audited_ = false;
  TextPairs targets_;
  std::vector<AuditCheck> checks_;
  std::size_t checks_bytes_ = 0;
  std::size_t checks_omitted_ = 0;
  trace::Context trace_;
  unsigned traced_decisions_ = 0;
};

/// The check that explains a response's status. Null if there is none.
const AuditCheck* decisive_check(std::span<const AuditCheck> checks, unsigned status);

}  // namespace firn::gateway
