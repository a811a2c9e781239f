#pragma once

#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/remote_catalogs.h"
#include "firn/metadata/registry.h"

/// The configured catalogs, as entries of the cluster's scope.
namespace firn::iceberg::remote {

inline constexpr std::string_view kKind = "remote-catalog";
inline constexpr metadata::Registry kCatalogRegistry{kKind, "catalog", "firn catalog remove {}"};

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

Result<CatalogEntry> decode_catalog(const metadata::Entry& entry);
/// Errc::not_found.
Task<CatalogEntry> read_catalog(metadata::Client& client, std::string name);

}  // namespace firn::iceberg::remote
