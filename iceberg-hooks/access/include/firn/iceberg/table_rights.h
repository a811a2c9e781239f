#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/result.h"
#include "firn/iceberg/manifest.h"
#include "firn/iceberg/table_job.h"

/// Jobs run with the server's rights, and a writer may replace a table's files while they are not guarded. So a job
/// uses a file outside the location only if the table pins it, which proves that a commit's caller could read it.
///
/// Errors: Errc::unprocessable, with a reason for operators that names the file.
namespace firn::iceberg {

/// Fails unless the table pins every key.
Task<> check_pinned(metadata::Client& client, BucketId bucket, metadata::TableId table, std::vector<std::string> keys);

/// Fails if a path in the job's bucket is outside the table's location, unless the table pins it and has always been
/// guarded. The administrator who adds a remote catalog trusts its users, so its tables always pass.
Task<> check_own_files(const TableJob& job, std::string_view location, std::vector<std::string_view> paths);
/// The same for the files of the live entries.
Task<> check_own_entries(const TableJob& job, std::string_view location, std::span<const ManifestEntry> entries);

}  // namespace firn::iceberg
