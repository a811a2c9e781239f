#include "versions/delta_tables.h"

#include <array>
#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include "firn/metadata/delta_protection.h"
#include "rows/keys.h"
#include "rows/scoped.h"
#include "typed/define.h"

namespace firn::metadata {
namespace {

/// A dropped table can leave the empty marker `_delta_log/`, so the folder alone does not count.
constexpr auto kTableMarks = std::to_array<std::string_view>({"_delta_log/0", ".hoodie/hoodie.properties"});

Result<bool> has_delta_protection(const Reader& state, BucketId bucket) {
  TRY_LET(const auto entry, kEntryRows.get<Entry>(state, bucket, entry_suffix(kSettingKind, kDeltaProtectionSetting)));
  return entry.has_value();
}

/// The ETags of equal bytes differ with opaque ETags, with SSE-C, and between uploads with other part sizes.
bool has_same_bytes(const Object& a, const Object& b) {
  if (a.size_bytes != b.size_bytes) return false;
  return a.etag == b.etag || (a.checksum.algorithm != ChecksumAlgorithm::none && a.checksum == b.checksum);
}

/// Looks at each folder once.
class TableFolders {
 public:
  TableFolders(const Reader& state, BucketId bucket) : state_(state), bucket_(bucket) {}

  /// The length of the outermost one above `key`, which must outlive this.
  Result<std::optional<std::uint64_t>> find(std::string_view key) {
    for (std::size_t length = 0;;) {
      const std::string_view folder = key.substr(0, length);
      const auto [known, is_new] = is_table_.try_emplace(folder);
      if (is_new) {
        TRY_LET(known->second, has_mark(folder));
      }
      if (known->second) return std::optional<std::uint64_t>(length);
      const std::size_t slash = key.find('/', length);
      if (slash == std::string_view::npos) return std::optional<std::uint64_t>();
      length = slash + 1;
    }
  }

 private:
  Result<bool> has_mark(std::string_view folder) const {
    for (const std::string_view mark : kTableMarks) {
      const std::string begin = keys::object(bucket_, std::string(folder).append(mark));
      const std::string end = end_of_prefix(begin);
      const auto cursor = state_.scan(Family::current, begin, end);
      TRY(cursor->status());
      if (cursor->valid()) return true;
    }
    return false;
  }

  const Reader& state_;
  const BucketId bucket_;
  std::map<std::string_view, bool> is_table_;
};

Result<SparedFolders> read_spared_folders(const Reader& state, const FindSparedFolders& asked) {
  SparedFolders spared;
  TRY_LET(spared.is_protected, has_delta_protection(state, asked.bucket));
  if (!spared.is_protected) return spared;
  TableFolders tables(state, asked.bucket);
  for (const std::string& key : asked.keys) {
    TRY_LET(spared.folders.emplace_back().length, tables.find(key));
  }
  return spared;
}

}  // namespace

static_assert(kLevelOfDeltaProtection == 5);
extern const QueryType kFindSparedFolders = query_type<read_spared_folders>(5, Snapshot::yes);

Result<> check_log_entry_is_kept(const Context& context, BucketId bucket, std::string_view key, const Object& current,
                                 const Object& next) {
  if (!is_delta_log_entry(key) || context.progress.feature_level < kLevelOfDeltaProtection) return {};
  if (next.delete_marker || has_same_bytes(current, next)) return {};
  TRY_LET(const bool is_protected, has_delta_protection(context.state, bucket));
  return is_protected ? Result<>(Errc::delta_log_entry_exists) : Result<>();
}

}  // namespace firn::metadata
