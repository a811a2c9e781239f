#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"

namespace firn::console {

inline constexpr std::size_t kNeedsMax = 64;
/// S3's limit for a key. No other name is longer.
inline constexpr std::size_t kNeedTextBytesMax = 1024;

/// An action that a page would offer, and its resource. Without a bucket, the resource is the server.
struct Need {
  /// The resource itself, at least one thing in it, or everything in it.
  enum class Within : std::uint8_t { itself, some, all };

  std::string action, bucket;
  std::string key;            ///< An object's key, or a prefix.
  metadata::TableName table;  ///< A table, a namespace or the warehouse.
  Within within = Within::itself;
};

/// Reads the body of POST /console/v1/allowed. Errc::invalid_argument.
Result<std::vector<Need>> read_needs(const boost::json::object& body);

}  // namespace firn::console
