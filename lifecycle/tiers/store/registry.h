#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "firn/metadata/entries.h"
#include "firn/tiers/tier_settings.h"

// The entries that record the tiers.

namespace firn::tiers {

/// Validates the settings, and fills in the defaults. Errc::invalid_argument, with a message.
Result<TierSettings> normalize(std::string_view name, TierSettings settings);

/// Errc::not_found, with a message. The value is empty if its master key is missing.
Task<metadata::Entry> read_entry(metadata::Client& client, std::string name);
Task<std::vector<metadata::Entry>> read_entries(metadata::Client& client);
Result<Tier> decode(const metadata::Entry& entry);

/// Errc::already_exists unless the entry has the `expected` revision.
Task<> write_entry(metadata::Client& client, const Tier& tier, metadata::Revision expected);
Task<> erase_entry(metadata::Client& client, std::string name);

}  // namespace firn::tiers
