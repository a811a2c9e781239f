#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/metadata/entries.h"

/// The configured catalogs, as entries of the cluster's scope.
namespace firn::iceberg::remote {

/// The value of an entry. Members are stored by position (wire.h): append only.
struct StoredCatalog {
  std::string id;
  UnixMs added_ms = 0;
  CatalogSettings settings;
};

struct CatalogEntry {
  std::string name;
  metadata::Revision revision = metadata::kAbsent;
  StoredCatalog stored;

  RemoteCatalog summary() const;
};

/// Errc::invalid_argument, with a message that repeats no value.
Result<> check_settings(std::string_view name, const CatalogSettings& settings);

/// Errc::not_found.
Task<CatalogEntry> read_catalog(metadata::Client& client, std::string name);
Task<std::vector<CatalogEntry>> read_catalogs(metadata::Client& client);
/// Errc::already_exists unless the stored revision is that of `entry`.
Task<> write_catalog(metadata::Client& client, const CatalogEntry& entry);
/// Errc::not_found.
Task<> erase_catalog(metadata::Client& client, std::string name);

}  // namespace firn::iceberg::remote
