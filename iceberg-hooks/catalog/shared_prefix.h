#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "firn/base/result.h"
#include "firn/metadata/catalog.h"
#include "firn/objects/store.h"

/// Stores a metadata file as a reference to the start of the previous one, and a new tail. See
/// docs/internals/decisions/0084.
namespace firn::iceberg {

/// An uncompressed metadata file that this process has written, and whose bytes it therefore knows.
struct WrittenFile {
  metadata::PinnedFile version;
  /// Its first bytes that lie in one extent. A reference beyond them would keep the whole tail's space.
  std::size_t shareable_bytes = 0;
};

/// Stores `text` as the object of `request`. Returns nothing if the caller must write all of it: the texts have too
/// little in common, or `previous` has been replaced, has moved to a tier or has another kind of encryption.
Task<std::optional<WrittenFile>> write_after_prefix(objects::Store& store, const objects::PutRequest& request,
                                                    std::string_view text, const WrittenFile& previous,
                                                    std::string_view previous_text);

}  // namespace firn::iceberg
