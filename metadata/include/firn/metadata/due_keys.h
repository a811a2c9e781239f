#pragma once

#include <string_view>

#include "firn/metadata/entries.h"
#include "firn/metadata/versions.h"

/// The due-time index of lifecycle, and the command that expires versions.
namespace firn::metadata {

/// A bucket's rules are the entry (bucket, kLifecycleKind, "").
inline constexpr std::string_view kLifecycleKind = "lifecycle";

}  // namespace firn::metadata
