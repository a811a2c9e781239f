#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/bucket_backup/settings.h"
#include "firn/push/upload.h"
#include "format/index.h"

namespace firn::bucket_backup {

/// The state that one key must reach at the target.
struct Wanted {
  enum class Target : std::uint8_t {
    outdated,     ///< It is not known to have the version.
    may_have_it,  ///< A HEAD request can save the upload.
    damaged,      ///< Its current version must not be trusted.
  };
  std::optional<metadata::Object> version;  ///< Unset: the key is deleted.
  Target target = Target::outdated;
};

/// The keys that one step sends. Its limits bound the step's memory, and the work that a crash repeats.
class WorkList {
 public:
  void set(const std::string& key, Wanted wanted);
  bool is_full() const;

  std::map<std::string, Wanted> keys;

 private:
  std::uint64_t bytes_ = 0;
};

/// No point has the trash or the system tables.
bool is_left_out(std::string_view key);
/// Removes those of `candidates` that are metadata files of the catalog's tables. A point sends the ones that it names.
Task<> drop_catalog_files(const push::Link& link, WorkList& work, std::vector<std::string> candidates);

/// The row's fields that come from the source.
Row describe_version(const std::string& key, const metadata::Object& version);
/// Whether a stored row is that of this version, with its current tags and lock.
bool describes(const Row& row, const metadata::Object& version);

/// Brings the keys to the target, and returns their rows. An object that cannot be copied gets a `skipped` row.
Task<std::vector<Row>> send(const push::Link& link, const Settings& settings, const WorkList& work);

}  // namespace firn::bucket_backup
