#pragma once

#include <filesystem>
#include <span>
#include <string>
#include <vector>

#include "audit_ledger.h"
#include "firn/base/result.h"
#include "rows.h"

/// A node of a stopping cluster may have no quorum for its last commit. It leaves the rows on one of its drives for its
/// next start: docs/internals/formats/system-tables.md. All functions block.
namespace firn::iceberg::system {

/// Stored by position.
struct AuditSpool {
  AuditLedger ledger;
  std::string mark = {};  ///< Identifies a commit that may have added the rows. Empty if none was sent.
  std::vector<Rows::Chunk> chunks = {};
  std::uint64_t records = 0;  ///< That the rows stand for. If it is 0, each row is one record.
  /// Earlier rows that are in data files already.
  std::string staged_manifest = {};
  std::string staged_mark = {};  ///< Identifies a commit that may have added those files.
  std::uint64_t staged_records = 0;
  std::vector<std::string> staged_files = {};  ///< Their contents, in the manifest's order.
};

/// Durable on return. Uses the first drive that takes it.
Result<> write_spool(std::span<const std::filesystem::path> drives, const AuditSpool& spool);

std::vector<std::filesystem::path> list_spools(std::span<const std::filesystem::path> drives);
/// Errc::corrupt if the file is damaged.
Result<AuditSpool> read_spool(const std::filesystem::path& path);

}  // namespace firn::iceberg::system
