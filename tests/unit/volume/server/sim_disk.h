#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "firn/base/ids.h"
#include "firn/volume/disk.h"

namespace firn::volume {

/// An in-memory disk that tracks synced and unsynced writes, and fails on demand.
///
/// Threads: any. All randomness comes from the seed.
class SimDisk final : public Disk {
 public:
  enum class Operation : std::uint8_t { read, write, sync, preallocate, replace_small };
  enum class Fault : std::uint8_t {
    none,
    fail,       ///< Nothing is stored; the operation answers `code`.
    lose,       ///< Answers success, stores nothing.
    tear,       ///< Answers success, stores the first half (in sectors).
    misdirect,  ///< Answers success, stores `distance_bytes` further on.
  };
  struct Injection {
    Operation operation = Operation::write;
    std::string path_part;  ///< Matches paths that contain it.
    Fault fault = Fault::fail;
    Errc code = Errc::io_error;
    std::int64_t distance_bytes = 0;
    std::uint64_t skip = 0;  ///< Matching operations to let pass first.
    std::uint64_t count = 1;
    std::optional<std::uint64_t> at_bytes{};  ///< Only reads that touch this place.
  };

  explicit SimDisk(std::uint64_t seed, std::uint64_t total_bytes = 1ULL << 40);

  Task<std::shared_ptr<DiskFile>> open(std::string path, Open how) override;
  Task<std::vector<std::string>> list(std::string directory) override;
  Task<> make_directories(std::string directory) override;
  Task<std::string> read_small(std::string path) override;
  Task<> replace_small(std::string path, std::string content) override;
  Task<> remove(std::string path) override;
  Task<> sync_directory(std::string directory) override;
  Task<DiskSpace> space(std::string directory) override;
  Task<std::unique_ptr<DiskLock>> lock(std::string path) override;

  /// Reads of these bytes fail from now on, as from a bad sector.
  void make_unreadable(const std::string& path, std::uint64_t at_bytes) {
    inject({.operation = Operation::read, .path_part = path, .count = 1'000'000, .at_bytes = at_bytes});
  }
  void inject(Injection injection);
  void clear_injections();
  /// From the nth change (write, sync, name) from now on the power is off: nothing more happens, every call fails.
  void cut_power_after(std::uint64_t changes);
  /// Simulates a power loss and a restart. Each unsynced page keeps all, none or some of its sectors. Files opened
  /// earlier become invalid.
  void crash();
  /// The process dies: everything written stays.
  void kill_process();
  /// Changes in all since the start: what cut_power_after counts.
  std::uint64_t changes();
  /// How often it was asked for its space.
  std::uint64_t space_questions();
  /// Counts writes beyond the preallocated part of a file.
  std::uint64_t unallocated_writes();

  void flip_bit(const std::string& path, std::uint64_t byte, unsigned bit);
  std::vector<std::string> files();
  void overwrite(const std::string& path, std::uint64_t offset_bytes, ByteView bytes);
  std::vector<std::byte> content(const std::string& path, std::uint64_t offset_bytes, std::uint64_t length);

 private:
  friend class SimFile;
  friend class SimLock;
  using Page = std::array<std::byte, kPageBytes>;
  struct Content {
    std::uint64_t size_bytes = 0;
    std::map<std::uint64_t, Page> pages;
  };
  struct File {
    Content now;
    Content synced;
    std::set<std::uint64_t> dirty;
    bool name_synced = false;
    std::uint64_t allocated_bytes = 0;
  };

  Task<> turn();
  /// Counts a change; fails when the power is off.
  Result<> change();
  Result<> alive(std::uint64_t generation) const;
  Injection take_injection(Operation operation, const std::string& path, ByteRange read = {});
  void store(File& file, std::uint64_t offset_bytes, ByteView bytes);
  void tear_page(const Page& written, Page& kept);
  std::uint64_t used_bytes() const;
  static std::string parent_of(const std::string& path);

  std::mutex mutex_;
  std::mt19937_64 random_;
  std::uint64_t total_bytes_;
  std::uint64_t generation_ = 1;
  std::uint64_t changes_ = 0;
  std::uint64_t space_questions_ = 0;
  std::uint64_t unallocated_writes_ = 0;
  std::optional<std::uint64_t> power_off_at_;
  bool power_off_ = false;
  std::map<std::string, std::shared_ptr<File>> files_;
  std::map<std::string, std::string> small_;  ///< Always durable: replace_small syncs all it does.
  std::set<std::string> directories_;
  std::set<std::string> locks_;
  std::vector<Injection> injections_;
};

}  // namespace firn::volume
