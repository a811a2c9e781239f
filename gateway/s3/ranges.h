#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "firn/base/ids.h"
#include "firn/base/result.h"

namespace firn::gateway {

/// Resolves a Range header as S3 does. Anything but one valid `bytes=` range (another unit, several ranges, bad syntax)
/// is ignored. A valid range past the end is Errc::invalid_range.
Result<std::optional<ByteRange>> resolve_range(std::string_view header, std::uint64_t size_bytes);

/// Whether its last byte lies before its first. S3 ignores such a header, and MinIO rejects it.
bool is_reversed_range(std::string_view header);

/// x-amz-copy-source-range: exactly "bytes=first-last" within the source. Errc::invalid_argument; invalid_request where
/// all of it lies behind the source.
Result<ByteRange> resolve_copy_range(std::string_view header, std::uint64_t size_bytes);

/// "bytes 0-9/100"
std::string content_range(ByteRange range, std::uint64_t size_bytes);

/// A decimal number of one to nineteen digits and nothing else.
std::optional<std::uint64_t> parse_decimal(std::string_view text);

}  // namespace firn::gateway
