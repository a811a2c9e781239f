// The checks of the metadata backup and of the bucket backups. They also update the gauges of their ages.
#include <fmt/format.h>

#include <chrono>
#include <cstdint>

#include "firn/backup/service.h"
#include "firn/base/metrics.h"
#include "firn/base/try.h"
#include "firn/bucket_backup/backups.h"
#include "health/checks.h"

namespace firn::server::health {
namespace {

/// A comparison ends with a point about once a day, even in an idle bucket.
constexpr std::uint64_t kPointAgeSecondsMax = 2 * 86'400;

void check_bucket_backup(const bucket_backup::Status& status, Findings& findings) {
  const std::string subject = "The backup of bucket " + status.bucket;
  const std::uint64_t interval = status.settings ? status.settings->interval_seconds : 0;
  const bool is_first_copy = status.point_ms == 0;
  if (!status.error.empty()) {
    findings.add("bucket_backup_failing", status.bucket, fmt::format("{} fails: {}", subject, status.error));
  } else if (!is_first_copy && status.lag_seconds > interval + kLagSecondsMax) {
    findings.add("bucket_backup_lagging", status.bucket,
                 fmt::format("{} is {} behind", subject, count_of(status.lag_seconds / 60, "minute")));
  } else if (status.age_seconds > kPointAgeSecondsMax) {
    findings.add("bucket_backup_lagging", status.bucket,
                 fmt::format("{} has had no new point for {}", subject, count_of(status.age_seconds / 3600, "hour")));
  }
  if (status.skipped > 0) {
    findings.add("bucket_backup_incomplete", status.bucket,
                 fmt::format("{} lacks at least {}, such as {}", subject, count_of(status.skipped, "object"),
                             status.first_skipped));
  }
  if (!status.expiry_problem.empty()) {
    findings.add("bucket_backup_expiry", status.bucket,
                 fmt::format("{} has a target with a wrong expiry: {}", subject, status.expiry_problem));
  }
}

}  // namespace

Task<> check_backups(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto status, co_await context.mounted.backups->status());
  if (!status) co_return Unit{};
  metrics().gauge("firn_metadata_backup_age_seconds", "Age of the newest verified backup.").set(status->age.count());
  if (status->has_yielded) {
    findings.add("backup_not_whole", "",
                 "Drives were nearly full, so objects that were deleted or overwritten since the newest metadata "
                 "backup would be unreadable after its restore");
  }
  if (!status->failure.empty()) {
    findings.add("backup_failed", "", "The last metadata backup failed: " + status->failure, status->failing_since_ms);
  }
  if (status->overdue_since_ms) {
    const auto minutes = static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::minutes>(status->age).count());
    findings.add("backup_overdue", "", "No metadata backup has succeeded for " + count_of(minutes, "minute"),
                 status->overdue_since_ms);
  }
  co_return Unit{};
}

Task<> check_bucket_backups(const Context& context, Findings& findings) {
  CO_TRY_LET(const auto all, co_await context.mounted.bucket_backups->list());
  for (const bucket_backup::Status& status : all) check_bucket_backup(status, findings);
  co_return Unit{};
}

}  // namespace firn::server::health
