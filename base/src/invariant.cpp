#include "firn/base/invariant.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/metrics.h"
#include "firn/base/refusal_log.h"
#include "firn/base/violations.h"

namespace firn {
namespace {

std::mutex violations_mutex;
std::vector<Violation> violations;

void record_violation(const char* expression, std::string_view file, int line) {
  const std::string place = fmt::format("{}:{}", file.substr(file.rfind('/') + 1), line);
  const std::lock_guard lock(violations_mutex);
  auto found = std::ranges::find(violations, place, &Violation::place);
  if (found == violations.end()) {
    found = violations.insert(
        found, {.place = place, .expression = expression, .first_ms = system_clock_source().now_unix_ms()});
  }
  ++found->count;
}

}  // namespace

Result<> invariant_violated(const char* expression, const char* file, int line) {
  static RefusalLog logged;
  metrics().counter("firn_invariant_violations_total", "Internal checks that failed in a request or a job").add();
  record_violation(expression, file, line);
  // tests/harness/invariants.py searches the log for these words.
  std::string detail = fmt::format("invariant violated at {}:{}: {}", file, line, expression);
  if (logged.due(detail, std::chrono::steady_clock::now())) log::error("{}; please report this bug", detail);
  return error(Errc::internal, std::move(detail));
}

std::vector<Violation> invariant_violations() {
  const std::lock_guard lock(violations_mutex);
  return violations;
}

}  // namespace firn
