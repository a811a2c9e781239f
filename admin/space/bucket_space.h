#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "firn/base/result.h"
#include "firn/iceberg/table_space.h"
#include "firn/metadata/client.h"

namespace firn::server {

struct SpacePart {
  std::string_view field;  ///< In JSON.
  std::string_view words;  ///< Followed by "of bucket NAME".
};
/// Stored by index: append only.
inline constexpr auto kSpaceParts = std::to_array<SpacePart>({
    {"live_bytes", "the live table data"},
    {"history_bytes", "the table history"},
    {"metadata_bytes", "the table metadata files"},
    {"trash_bytes", "the trash"},
    {"other_bytes", "the objects"},
    {"noncurrent_bytes", "the old versions"},
    {"upload_bytes", "the incomplete uploads"},
});

/// In the order of kSpaceParts. The parts add up to the bucket's objects, old versions and uploads.
using BucketSpace = std::array<std::uint64_t, kSpaceParts.size()>;

/// `tables` is the result of TableCommands::sum_spaces. Changes since its measurements count as other objects.
Task<BucketSpace> split_bucket(metadata::Client& client, const metadata::Bucket& bucket,
                               const metadata::BucketUsage& used,
                               const std::map<std::string, iceberg::TableSpace>& tables);

}  // namespace firn::server
