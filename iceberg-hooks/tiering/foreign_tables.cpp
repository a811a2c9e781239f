#include "foreign_tables.h"

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/iceberg/other_formats.h"
#include "firn/metadata/table_claims.h"

namespace firn::iceberg::tiering {
namespace {

constexpr std::size_t kListingsMax = 5'000;
constexpr std::size_t kRowsMax = 100'000;
/// A folder with more rows is not searched to its end, so that it leaves some of the budget to others.
constexpr int kPagesPerFolderMax = 20;
/// The lookup of a folder's claim takes longer with each level.
constexpr std::ptrdiff_t kLevelsMax = 32;
constexpr std::string_view kIcebergFolder = "metadata/";
constexpr std::uint32_t kIcebergProbeKeys = 20;

bool is_iceberg_file(const metadata::ListEntry& entry) {
  const std::string_view name = std::string_view(entry.key).substr(entry.key.rfind('/') + 1);
  return name.ends_with(".metadata.json") || name.ends_with(".metadata.json.gz") ||
         (name.starts_with("snap-") && name.ends_with(".avro"));
}

bool has_table_folder(const metadata::ListPage& page, std::string_view folder) {
  return std::ranges::any_of(page.common_prefixes, [&](std::string_view child) {
    child.remove_prefix(folder.size());
    return child == kIcebergFolder || std::ranges::count(kOtherFormats, child, &OtherFormat::folder) != 0;
  });
}

}  // namespace

bool ForeignTableSearch::is_exhausted() {
  const bool exhausted = listings_ >= kListingsMax || rows_ >= kRowsMax;
  incomplete_ = incomplete_ || exhausted;
  return exhausted;
}

Task<metadata::ListPage> ForeignTableSearch::list(metadata::ListQuery query) {
  query.bucket = bucket_;
  CO_TRY_LET(metadata::ListPage page, co_await client_.list_objects(std::move(query)));
  ++listings_;
  rows_ += page.entries.size() + page.common_prefixes.size();
  co_return page;
}

Task<std::string_view> ForeignTableSearch::other_format_in(std::string folder) {
  for (const OtherFormat& format : kOtherFormats) {
    const metadata::ListQuery query{.prefix = folder + std::string(format.folder), .max_keys = 1};
    CO_TRY_LET(const metadata::ListPage page, co_await list(query));
    if (!page.entries.empty()) co_return format.name;
  }
  co_return std::string_view();
}

Task<std::string_view> ForeignTableSearch::format_of(std::string folder) {
  const std::string metadata_folder = folder + std::string(kIcebergFolder);
  const metadata::GetTableClaims claim{bucket_, std::vector<std::string>(1, metadata_folder)};
  CO_TRY_LET(const auto claims, co_await client_.read(claim));
  if (claims.front() != metadata::TableClaim::none) co_return std::string_view();
  CO_TRY_LET(const std::string_view other, co_await other_format_in(folder));
  if (!other.empty()) co_return other;
  // Metadata files mostly sort first. Manifest lists are found even among many manifests.
  for (const std::string_view start : {std::string_view(), std::string_view("snap-")}) {
    const metadata::ListQuery query{.prefix = metadata_folder + std::string(start), .max_keys = kIcebergProbeKeys};
    CO_TRY_LET(const metadata::ListPage page, co_await list(query));
    if (std::ranges::any_of(page.entries, is_iceberg_file)) co_return std::string_view("Iceberg");
  }
  co_return std::string_view();
}

Task<> ForeignTableSearch::search(std::string prefix, std::deque<std::string>& folders,
                                  std::vector<ForeignTable>& tables) {
  metadata::ListQuery query{.prefix = prefix, .delimiter = "/"};
  const bool too_deep = std::ranges::count(prefix, '/') > kLevelsMax;
  for (int pages = 0; !too_deep && pages < kPagesPerFolderMax && !is_exhausted(); ++pages) {
    CO_TRY_LET(metadata::ListPage page, co_await list(query));
    if (pages == 0 && prefix.ends_with('/') && (page.truncated || has_table_folder(page, prefix))) {
      CO_TRY_LET(const std::string_view format, co_await format_of(prefix));
      if (!format.empty()) {
        tables.push_back({std::move(prefix), format});
        co_return Unit{};
      }
    }
    // The locations of the built-in catalog and the trash are not searched.
    const metadata::GetTableClaims claim{bucket_, std::move(page.common_prefixes)};
    CO_TRY_LET(const auto claims, co_await client_.read(claim));
    for (std::size_t i = 0; i < claims.size(); ++i) {
      if (claims[i] == metadata::TableClaim::none) folders.push_back(claim.keys[i]);
    }
    if (!page.truncated) co_return Unit{};
    query.start_after = page.next;
  }
  incomplete_ = true;
  co_return Unit{};
}

Task<std::vector<ForeignTable>> ForeignTableSearch::find(std::string prefix) {
  std::vector<ForeignTable> tables;
  // The prefix may lie within a table.
  for (std::size_t length = 0; !is_exhausted();) {
    std::string folder = prefix.substr(0, length);
    CO_TRY_LET(const std::string_view format, co_await format_of(folder));
    if (!format.empty()) {
      tables.push_back({std::move(folder), format});
      co_return tables;
    }
    const std::size_t slash = prefix.find('/', length);
    if (slash == std::string::npos) break;
    length = slash + 1;
  }
  for (std::deque<std::string> folders(1, prefix); !folders.empty() && !is_exhausted(); folders.pop_front()) {
    CO_TRY(co_await search(folders.front(), folders, tables));
  }
  co_return tables;
}

}  // namespace firn::iceberg::tiering
