#include "file_names.h"

#include <fmt/format.h>

#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/iceberg/s3_path.h"

namespace firn::iceberg::compaction {
namespace {

constexpr std::string_view kPrefix = "firn-";
constexpr std::size_t kUuidDigits = 32;
constexpr std::string_view kStitched = "-stitched-", kSorted = "-sorted-";

/// The directory that `property` names if it is inside the table's location, and `fallback` otherwise.
std::string directory(const TableMetadata& table, std::string_view property, std::string_view fallback) {
  const std::string location(table.location());
  const auto root = parse_s3_path(location);
  const auto wanted = parse_s3_path(table.property(property).value_or(""));
  if (root && wanted && root->bucket == wanted->bucket) {
    std::string key = fmt::format("/{}", wanted->key);
    while (key.ends_with('/')) key.pop_back();
    const std::string prefix = root->key.empty() ? "" : fmt::format("/{}", root->key);
    const bool inside = (key + '/').starts_with(prefix + '/');
    // Clients that normalize paths would look for such a key elsewhere.
    const bool normal = key.find("//") == std::string::npos && key.find("/.") == std::string::npos;
    if (inside && normal) return location + key.substr(prefix.size());
  }
  return fmt::format("{}/{}", location, fallback);
}

std::string data_path(const TableMetadata& table, std::string_view suffix) {
  return fmt::format("{}/{}{}{}", data_directory(table), kPrefix, to_string(random_uuid()), suffix);
}

std::string metadata_directory(const TableMetadata& table) {
  return directory(table, "write.metadata.path", "metadata");
}

}  // namespace

std::string data_directory(const TableMetadata& table) { return directory(table, "write.data.path", "data"); }

std::string new_rewritten_path(const TableMetadata& table) { return data_path(table, ".parquet"); }

std::string new_stitched_path(const TableMetadata& table, std::uint64_t row_groups) {
  return data_path(table, fmt::format("{}{}.parquet", kStitched, row_groups));
}

std::string new_sorted_path(const TableMetadata& table, RunMark mark) {
  return data_path(table, fmt::format("{}{:08x}{:08x}.parquet", kSorted, mark.order, mark.run));
}

std::string new_deletes_path(const TableMetadata& table) {
  return data_path(table, table.format_version() < 3 ? "-deletes.parquet" : "-deletes.puffin");
}

std::string new_share_result_path(const TableMetadata& table) {
  return fmt::format("{}/{}{}.share", metadata_directory(table), kPrefix, to_string(random_uuid()));
}

std::string new_manifest_path(const TableMetadata& table) {
  return fmt::format("{}/{}{}-m0.avro", metadata_directory(table), kPrefix, to_string(random_uuid()));
}

std::string new_manifest_list_path(const TableMetadata& table, std::int64_t snapshot_id) {
  return fmt::format("{}/snap-{}-1-{}.avro", metadata_directory(table), snapshot_id, to_string(random_uuid()));
}

std::string_view file_name(std::string_view path) { return path.substr(path.rfind('/') + 1); }

bool is_written_by_firn(std::string_view path) {
  const std::string_view name = file_name(path);
  Uuid uuid;
  return name.starts_with(kPrefix) && parse(name.substr(kPrefix.size(), kUuidDigits), uuid);
}

namespace {

/// The text after `marker` in the name of one of Firn's files. Empty for any other.
std::string_view marked_part(std::string_view path, std::string_view marker) {
  if (!is_written_by_firn(path)) return {};
  const std::string_view suffix = file_name(path).substr(kPrefix.size() + kUuidDigits);
  return suffix.starts_with(marker) ? suffix.substr(marker.size()) : std::string_view();
}

}  // namespace

std::uint32_t stitched_row_groups(std::string_view path) {
  return parse_leading_number<std::uint32_t>(marked_part(path, kStitched)).value_or(0);
}

RunMark run_mark(std::string_view path) {
  const std::uint64_t both = parse_leading_number<std::uint64_t, 16>(marked_part(path, kSorted)).value_or(0);
  return {static_cast<std::uint32_t>(both >> 32), static_cast<std::uint32_t>(both)};
}

}  // namespace firn::iceberg::compaction
