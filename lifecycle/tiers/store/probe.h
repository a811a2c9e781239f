#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/client.h"
#include "session.h"

namespace firn::tiers {

/// Lists, writes, reads and deletes a small tier object, and returns the cheapest checksum that the store verifies.
/// If `required` is set, it tries only that checksum. A failure of the store is Errc::invalid_request, with a message.
Task<UploadChecksum> probe(Session& session, metadata::Client& metadata, std::optional<UploadChecksum> required);

/// Writes a tier object with a short text as its payload.
Task<> put_text(Session& session, std::string key, Uuid object, std::string_view text);

}  // namespace firn::tiers
