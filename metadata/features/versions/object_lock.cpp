#include "versions/object_lock.h"

#include <chrono>

#include "firn/base/try.h"

namespace firn::metadata {
namespace {

/// AWS's limits.
constexpr std::uint32_t kDefaultDaysMax = 36'500, kDefaultYearsMax = 100;

Error time_unknown() { return error(Errc::slow_down, "retention cannot begin while the time is unknown"); }

bool protects(const Retention& retention, UnixMs command_ms, bool bypass_governance) {
  if (retention.mode == RetentionMode::none || command_ms >= retention.until_ms) return false;
  return retention.mode != RetentionMode::governance || !bypass_governance;
}

}  // namespace

bool has_lock(const Attributes& attributes) {
  return attributes.retention != Retention{} || attributes.legal_hold != LegalHold::unset;
}

Result<> expect_object_lock(const Versioning& versioning) {
  if (versioning.object_lock) return {};
  return client_error(Errc::invalid_request, "Bucket is missing Object Lock Configuration");
}

Result<> check_requested_lock(const Versioning& versioning, const Attributes& attributes, UnixMs command_ms) {
  if (!has_lock(attributes)) return {};
  TRY(expect_object_lock(versioning));
  const Retention& retention = attributes.retention;
  if (retention.mode > RetentionMode::compliance || attributes.legal_hold > LegalHold::on) {
    return client_error(Errc::invalid_argument, "Unknown retention mode or legal hold status.");
  }
  if (retention == Retention{}) return {};
  if (retention.mode == RetentionMode::none) {
    return client_error(Errc::invalid_argument, "A retain until date needs a retention mode.");
  }
  if (command_ms == 0) return time_unknown();
  if (retention.until_ms > command_ms) return {};
  return client_error(Errc::invalid_argument, "The retain until date must be in the future.");
}

Result<> check_default_retention(const DefaultRetention& rule) {
  const bool has_period = rule.days != 0 || rule.years != 0;
  if (rule.mode == RetentionMode::none && !has_period) return {};
  if (rule.mode == RetentionMode::none || rule.mode > RetentionMode::compliance ||
      (rule.days != 0 && rule.years != 0)) {
    return client_error(Errc::invalid_argument, "Default retention needs a mode, and either days or years.");
  }
  if (has_period && rule.days <= kDefaultDaysMax && rule.years <= kDefaultYearsMax) return {};
  return client_error(Errc::invalid_retention_period, "Default retention must be between one day and 100 years.");
}

Result<Retention> default_retention(const DefaultRetention& rule, UnixMs command_ms) {
  namespace chrono = std::chrono;
  if (rule.mode == RetentionMode::none) return Retention{};
  if (command_ms == 0) return time_unknown();
  const auto today =
      chrono::floor<chrono::days>(chrono::sys_time<chrono::milliseconds>(chrono::milliseconds(command_ms)));
  // Years follow the calendar. One that starts on 29 February may end on 1 March.
  const chrono::sys_days end = chrono::year_month_day(today) + chrono::years(rule.years);
  const chrono::milliseconds period = end - today + chrono::days(rule.days);
  return Retention{rule.mode, command_ms + period.count()};
}

Result<> check_removable(const Attributes& version, UnixMs command_ms, bool bypass_governance) {
  if (version.legal_hold == LegalHold::on) {
    return client_error(Errc::object_locked, "The version is protected by a legal hold.");
  }
  if (!protects(version.retention, command_ms, bypass_governance)) return {};
  return client_error(Errc::object_locked, "The version is protected by object lock retention.");
}

Result<> check_retention_change(const Retention& before, const Retention& after, UnixMs command_ms,
                                bool bypass_governance) {
  const bool extends = after.mode == before.mode && after.until_ms >= before.until_ms;
  if (extends || !protects(before, command_ms, bypass_governance)) return {};
  return client_error(Errc::object_locked, "The version's retention can only be extended.");
}

}  // namespace firn::metadata
