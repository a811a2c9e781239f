#pragma once

#include <span>
#include <string>
#include <vector>

#include "firn/iceberg/table_files.h"
#include "firn/metadata/versions.h"

/// In a bucket with object lock, an output is locked at least as long and as strictly as each of its inputs.
namespace firn::iceberg::compaction {

/// For each input of one output, whether its governance retention would outlast the output's compliance retention.
/// Merging such a file would make its retention irreversible.
std::vector<bool> outlasts_compliance(const TableFiles& inputs, const metadata::DefaultRetention& bucket, UnixMs now);

/// Gives the output the longest retention and the strictest mode of the inputs, and a legal hold if one of them has it.
Task<> inherit_locks(const TableJob& job, std::span<const std::string> input_keys, std::string output_key);

}  // namespace firn::iceberg::compaction
