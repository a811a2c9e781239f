#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_job.h"
#include "firn/metadata/encryption.h"

/// The manifests and snapshots of a system table. It has format 2, one partition spec, and no delete files.
namespace firn::iceberg::system {

/// A snapshot that follows the table's current one.
struct NewSnapshot {
  std::int64_t id = 0;
  UnixMs time_ms = 0;
  std::vector<ManifestFile> manifests = {};
  std::vector<DataFile> added = {}, removed = {};  ///< For the summary. Only one of them has files.
  boost::json::object properties = {};             ///< Set by the same commit.
};

std::int64_t random_snapshot_id();
const boost::json::object& day_partition_field(const TableMetadata& table);

/// The manifests of the current snapshot that have live files.
Task<std::vector<ManifestFile>> live_manifests(const TableJob& job, const TableMetadata& table);

Result<WrittenManifest> encode_manifest(const TableMetadata& table, std::int64_t snapshot_id,
                                        std::span<const ManifestEntry> entries);
Task<ManifestFile> write_manifest(const TableJob& job, const TableMetadata& table, std::int64_t snapshot_id,
                                  std::span<const ManifestEntry> entries, metadata::Encryption encryption);

/// Writes the manifest list and commits. Errors as TableAccess::commit.
Task<TableVersion> commit_snapshot(const TableJob& job, const TableMetadata& table, const NewSnapshot& snapshot,
                                   metadata::Encryption encryption);

}  // namespace firn::iceberg::system
