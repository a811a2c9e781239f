#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "documents.h"
#include "firn/base/runtime.h"
#include "firn/iceberg/catalog.h"
#include "firn/metadata/encryption.h"
#include "locations.h"

namespace firn::iceberg {

/// The intended change to one table or view.
struct Plan {
  metadata::TableKind kind = metadata::TableKind::table;
  metadata::TableName name;
  std::optional<metadata::Table> row;  ///< Unset: create.
  SharedDocument before;               ///< Null for a creation or a registration.
  SharedDocument after;                ///< Null: the table only has to be unchanged.

  bool registers = false;     ///< The table's files are pinned in the background.
  bool checks_files = false;  ///< For a registration: first checks the caller's right to each file, and pins it.
  bool guard_off = false;
  /// Set if `after` is the content of an existing file, so that none is written.
  std::optional<metadata::PinnedFile> file;
  std::string file_location;

  struct NewFile {
    std::string key, bytes;
  };
  std::vector<NewFile> new_files;   ///< The manifests and lists of a rebased commit, in the table's location.
  metadata::Encryption encryption;  ///< For `new_files`.
};

/// Makes one attempt to store plans atomically: pins the new files, writes the metadata files, and swaps the pointers.
class Publisher {
 public:
  Publisher(Runtime& runtime, objects::Store& store, Pins& pins, Documents& documents, const Caller& caller)
      : runtime_(runtime), store_(store), pins_(pins), documents_(documents), caller_(caller) {}

  /// Errc::revision_mismatch if a table or a name changed since it was read: plan again.
  Task<std::vector<Loaded>> publish(const std::vector<Plan>& plans);
  /// Whether a failed `publish` may have changed the tables.
  bool maybe_applied() const { return maybe_applied_; }

 private:
  Task<metadata::Revision> write_and_swap(const std::vector<Plan>& plans);
  Task<metadata::TableChange> prepare(const Plan& plan);
  Task<> protect_system_table(const Plan& plan);
  Task<metadata::PinnedFile> write_metadata(const MetadataFile& file, const Plan& plan);
  Task<> pin_files(const Plan& plan, metadata::TableChange& change);
  Task<bool> may_pin(const Plan& plan, std::string_view location, const metadata::PinnedFile& file);
  Task<> write_new_files(const Plan& plan);
  Task<metadata::PinnedFile> write(const std::string& key, const std::string& bytes, metadata::Attributes attributes);
  std::vector<std::string> expired_metadata_files(const Plan& plan) const;
  Task<> remove_expired(const Plan& plan);
  metadata::Cause cause() const;
  Task<> discard_written();
  Task<> remove(const std::vector<std::string>& keys);

  Runtime& runtime_;
  objects::Store& store_;
  Pins& pins_;
  Documents& documents_;
  const Caller& caller_;
  std::vector<Loaded> results_;
  std::vector<std::string> written_;
  std::map<const Plan*, std::optional<WrittenFile>> metadata_files_;
  bool maybe_applied_ = false;
};

/// The invariants of a commit that turns `before` into `after`. Errc::internal if one is violated.
Result<> check_successor(const TableMetadata& before, const TableMetadata& after);

}  // namespace firn::iceberg
