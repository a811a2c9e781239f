#include "format/index.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>

#include "firn/base/clock.h"
#include "firn/base/numbers.h"
#include "firn/base/random_bytes.h"
#include "firn/base/transfer_window.h"
#include "firn/base/try.h"
#include "firn/metadata/entry_value.h"

namespace firn::bucket_backup {
namespace {

/// A page ends after the row that passes this size, at about 5,000 rows.
constexpr std::size_t kIndexPageBytes = 1 << 20;
constexpr std::size_t kIndexPageBytesMax = kIndexPageBytes + (128 << 10);
/// The sizes of the runs at least double.
constexpr std::size_t kRunsMax = 64;
constexpr std::int64_t kPageRequestsAtOnce = 16;

Error damaged_index(std::string_view what) {
  return client_error(kDamagedAtTarget, fmt::format("the backup's index is damaged: {}", what));
}

template <class Part>
Result<Part> decode_part(std::string_view bytes) {
  Result<Part> part = metadata::decode_value<Part>(bytes);
  if (part.code() == Errc::corrupt) return damaged_index("it cannot be parsed");
  return part;
}

template <class Rows, class Key>
bool is_ascending(const Rows& rows, Key key) {
  return std::ranges::adjacent_find(rows, std::greater_equal(), key) == rows.end();
}

/// Writes the pages of one run.
class RunWriter {
 public:
  RunWriter(Archive& archive, std::uint64_t root_number) : archive_(archive), root_number_(root_number) {}

  Task<> add(const Row& row) {
    bytes_ += metadata::wire::encode(row).size() + sizeof(std::uint32_t);
    page_.rows.push_back(row);
    ++run_.rows;
    if (bytes_ >= kIndexPageBytes) CO_TRY(co_await flush());
    co_return Unit{};
  }

  Task<Run> finish() {
    if (!page_.rows.empty()) CO_TRY(co_await flush());
    co_return std::move(run_);
  }

 private:
  Task<> flush() {
    std::string key = fmt::format("{}{}-{}", kPagePrefix, root_number_, to_string(random_uuid()));
    CO_TRY_LET(ObjectRef object, co_await archive_.write(std::move(key), metadata::encode_value(page_)));
    run_.pages.push_back({page_.rows.front().key, std::move(object)});
    page_.rows.clear();
    bytes_ = 0;
    co_return Unit{};
  }

  Archive& archive_;
  const std::uint64_t root_number_;
  Run run_;
  IndexPage page_;
  std::size_t bytes_ = 0;
};

/// Removes the runs from `root` that are merged with so many new rows.
std::vector<Run> take_merged_runs(Root& root, std::uint64_t rows, bool takes_all) {
  std::vector<Run> taken;
  while (!root.runs.empty() && (takes_all || root.runs.back().rows <= 2 * rows)) {
    rows += root.runs.back().rows;
    taken.insert(taken.begin(), std::move(root.runs.back()));
    root.runs.pop_back();
  }
  return taken;
}

std::vector<ObjectRef> pages_of(const Root& root) {
  std::vector<ObjectRef> pages;
  for (const Run& run : root.runs) {
    for (const PageRef& page : run.pages) pages.push_back(page.object);
  }
  return pages;
}

Task<> note_noncurrent(Archive& archive, const ObjectRef& page, bool& found) {
  CO_TRY_LET(const bool is_current, co_await archive.is_current(page.key, page.version_id));
  found = found || !is_current;
  co_return Unit{};
}

}  // namespace

Result<Root> decode_root(std::string_view bytes) {
  if (bytes.size() > kRootBytesMax) return damaged_index("its root is too large");
  TRY_LET(Root root, decode_part<Root>(bytes));
  const auto is_valid = [](const Run& run) { return is_ascending(run.pages, &PageRef::first_key); };
  if (root.runs.size() > kRunsMax || !std::ranges::all_of(root.runs, is_valid)) return damaged_index("its runs");
  return root;
}

Result<IndexPage> decode_page(std::string_view bytes) {
  if (bytes.size() > kIndexPageBytesMax) return damaged_index("a page is too large");
  TRY_LET(IndexPage page, decode_part<IndexPage>(bytes));
  const auto is_valid = [](const Row& row) {
    const metadata::Checksum& checksum = row.original.checksum;
    if (row.state != Row::State::stored) return row.state <= Row::State::skipped;
    return !row.version_id.empty() && checksum.algorithm <= metadata::ChecksumAlgorithm::xxhash128 &&
           checksum.type == metadata::ChecksumType::full_object && !checksum.value.empty() &&
           checksum.value.size() == metadata::checksum_bytes(checksum.algorithm) &&
           row.original.encryption.mode < metadata::EncryptionMode::sse_c;
  };
  if (!is_ascending(page.rows, &Row::key) || !std::ranges::all_of(page.rows, is_valid)) return damaged_index("a page");
  return page;
}

Task<Root> read_root(Archive& archive, ObjectRef object) {
  CO_TRY_LET(const std::string bytes, co_await archive.read(std::move(object), kRootBytesMax));
  co_return decode_root(bytes);
}

IndexReader::IndexReader(Archive& archive, std::vector<Run> runs, std::vector<Row> newest) : archive_(archive) {
  for (Run& run : runs) cursors_.push_back({std::move(run)});
  cursors_.push_back({.rows = std::move(newest)});
}

void IndexReader::seek(std::string key) { position_ = std::move(key); }

Task<const Row*> IndexReader::peek(Cursor& cursor) {
  const std::vector<PageRef>& pages = cursor.run.pages;
  const auto later = std::ranges::upper_bound(pages, position_, {}, &PageRef::first_key);
  // The position may lie between two pages. The later one is then loaded already, unless the reader has gone back.
  auto page = static_cast<std::size_t>(std::max<std::ptrdiff_t>(later - pages.begin() - 1, 0));
  if (cursor.page == page + 1 && cursor.gap_from && position_ >= *cursor.gap_from) ++page;
  for (;; ++page) {
    if (page < pages.size() && cursor.page != page) {
      CO_TRY_LET(const std::string bytes, co_await archive_.read(pages[page].object, kIndexPageBytesMax));
      CO_TRY_LET(IndexPage decoded, decode_page(bytes));
      const bool follows = cursor.page && *cursor.page + 1 == page && !cursor.rows.empty();
      cursor.gap_from = follows ? std::optional(cursor.rows.back().key + '\0') : std::nullopt;
      cursor.rows = std::move(decoded.rows);
      cursor.page = page;
    }
    const auto row = std::ranges::lower_bound(cursor.rows, position_, {}, &Row::key);
    if (row != cursor.rows.end()) co_return &*row;
    if (page + 1 >= pages.size()) co_return static_cast<const Row*>(nullptr);
  }
}

Task<const Row*> IndexReader::peek() {
  const Row* first = nullptr;
  for (Cursor& cursor : cursors_) {
    CO_TRY_LET(const Row* const row, co_await peek(cursor));
    if (row != nullptr && (first == nullptr || row->key <= first->key)) first = row;
  }
  co_return first;
}

Task<const Row*> IndexReader::find(std::string key) {
  seek(key);
  CO_TRY_LET(const Row* const row, co_await peek());
  co_return row != nullptr && row->key == key && row->state != Row::State::deleted ? row : nullptr;
}

Task<ObjectRef> append_rows(Archive& archive, Root& root, std::vector<Row> rows, bool rewrites) {
  // The time keeps the numbers rising when a root is lost, or the metadata is restored.
  root.number = std::max(root.number + 1, static_cast<std::uint64_t>(system_clock_source().now_unix_ms()));
  std::vector<Run> merged = take_merged_runs(root, rows.size(), rewrites);
  IndexReader reader(archive, std::move(merged), std::move(rows));
  RunWriter writer(archive, root.number);
  while (true) {
    CO_TRY_LET(const Row* const row, co_await reader.peek());
    if (row == nullptr) break;
    if (row->state != Row::State::deleted || !root.runs.empty()) CO_TRY(co_await writer.add(*row));
    reader.pop(*row);
  }
  CO_TRY_LET(Run run, co_await writer.finish());
  if (run.rows > 0) root.runs.push_back(std::move(run));
  std::string bytes = metadata::encode_value(root);
  if (bytes.size() > kRootBytesMax) co_return client_error(Errc::entity_too_large, "the bucket has too many objects");
  co_return co_await archive.write(std::string(kRootKey), std::move(bytes));
}

Task<bool> has_noncurrent_page(Archive& archive, const Root& root) {
  const std::vector<ObjectRef> pages = pages_of(root);
  bool found = false;
  Budget window(kPageRequestsAtOnce);
  const std::function<Task<>(std::size_t)> check = [&](std::size_t i) {
    return note_noncurrent(archive, pages[i], found);
  };
  CO_TRY(co_await run_in_window(window, pages.size(), 1, check));
  co_return found;
}

Task<> retire_pages(Archive& archive, const Root& root) {
  std::set<std::string> needed;
  for (ObjectRef& page : pages_of(root)) needed.insert(std::move(page.key));
  const std::string prefix(kPagePrefix), current;
  std::vector<std::string> keys;
  for (std::optional<outbound::S3Marker> marker = outbound::S3Marker(); marker;) {
    CO_TRY_LET(outbound::S3Page page, co_await archive.s3().list_objects(prefix, *marker));
    for (outbound::S3Entry& entry : page.entries) {
      if (!entry.key.starts_with(prefix) || needed.contains(entry.key)) continue;
      // A new leader may be writing the pages of the next root.
      const auto number = parse_leading_number(std::string_view(entry.key).substr(prefix.size()));
      if (number <= root.number) keys.push_back(std::move(entry.key));
    }
    marker = page.entries.empty() ? std::nullopt : std::move(page.next);
  }
  Budget window(kPageRequestsAtOnce);
  const std::function<Task<>(std::size_t)> retire = [&](std::size_t i) {
    return archive.s3().remove(keys[i], current);
  };
  co_return co_await run_in_window(window, keys.size(), 1, retire);
}

}  // namespace firn::bucket_backup
