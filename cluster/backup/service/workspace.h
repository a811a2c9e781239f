#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

#include "firn/backup/store.h"
#include "firn/node/services.h"

namespace firn::backup {

/// Whether `path` is `directory` or below it, compared lexically.
bool lies_within(const std::filesystem::path& path, const std::filesystem::path& directory);

/// The steps that scheduled and requested backups share. Errors have a message for the operator.
///
/// Threads: io thread 0. Each backup needs temporary space for one copy of itself.
class Workspace {
 public:
  Workspace(const server::NodeServices& node, std::filesystem::path staging);

  const server::NodeServices& node() const { return node_; }
  Uuid cluster() const { return node_.keeper.current().cluster; }

  std::shared_ptr<Store> open(const Location& location, std::function<bool()> stopping = {});
  void stop();
  bool stopped() const { return stopped_; }

  /// Errc::invalid_argument if the location is a bucket of this cluster, or lies in one of this node's drives.
  Task<> check_outside(Store& store, const Location& location);
  /// A new backup in a temporary file.
  Task<File> snapshot();
  /// Reads all of `file` with the parser of the restore. Errc::corrupt unless it is a valid backup of this cluster.
  Task<> inspect(File file);
  /// Downloads the backup and inspects it. Returns its size.
  Task<std::uint64_t> verify(Store& store, std::string name);

 private:
  std::vector<std::filesystem::path> drives() const;
  std::vector<std::filesystem::path> staging_candidates() const;
  Task<std::filesystem::path> staging_directory();
  /// Removes the snapshots that an earlier process has left.
  boost::asio::awaitable<void> remove_leftovers();
  Task<> check_outside_buckets(Store& store, const Location& location);

  const server::NodeServices& node_;
  const std::filesystem::path staging_;
  const std::string process_tag_ = random_tag();
  std::vector<std::weak_ptr<Store>> stores_;
  bool stopped_ = false;
  bool warned_of_shared_device_ = false;
};

/// The text of an error for operators.
std::string reason_of(const Error& failure);

}  // namespace firn::backup
