#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Each parser returns nothing for text that is malformed, ambiguous or out of range.

namespace firn::config {

/// Bytes: 1048576, 512Mi, 1.5GiB, 1G. K, M, G and T are powers of 1000; Ki, Mi, Gi and Ti are powers of 1024.
std::optional<std::uint64_t> parse_size(std::string_view text);

/// Rounded for display: "3.4 MiB".
std::string format_bytes(std::uint64_t bytes);

/// Whole seconds: 600, 30s, 1h30m, 1.5h, 90d, "2 weeks".
std::optional<std::uint64_t> parse_duration(std::string_view text);

/// As Go writes it: 250ms, 1.5s, 1m0s. At most a year.
std::optional<std::chrono::nanoseconds> parse_go_duration(std::string_view text);

/// true, on, yes, 1, enabled and their opposites, in any letter case.
std::optional<bool> parse_boolean(std::string_view text);

}  // namespace firn::config
