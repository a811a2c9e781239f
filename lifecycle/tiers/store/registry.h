#pragma once

#include <string_view>

#include "firn/metadata/registry.h"
#include "firn/metadata/tiers.h"
#include "firn/tiers/tier_settings.h"

// The entries that record the tiers.

namespace firn::tiers {

inline constexpr metadata::Registry kTierRegistry{metadata::kTierKind, "tier", "firn tier add {} --replace"};

/// Validates the settings, and fills in the defaults. Errc::invalid_argument, with a message.
Result<TierSettings> normalize(std::string_view name, TierSettings settings);

/// Errc::tier_unavailable, without a message, because readers of objects receive this error.
Result<Tier> decode(const metadata::Entry& entry);

}  // namespace firn::tiers
