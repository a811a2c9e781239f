#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "firn/hash/checksum.h"
#include "firn/metadata/transport.h"
#include "store/rocks_store.h"
#include "store/state_mirror.h"

namespace firn::metadata {

/// The state's files after a flush, for another node to fetch. Nothing is copied: obsolete files are kept until the
/// snapshot is destroyed.
///
/// Threads: any. Must be destroyed before the store and the mirror. Data read after the store is replaced fails its
/// checksums.
class StateSnapshot final : public SnapshotSource {
 public:
  static Result<std::shared_ptr<StateSnapshot>> make(RocksStore& store, StateMirror& mirror);
  ~StateSnapshot() override;

  const std::string& name() const { return name_; }
  std::uint64_t index() const { return index_; }  ///< The last entry in it.
  /// Whether a file is corrupt beyond repair, which makes the snapshot unusable.
  bool damaged() const { return damaged_; }

  const std::vector<SnapshotFile>& files() const override { return files_; }
  Result<> read(std::size_t file, std::uint64_t offset_bytes, MutableBytes bytes) override;

 private:
  StateSnapshot(RocksStore& store, StateMirror& mirror);
  Result<> list();
  Result<> add(const RocksStore::LiveFile& file);
  Result<std::uint64_t> sum(std::size_t file);
  /// Repairs undetected damage in a table's copy, which no node would accept.
  Result<> check(std::size_t file);
  Result<> read_copy(std::size_t file, std::uint64_t offset_bytes, MutableBytes bytes);

  RocksStore& store_;
  StateMirror& mirror_;
  const std::uint64_t generation_;
  std::string name_;
  std::uint64_t index_ = 0;
  std::atomic<bool> damaged_ = false;
  std::vector<SnapshotFile> files_;
  std::vector<std::string> contents_;  ///< Set for CURRENT. Empty for files that are read from disk.
  std::vector<std::unique_ptr<MirrorReader>> readers_;
};

/// Takes a snapshot's files to the drives that hold the state, beside it.
///
/// Threads: one.
class IncomingState final : public SnapshotSink {
 public:
  struct Place {
    DriveIndex drive;
    std::filesystem::path directory;  ///< The drive's own.
  };
  /// Removes the leftovers of an earlier transfer.
  static Result<std::unique_ptr<IncomingState>> begin(const std::vector<Place>& places);

  Result<> begin_file(const SnapshotFile& file) override;
  Result<> write(ByteView bytes) override;
  /// Checks that all files are present, complete and synced. Errc::corrupt.
  Result<> finish();

  /// Replaces the drive's state with the fetched one. Idempotent. The state must be closed.
  static Result<> put_in_place(const std::filesystem::path& drive);
  static Result<> discard(const std::filesystem::path& drive);

 private:
  Result<> end_file();

  std::vector<std::unique_ptr<StateDirectory>> directories_;
  SnapshotFile current_;
  std::vector<std::unique_ptr<StateFile>> open_;
  std::unique_ptr<Xxh3Stream> sum_;
  std::uint64_t written_ = 0;
  bool has_current_ = false;
};

}  // namespace firn::metadata
