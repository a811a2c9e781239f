#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "firn/import/transfer.h"
#include "format/archive.h"

/// The index of a point names the version at the target of each of its objects. It is a list of sorted runs, and a
/// later run overrides an earlier one. See docs/internals/formats/bucket-backups.md.
namespace firn::bucket_backup {

inline constexpr std::string_view kRootKey = ".firn-backup/root";
inline constexpr std::string_view kPagePrefix = ".firn-backup/index/";
inline constexpr std::uint64_t kRootBytesMax = 32 << 20;

// These structs are stored by member position (wire.h): append only.

struct Row {
  enum class State : std::uint8_t { stored = 0, deleted = 1, skipped = 2 };
  std::string key;
  State state = State::stored;
  std::uint64_t size_bytes = 0;
  std::string version_id = {}, etag = {};  ///< At the target.
  importing::Original original = {};
  std::string reason = {};  ///< Why it was skipped.
};

struct IndexPage {
  std::vector<Row> rows;
};

struct PageRef {
  std::string first_key;
  ObjectRef object;
};

struct Run {
  std::uint64_t rows = 0;
  std::vector<PageRef> pages = {};
};

struct Root {
  Uuid owner;  ///< The id of the backup that wrote it.
  std::string bucket = {};
  std::uint64_t number = 0;  ///< Rises with each root. The keys of pages have the number of their first root.
  std::vector<Run> runs = {};
  /// Sorted. The XXH3 of the key of each metadata file that the last point names, and that the index has.
  std::vector<std::uint64_t> catalog_files = {};
  /// Some of the skipped keys, with the reason.
  metadata::NameValues skipped = {};
};

/// kDamagedAtTarget, unsupported_version.
Result<Root> decode_root(std::string_view bytes);
Result<IndexPage> decode_page(std::string_view bytes);
Task<Root> read_root(Archive& archive, ObjectRef object);

/// Yields the newest row of each key, in key order.
///
/// Errors: kDamagedAtTarget if a page is missing or damaged. Memory: one page of each run.
class IndexReader {
 public:
  /// `newest` is a further run, in key order.
  IndexReader(Archive& archive, std::vector<Run> runs, std::vector<Row> newest = {});

  /// Continues at this key or the next one.
  void seek(std::string key);
  /// Null at the end. Valid until the next call of any function. Includes rows that are `deleted`.
  Task<const Row*> peek();
  /// Passes the row that `peek` has returned.
  void pop(const Row& row) { seek(row.key + '\0'); }
  /// Null if the key has no row, or is deleted. Keys in ascending order read each page once.
  Task<const Row*> find(std::string key);

 private:
  struct Cursor {
    Run run;
    std::optional<std::size_t> page = {};  ///< The one in `rows`.
    std::vector<Row> rows = {};
    std::optional<std::string> gap_from = {};  ///< The page before `page` has no key from this one on.
  };

  Task<const Row*> peek(Cursor& cursor);

  Archive& archive_;
  std::vector<Cursor> cursors_;
  std::string position_;
};

/// Adds rows in key order as the newest run, and stores the next root. Runs of similar size are merged, so there are
/// few of them, and each row is rewritten a logarithmic number of times. `rewrites` merges all.
Task<ObjectRef> append_rows(Archive& archive, Root& root, std::vector<Row> rows, bool rewrites);
/// Whether the target would expire one of the pages.
Task<bool> has_noncurrent_page(Archive& archive, const Root& root);
/// Adds a delete marker to each page that neither this root nor a later one needs.
Task<> retire_pages(Archive& archive, const Root& root);

}  // namespace firn::bucket_backup
