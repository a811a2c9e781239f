#include "s3/version_documents.h"

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "firn/base/numbers.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "s3/error_elements.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {
namespace {

using metadata::LegalHold;
using metadata::RetentionMode;
using State = metadata::Versioning::State;
using Names = std::initializer_list<std::string_view>;

// AWS's limits for a default retention period.
constexpr std::int64_t kYearsMax = 100;
constexpr std::int64_t kDaysMax = kYearsMax * 365;

/// Checks that each child is one of `known`, and that none is repeated.
Result<> check_children(const XmlElement& element, Names known) {
  std::vector<std::string_view> left(known);
  for (const XmlElement& child : element.children()) {
    if (std::erase(left, child.name()) == 0) return Errc::malformed_xml;
  }
  return Unit{};
}

Result<XmlDocument> parse_root(std::string_view document, Names roots, Names children) {
  TRY_LET(XmlDocument xml, XmlDocument::parse(document));
  if (std::ranges::find(roots, xml.root().name()) == roots.end()) return Errc::malformed_xml;
  TRY(check_children(xml.root(), children));
  return xml;
}

Result<std::int64_t> parse_integer(std::string_view text) {
  if (const auto value = parse_number<std::int64_t>(text)) return *value;
  return Errc::malformed_xml;
}

Result<metadata::DefaultRetention> parse_rule(const XmlElement& rule) {
  TRY(check_children(rule, {"DefaultRetention"}));
  const auto element = rule.child("DefaultRetention");
  if (!element) return Errc::malformed_xml;
  TRY(check_children(*element, {"Mode", "Days", "Years"}));
  const auto mode = parse_retention_mode(element->child_text("Mode"));
  const bool in_days = element->child("Days").has_value();
  if (!mode || in_days == element->child("Years").has_value()) return Errc::malformed_xml;
  TRY_LET(const std::int64_t period, parse_integer(element->child_text(in_days ? "Days" : "Years")));
  if (period <= 0) return Errc::invalid_retention_period;
  if (period > (in_days ? kDaysMax : kYearsMax)) {
    return client_error(Errc::invalid_retention_period, "Default retention period must not exceed 100 years.");
  }
  metadata::DefaultRetention retention{.mode = *mode};
  (in_days ? retention.days : retention.years) = static_cast<std::uint32_t>(period);
  return retention;
}

/// All retrieval tiers restore equally fast.
Result<> check_retrieval_tier(const XmlElement& parent) {
  const std::string_view name = parent.child_text("Tier");
  if (name.empty() || name == "Standard" || name == "Bulk" || name == "Expedited") return Unit{};
  return Errc::malformed_xml;
}

}  // namespace

std::string_view name_of(RetentionMode mode) { return mode == RetentionMode::compliance ? "COMPLIANCE" : "GOVERNANCE"; }

std::optional<RetentionMode> parse_retention_mode(std::string_view name) {
  for (const RetentionMode mode : {RetentionMode::governance, RetentionMode::compliance}) {
    if (name == name_of(mode)) return mode;
  }
  return std::nullopt;
}

std::string_view name_of(LegalHold hold) { return hold == LegalHold::on ? "ON" : "OFF"; }

std::optional<LegalHold> parse_legal_hold_status(std::string_view name) {
  for (const LegalHold hold : {LegalHold::on, LegalHold::off}) {
    if (name == name_of(hold)) return hold;
  }
  return std::nullopt;
}

Result<State> parse_versioning(std::string_view document) {
  TRY_LET(const XmlDocument xml, parse_root(document, {"VersioningConfiguration"},
                                            {"Status", "MfaDelete", "ExcludeFolders", "ExcludedPrefixes"}));
  if (xml.root().child_text("ExcludeFolders") == "true" || xml.root().child("ExcludedPrefixes")) {
    return client_error(Errc::not_implemented,
                        "Versioning covers the whole bucket. Use a lifecycle rule for a prefix.");
  }
  if (const auto mfa = xml.root().child("MfaDelete"); mfa && mfa->text() != "Disabled") {
    if (mfa->text() != "Enabled") return Errc::malformed_xml;
    return client_error(Errc::not_implemented, "MFA delete is not supported. Use object lock to protect versions.");
  }
  const auto status = xml.root().child("Status");
  if (!status) return State::off;
  if (status->text() == "Enabled") return State::enabled;
  if (status->text() == "Suspended") return State::suspended;
  return Errc::malformed_xml;
}

std::string render_versioning(State state) {
  XmlWriter xml("VersioningConfiguration");
  if (state != State::off) xml.plain("Status", state == State::enabled ? "Enabled" : "Suspended");
  return std::move(xml).finish();
}

Result<metadata::DefaultRetention> parse_lock_configuration(std::string_view document) {
  TRY_LET(const XmlDocument xml, parse_root(document, {"ObjectLockConfiguration"}, {"ObjectLockEnabled", "Rule"}));
  if (xml.root().child_text("ObjectLockEnabled") != "Enabled") return Errc::malformed_xml;
  if (const auto rule = xml.root().child("Rule")) return parse_rule(*rule);
  return metadata::DefaultRetention{};
}

std::string render_lock_configuration(const metadata::DefaultRetention& retention) {
  XmlWriter xml("ObjectLockConfiguration");
  xml.plain("ObjectLockEnabled", "Enabled");
  if (retention.mode != RetentionMode::none) {
    xml.open("Rule");
    xml.open("DefaultRetention");
    xml.plain("Mode", name_of(retention.mode));
    if (retention.days != 0) xml.number("Days", retention.days);
    if (retention.years != 0) xml.number("Years", retention.years);
    xml.close("DefaultRetention");
    xml.close("Rule");
  }
  return std::move(xml).finish();
}

Result<metadata::Retention> parse_retention(std::string_view document) {
  // Some SDKs name the root element after the type.
  TRY_LET(const XmlDocument xml,
          parse_root(document, {"Retention", "ObjectLockRetention"}, {"Mode", "RetainUntilDate"}));
  if (xml.root().children().empty()) return metadata::Retention{};
  const auto mode = parse_retention_mode(xml.root().child_text("Mode"));
  const auto until_ms = parse_rfc3339(xml.root().child_text("RetainUntilDate"));
  if (!mode || !until_ms) return Errc::malformed_xml;
  return metadata::Retention{.mode = *mode, .until_ms = *until_ms};
}

std::string render_retention(const metadata::Retention& retention) {
  XmlWriter xml("Retention");
  xml.plain("Mode", name_of(retention.mode));
  xml.plain("RetainUntilDate", rfc3339(retention.until_ms));
  return std::move(xml).finish();
}

Result<LegalHold> parse_legal_hold(std::string_view document) {
  TRY_LET(const XmlDocument xml, parse_root(document, {"LegalHold", "ObjectLockLegalHold"}, {"Status"}));
  const auto hold = parse_legal_hold_status(xml.root().child_text("Status"));
  if (!hold) return Errc::malformed_xml;
  return *hold;
}

std::string render_legal_hold(LegalHold hold) {
  XmlWriter xml("LegalHold");
  xml.plain("Status", name_of(hold));
  return std::move(xml).finish();
}

Result<std::uint32_t> parse_restore_request(std::string_view document) {
  const Names children = {"Days", "GlacierJobParameters", "Tier",          "Description",
                          "Type", "SelectParameters",     "OutputLocation"};
  TRY_LET(const XmlDocument xml, parse_root(document, {"RestoreRequest"}, children));
  const XmlElement root = xml.root();
  if (root.child("Type") || root.child("SelectParameters") || root.child("OutputLocation")) {
    return client_error(Errc::not_implemented, "SELECT restores are not supported.");
  }
  TRY(check_retrieval_tier(root));
  if (const auto job = root.child("GlacierJobParameters")) {
    TRY(check_children(*job, {"Tier"}));
    TRY(check_retrieval_tier(*job));
  }
  TRY_LET(const std::int64_t days, parse_integer(root.child_text("Days")));
  if (days < 1 || days > kDaysMax) {
    return invalid_argument("Days must be between 1 and 36500.", "Days", root.child_text("Days"));
  }
  return static_cast<std::uint32_t>(days);
}

}  // namespace firn::gateway
