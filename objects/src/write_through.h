#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "firn/volume/client.h"

namespace firn::objects {

class BodyCache;

/// Describes a body that is being written, for the body cache.
struct WriteThrough {
  BodyCache* cache = nullptr;  ///< Null: nothing is cached.
  std::string_view key;
  bool is_fragment = false;  ///< The body may be the end of a file without its start.
  bool is_encrypted = false;
};

/// Returns a writer that also caches what engines read first: table metadata, and the footers of Parquet, ORC and
/// Puffin files. It sees only stored bytes, so it recognises an encrypted file by its key alone.
///
/// Memory: 260 KiB for a footer and up to 4 MiB for table metadata, from the cache's budget.
std::unique_ptr<volume::ExtentWriter> write_through(const WriteThrough& body, std::uint64_t extent_bytes,
                                                    std::unique_ptr<volume::ExtentWriter> writer);

}  // namespace firn::objects
