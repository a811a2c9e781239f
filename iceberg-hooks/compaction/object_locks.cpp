#include "object_locks.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/own_objects.h"
#include "firn/objects/store.h"

namespace firn::iceberg::compaction {
namespace {

using metadata::Retention;
using metadata::RetentionMode;

constexpr UnixMs kDayMs = std::chrono::milliseconds(std::chrono::days(1)).count();
constexpr UnixMs kDaysPerYear = 365;

bool is_retained(const std::optional<metadata::TableFile>& file, RetentionMode mode, UnixMs now) {
  return file && file->retention.mode == mode && file->retention.until_ms > now;
}

}  // namespace

std::vector<bool> outlasts_compliance(const TableFiles& inputs, const metadata::DefaultRetention& bucket, UnixMs now) {
  UnixMs compliance_until = 0;
  if (bucket.mode == RetentionMode::compliance)
    compliance_until = now + (bucket.days + kDaysPerYear * bucket.years) * kDayMs;
  for (const auto& file : inputs) {
    if (is_retained(file, RetentionMode::compliance, now)) {
      compliance_until = std::max(compliance_until, file.value().retention.until_ms);
    }
  }
  std::vector<bool> outlasts;
  for (const auto& file : inputs) {
    outlasts.push_back(compliance_until != 0 && is_retained(file, RetentionMode::governance, compliance_until));
  }
  return outlasts;
}

Task<> inherit_locks(const TableJob& job, std::span<const std::string> input_keys, std::string output_key) {
  std::vector<std::string> keys(input_keys.begin(), input_keys.end());
  keys.push_back(output_key);
  CO_TRY_LET(const TableFiles files, co_await find_files(job, keys));
  const std::optional<metadata::TableFile>& output = files.back();
  if (!output) co_return Unit{};  // The commit reports the missing file.

  const UnixMs now = job.clock.now_unix_ms();
  Retention strictest;
  // The retention only ever grows, but a change of the mode counts as a bypass.
  metadata::ChangeVersion change{.bucket = job.bucket.id,
                                 .key = std::move(output_key),
                                 .version = output->version,
                                 .bypass_governance = true,
                                 .cause = maintenance_cause()};
  for (const auto& file : files) {
    if (file && file->legal_hold) change.legal_hold = metadata::LegalHold::on;
    if (!file || file->retention.until_ms <= now) continue;
    strictest = {std::max(strictest.mode, file->retention.mode),
                 std::max(strictest.until_ms, file->retention.until_ms)};
  }
  if (strictest.mode != RetentionMode::none && strictest != output->retention) change.retention = strictest;
  if (change.retention || change.legal_hold) CO_TRY(co_await job.store.metadata().execute(std::move(change)));
  co_return Unit{};
}

}  // namespace firn::iceberg::compaction
