#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>

#include "firn/iceberg/catalog.h"
#include "firn/import/importer.h"
#include "firn/push/target.h"

namespace firn::bucket_backup {

/// The flags of `firn backup restore` and `firn backup verify`.
struct Request {
  std::string bucket;
  push::Target target;
  std::optional<UnixMs> at_ms;  ///< Unset: the newest point.
  bool verifies = false;
  bool is_deep = false;
  std::string table = {}, new_name = {}, prefix = {};
  bool overwrites = false;
};

/// Restores and verifications. They are runs of an importer of their own, and need only the target.
///
/// Threads and durability: as importing::Importer. A restore continues from the objects that exist.
/// Memory: that of an import, one page of each run of the index, and the point.
class Runs {
 public:
  Runs(Runtime& runtime, objects::Store& store, iceberg::Catalog& catalog);

  /// Starts a run, or joins the same one, and returns its status.
  Task<boost::json::object> begin(Request request);
  importing::Importer& importer() { return importer_; }

 private:
  objects::Store& store_;
  iceberg::Catalog& catalog_;
  importing::Importer importer_;
};

}  // namespace firn::bucket_backup
