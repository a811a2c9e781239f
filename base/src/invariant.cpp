#include "firn/base/invariant.h"

#include <chrono>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/refusal_log.h"

namespace firn {

Result<> invariant_violated(const char* expression, const char* file, int line) {
  static RefusalLog logged;
  metrics().counter("firn_invariant_violations_total", "Internal checks that failed in a request or a job").add();
  // tests/harness/invariants.py searches the log for these words.
  std::string detail = fmt::format("invariant violated at {}:{}: {}", file, line, expression);
  if (logged.due(detail, std::chrono::steady_clock::now())) log::error("{}; please report this bug", detail);
  return error(Errc::internal, std::move(detail));
}

}  // namespace firn
