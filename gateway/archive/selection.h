#pragma once

#include <string>
#include <vector>

#include "archive/inner_requests.h"
#include "archive/zip_format.h"
#include "s3/document_memory.h"

namespace firn::gateway {

struct SelectedObject {
  std::string key;  ///< Without the selection's prefix.
  std::string etag;
  ZipEntry entry;
  /// It is an empty object that only marks a folder, so it is never read.
  bool is_folder() const { return key.ends_with('/') && entry.size_bytes == 0; }
};

/// The objects of one archive, in the order of their keys. Their entries have no offsets or checksums yet.
struct Selection {
  DocumentMemory::Share memory;
  std::string prefix = {};
  std::vector<SelectedObject> objects = {};
};

/// Finds the objects that the query names: each `name` below the folder `prefix`, or without a name all of that folder.
/// A name that ends with '/' is a folder. Errc::invalid_request if they are too many, slow_down if `memory` is used up.
Task<Selection> select_objects(InnerRequests& requests, const Query& query, DocumentMemory& memory);

}  // namespace firn::gateway
