#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/versions.h"

/// The XML documents of versioning, object lock and RestoreObject. Each parser returns Errc::malformed_xml for an
/// element that is unknown or repeated, so that nothing is accepted without being enforced.
namespace firn::gateway {

/// None of them has more than a few short elements.
inline constexpr std::size_t kVersionDocumentBytesMax = 16 * 1024;

/// "GOVERNANCE" or "COMPLIANCE".
std::string_view name_of(metadata::RetentionMode mode);
std::optional<metadata::RetentionMode> parse_retention_mode(std::string_view name);
/// "ON" or "OFF".
std::string_view name_of(metadata::LegalHold hold);
std::optional<metadata::LegalHold> parse_legal_hold_status(std::string_view name);

/// State::off if the document has no Status. Errc::not_implemented for MFA delete.
Result<metadata::Versioning::State> parse_versioning(std::string_view document);
std::string render_versioning(metadata::Versioning::State state);

/// Errc::invalid_retention_period.
Result<metadata::DefaultRetention> parse_lock_configuration(std::string_view document);
std::string render_lock_configuration(const metadata::DefaultRetention& retention);

/// An empty Retention element gives RetentionMode::none.
Result<metadata::Retention> parse_retention(std::string_view document);
std::string render_retention(const metadata::Retention& retention);

Result<metadata::LegalHold> parse_legal_hold(std::string_view document);
std::string render_legal_hold(metadata::LegalHold hold);

/// The days for which to keep the restored copy. Errc::invalid_argument; not_implemented for a SELECT restore.
Result<std::uint32_t> parse_restore_request(std::string_view document);

}  // namespace firn::gateway
