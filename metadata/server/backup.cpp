#include "server/backup.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <optional>
#include <utility>

#include "apply/leap.h"
#include "command/command.h"
#include "files/posix_file.h"
#include "firn/base/buffer.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "rows/bytes.h"
#include "rows/keys.h"
#include "rows/rows.h"
#include "rows/seal.h"
#include "server/backup_repair.h"

namespace firn::metadata {
namespace {

constexpr std::string_view kBackupMagic = "FIRNBAK\r";
/// The version that single-group builds read. A multi-group backup starts with the group count.
constexpr std::uint16_t kBackupVersion = 1;
constexpr std::uint16_t kGroupsVersion = 2;
/// From feature level 2 on: the number of groups, then the level. A release without that level rejects the header.
constexpr std::uint16_t kLevelVersion = 3;
constexpr std::size_t kBackupBlockBytes = 1 << 20;
/// More than any backup block can be: a row is an object's record of 10,000 parts at most, some 2 MiB.
constexpr std::uint32_t kBlockBytesMax = 64 << 20;
constexpr std::size_t kBlockHeadBytes = 16;
/// Set in a block's number of rows if its payload is a Zstandard frame.
constexpr std::uint32_t kCompressedBlockFlag = 1U << 31;
constexpr std::uint32_t kCompressedBackupLevel = 4;
/// Written between two syncs: a drive that is given everything at once holds up all others that write to it.
constexpr std::uint64_t kUnsyncedBytesMax = 64 << 20;
/// More than gateways take in a millisecond.
constexpr std::uint64_t kLeasesPerMs = 16;

std::string header_page(BackupHeader header) {
  const std::uint16_t groups = header.groups;
  const bool has_level = header.feature_level > 1;
  std::string page(kBackupMagic);
  append_little(page, std::uint64_t{0});
  const std::uint16_t version_of_level_1 = groups == 1 ? kBackupVersion : kGroupsVersion;
  append_little(page, has_level ? kLevelVersion : version_of_level_1);
  if (has_level || groups != 1) append_little(page, groups);
  if (has_level) append_little(page, header.feature_level);
  page.resize(kPageBytes);
  const std::uint64_t digest = xxh3(as_bytes(page));
  std::memcpy(page.data() + kBackupMagic.size(), &digest, sizeof digest);
  return page;
}

Result<std::string> compress_block(std::string_view rows) {
  constexpr int kFastestLevel = 1;
  std::string frame(ZSTD_compressBound(rows.size()), '\0');
  const std::size_t bytes = ZSTD_compress(frame.data(), frame.size(), rows.data(), rows.size(), kFastestLevel);
  if (ZSTD_isError(bytes) != 0) return error(Errc::internal, ZSTD_getErrorName(bytes));
  frame.resize(bytes);
  return frame;
}

class Writer {
 public:
  explicit Writer(PosixFile file) : file_(std::move(file)) {}

  Result<> begin(BackupHeader header) {
    compresses_ = header.feature_level >= kCompressedBackupLevel;
    return append(header_page(header));
  }

  Result<> add(Family family, std::string_view key, std::string_view value) {
    append_little(payload_, static_cast<std::uint8_t>(family));
    append_little(payload_, static_cast<std::uint32_t>(key.size()));
    append_little(payload_, static_cast<std::uint32_t>(value.size()));
    payload_.append(key).append(value);
    ++rows_;
    return payload_.size() >= kBackupBlockBytes ? write_block() : Result<>();
  }

  /// All rows of a group were added.
  Result<> end_group() {
    if (rows_ != 0) TRY(write_block());
    append_little(payload_, std::exchange(all_rows_, 0));
    return write_block();
  }
  Result<> end() {
    return patiently([this] { return file_.sync(); });
  }

 private:
  /// Waits without a timeout: the operator's destination may be slow, and it is the only copy.
  static Result<> patiently(std::function<Result<>()> call) {
    return on_copies({std::move(call)}, {.stall = std::chrono::seconds::max()}).front();
  }

  Result<> append(std::string_view bytes) {
    const bool sync = offset_ / kUnsyncedBytesMax != (offset_ + bytes.size()) / kUnsyncedBytesMax;
    TRY(patiently([&] {
      Result<> written = file_.write_all(offset_, as_bytes(bytes));
      return written && sync ? file_.sync() : written;
    }));
    offset_ += bytes.size();
    return {};
  }
  Result<> write_block() {
    const bool is_compressed = compresses_ && rows_ != 0;
    if (is_compressed) {
      TRY_LET(payload_, compress_block(payload_));
    }
    std::string head;
    append_little(head, static_cast<std::uint32_t>(payload_.size()));
    append_little(head, is_compressed ? rows_ | kCompressedBlockFlag : rows_);
    append_little(head, xxh3(as_bytes(payload_), block_));
    TRY(append(head));
    TRY(append(payload_));
    ++block_;
    all_rows_ += rows_;
    rows_ = 0;
    payload_.clear();
    return {};
  }

  PosixFile file_;
  bool compresses_ = false;
  std::uint64_t offset_ = 0;
  std::uint64_t block_ = 0;
  std::uint64_t all_rows_ = 0;
  std::uint32_t rows_ = 0;
  std::string payload_;
};

Error corrupt(std::string_view why) { return error(Errc::corrupt, "metadata backup: " + std::string(why)); }

Result<std::string> decompress_block(std::string_view frame) {
  const std::uint64_t bytes = ZSTD_getFrameContentSize(frame.data(), frame.size());  // Errors are large numbers.
  if (bytes > kBlockBytesMax) return corrupt("invalid length of a compressed block");
  std::string rows(bytes, '\0');
  if (ZSTD_decompress(rows.data(), rows.size(), frame.data(), frame.size()) != bytes) {
    return corrupt("invalid compressed block");
  }
  return rows;
}

using RowTaker = std::function<Result<>(Family, std::string_view key, std::string_view value)>;

/// The rows of one block.
Result<> each_row(std::string_view payload, std::uint32_t count, const RowTaker& take) {
  ByteReader in(payload);
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto family = in.little<std::uint8_t>();
    const auto key_bytes = in.little<std::uint32_t>();
    const auto value_bytes = in.little<std::uint32_t>();
    const std::string_view key = in.take(key_bytes);
    const std::string_view value = in.take(value_bytes);
    if (!in.ok() || family >= kFamilies) return corrupt("truncated row");
    TRY(take(static_cast<Family>(family), key, value));
  }
  return in.done() ? Result<>() : Result<>(corrupt("trailing bytes after the last row of a block"));
}

Result<std::string> read(const PosixFile& file, std::uint64_t offset, std::size_t bytes) {
  std::string text(bytes, '\0');
  TRY(file.read_all(offset, std::as_writable_bytes(std::span(text))));
  return text;
}

Result<BackupHeader> read_header(const PosixFile& file) {
  TRY_LET(const std::string page, read(file, 0, kPageBytes));
  for (std::uint16_t groups = 1; groups <= kGroupsMax; ++groups) {
    for (std::uint32_t level = 1; level <= kFeatureLevel; ++level) {
      if (page == header_page({groups, level})) return BackupHeader{groups, level};
    }
  }
  return corrupt("not a backup file, or an unsupported version");
}

/// Reads a backup's blocks one after another.
class BlockReader {
 public:
  explicit BlockReader(const PosixFile& file) : file_(file) {}

  /// Reads and verifies the next group's blocks, passing each payload and row count to `take`. Skips them without
  /// `take`.
  Result<> read_group(const std::function<Result<>(std::string_view, std::uint32_t)>& take) {
    for (std::uint64_t all_rows = 0;; ++block_) {
      TRY_LET(const std::string head, read(file_, offset_, kBlockHeadBytes));
      ByteReader in(head);
      const auto payload_bytes = in.little<std::uint32_t>();
      const auto flagged_rows = in.little<std::uint32_t>();
      const std::uint32_t rows = flagged_rows & ~kCompressedBlockFlag;
      const auto digest = in.little<std::uint64_t>();
      if (payload_bytes > kBlockBytesMax) return corrupt("invalid block length");
      const std::uint64_t begin = offset_ + kBlockHeadBytes;
      offset_ = begin + payload_bytes;
      if (take) {
        TRY_LET(std::string payload, read(file_, begin, payload_bytes));
        if (xxh3(as_bytes(payload), block_) != digest) return corrupt("block checksum mismatch");
        if (rows != flagged_rows) {
          TRY_LET(payload, decompress_block(payload));
        }
        if (rows == 0 && payload != encoded(all_rows)) return corrupt("rows are missing");
        if (rows != 0) TRY(take(payload, rows));
      }
      all_rows += rows;
      if (rows == 0) return ++block_, Result<>();
    }
  }

 private:
  static std::string encoded(std::uint64_t number) {
    std::string bytes;
    append_little(bytes, number);
    return bytes;
  }

  const PosixFile& file_;
  std::uint64_t offset_ = kPageBytes;
  std::uint64_t block_ = 0;
};

/// All but the configuration row `left_out`.
Result<> load_rows(RocksStore& store, const PosixFile& file, GroupId group, const std::string& left_out) {
  TRY_LET(const BackupHeader header, read_header(file));
  if (group.value >= header.groups) return corrupt("the backup has too few metadata groups");
  const RocksReader reader(store, Wait::allowed);
  BlockReader blocks(file);
  for (GroupId before; before < group; ++before.value) TRY(blocks.read_group({}));
  ObjectCensus census;
  const auto load_block = [&](std::string_view payload, std::uint32_t rows) -> Result<> {
    Transaction transaction(reader);
    TRY(each_row(payload, rows, [&](Family family, std::string_view key, std::string_view value) -> Result<> {
      if (family != Family::config || key != left_out) transaction.put(family, key, std::string(value));
      return census.add(family, key, value);
    }));
    return store.commit(transaction);
  };
  TRY(blocks.read_group(load_block));
  return repair_loaded_backup(store, census);
}

Result<> edit_map(Transaction& changes, const std::function<void(MapRecord&)>& change_map) {
  TRY_LET(auto map, load<MapRecord>(changes, Family::config, keys::cluster_map()));
  if (!map || !change_map) return {};
  change_map(*map);
  store(changes, Family::config, keys::cluster_map(), *map);
  return {};
}

/// The log continues far beyond any index that it may have reached before the metadata was lost.
Result<> leap_and_begin(RocksStore& rocks, GroupId group, UnixMs now,
                        const std::function<void(MapRecord&)>& change_map) {
  const RocksReader reader(rocks, Wait::allowed);
  Transaction changes(reader);
  TRY_LET(Progress progress, load_progress(reader));
  progress.next_lease = std::max(progress.next_lease, first_lease(group).value);  // The group may have issued none.
  // A backup taken soon after a recovery has lease numbers ahead of the clock. Each restore of it needs new ones.
  progress.next_lease += static_cast<std::uint64_t>(std::max<UnixMs>(now - progress.time_ms, 0)) * kLeasesPerMs;
  TRY(edit_map(changes, change_map));
  TRY(leap(changes, progress, now));
  progress.applied_index += kLeap;
  store_progress(changes, progress);
  return rocks.commit(changes);
}

using Mismatches = std::vector<ObjectCensus::Mismatch>;

Result<> write_group(Writer& writer, const Reader& state, Mismatches& mismatches) {
  ObjectCensus census;
  for (std::size_t i = 0; i < kFamilies; ++i) {
    const auto family = static_cast<Family>(i);
    const auto cursor = state.scan(family, {}, {});
    for (; cursor->valid(); cursor->next()) {
      TRY(census.add(family, cursor->key(), cursor->value()));
      TRY(writer.add(family, cursor->key(), cursor->value()));
    }
    TRY(cursor->status());
  }
  std::ranges::copy(census.mismatches(), std::back_inserter(mismatches));
  return writer.end_group();
}

Result<Mismatches> write_groups(PosixFile file, const std::vector<const Reader*>& groups) {
  Writer writer(std::move(file));
  Mismatches mismatches;
  BackupHeader header{.groups = static_cast<std::uint16_t>(groups.size())};
  for (const Reader* const state : groups) {
    TRY_LET(const Progress progress, load_progress(*state));
    header.feature_level = std::max(header.feature_level, progress.feature_level);
  }
  TRY(writer.begin(header));
  for (const Reader* const state : groups) TRY(write_group(writer, *state, mismatches));
  TRY(writer.end());
  return mismatches;
}

}  // namespace

Result<> write_backup(const std::vector<const Reader*>& groups, const std::filesystem::path& path) {
  std::error_code code;
  if (std::filesystem::exists(path, code)) return error(Errc::already_exists, path.string());
  TRY_LET(PosixFile file, PosixFile::open(path, O_RDWR | O_CREAT | O_EXCL));
  const Result<Mismatches> mismatches = write_groups(std::move(file), groups);
  if (!mismatches) {
    std::filesystem::remove(path, code);
    return mismatches.error();
  }
  const std::filesystem::path directory = path.has_parent_path() ? path.parent_path() : ".";
  if (mismatches->empty()) return sync_directory(directory);

  // The state itself may be missing objects, after 0.1.0 restored an incomplete backup. Keep this backup anyway.
  const std::string kept = path.string() + ".incomplete";
  std::filesystem::rename(path, kept, code);
  TRY(sync_directory(directory));
  const ObjectCensus::Mismatch& first = mismatches->front();
  return corrupt(fmt::format(
      "found {} objects in bucket {}, whose usage counter says {}; the incomplete backup is in {}",
      records_in(first.counted), first.bucket.value, records_in(first.recorded), code ? path.string() : kept));
}

Result<BackupHeader> read_backup_header(const std::filesystem::path& path) {
  TRY_LET(const PosixFile file, PosixFile::open(path, O_RDONLY));
  return read_header(file);
}

Result<> read_backup(RocksStore& store, const std::filesystem::path& path, std::optional<GroupId> group, UnixMs now,
                     const std::function<void(MapRecord&)>& change_map) {
  TRY_LET(const PosixFile file, PosixFile::open(path, O_RDONLY));
  const GroupId loaded = group.value_or(GroupId{});
  TRY(load_rows(store, file, loaded, group ? keys::config(kRootEntry) : std::string()));
  return leap_and_begin(store, loaded, now, change_map);
}

Result<> begin_group(RocksStore& rocks, GroupId group, const NewGroup& from, UnixMs now,
                     const std::function<void(MapRecord&)>& change_map) {
  const RocksReader reader(rocks, Wait::allowed);
  Transaction changes(reader);
  metadata::store(changes, Family::config, keys::cluster_map(), from.map);
  store_progress(changes, {.feature_level = from.feature_level});
  TRY(rocks.commit(changes));
  return leap_and_begin(rocks, group, now, change_map);
}

Result<Node::BackupSummary> summarise_backup(const std::filesystem::path& path) {
  TRY_LET(const PosixFile file, PosixFile::open(path, O_RDONLY));
  TRY_LET(const BackupHeader header, read_header(file));
  std::optional<MapRecord> map;
  Node::BackupSummary summary{.feature_level = header.feature_level};
  const std::string wanted = keys::cluster_map(), progress_key = keys::progress();
  BlockReader blocks(file);
  // All groups have the same.
  for (std::uint16_t group = 0; group < header.groups; ++group) {
    TRY(blocks.read_group([&](std::string_view payload, std::uint32_t rows) {
      return each_row(payload, rows, [&](Family family, std::string_view key, std::string_view value) -> Result<> {
        if (family == Family::config && key == progress_key) {
          TRY_LET(const std::string_view row, unseal(family, key, value));
          TRY_LET(const Progress progress, decode_progress(row));
          summary.log_entries += progress.applied_index;
          summary.time_ms = std::max(summary.time_ms, progress.time_ms);
        }
        if (family != Family::config || key != wanted) return {};
        TRY_LET(map, unseal_row<MapRecord>(family, key, value));
        return {};
      });
    }));
  }
  if (!map) return corrupt("no cluster map");
  summary.map = *std::move(map);
  return summary;
}

}  // namespace firn::metadata
