#include "numbers/number_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "firn/base/log.h"
#include "firn/base/refusal.h"
#include "firn/base/runtime.h"
#include "firn/base/sleep.h"
#include "firn/base/spare_threads.h"
#include "firn/base/synced_files.h"
#include "firn/base/try.h"
#include "firn/cluster/map/map_keeper.h"
#include "firn/node/cluster.h"
#include "firn/node/drives/drive_table.h"
#include "firn/node/offline/changeover.h"
#include "firn/node/run_state.h"
#include "firn/node/services.h"

namespace firn::server {
namespace {

constexpr std::string_view kNumberFile = "firn.node";
constexpr std::size_t kNumberFileBytesMax = 16 << 20;

Result<Numbering> read_number_file(const std::filesystem::path& drive) {
  const auto path = drive / kNumberFile;
  TRY_LET(const std::string text,
          call_drive<std::string>(path.string(), [path] { return read_small_file(path, kNumberFileBytesMax); }));
  return decode_numbering(text);
}

bool is_same_node(const Numbering& one, const Numbering& other) {
  return one.cluster == other.cluster && one.own == other.own;
}

/// All of docs/internals/formats/drive.md but the lock and the number.
bool is_erased_with_drive(const std::string& name) {
  if (name == kNumberFile || name == "firn.lock") return false;
  return name.starts_with("firn.") || name == "segments" || name == "index" || name == "meta" ||
         name.starts_with("meta.before-");
}

Result<> erase_drive(const std::filesystem::path& drive) {
  std::vector<std::filesystem::path> entries;
  std::error_code failure;
  for (const auto& entry : std::filesystem::directory_iterator(drive, failure)) entries.push_back(entry.path());
  if (failure) return failed_file("list", drive, failure.value());
  for (const auto& entry : entries) {
    if (is_erased_with_drive(entry.filename().string())) TRY(remove_path(entry));
  }
  return {};
}

std::map<Uuid, std::string> directories_in_use(const NodeServices& node) {
  std::map<Uuid, std::string> directories;
  for (const auto& [index, drive] : node.drives.local()) {
    if (!drive->fenced()) directories[drive->identity().drive] = drive->directory();
  }
  return directories;
}

/// `was_member`: this process has seen the node before its retirement.
Numbering::State state_in(const metadata::MapRecord& map, NodeId own, bool was_member) {
  const auto record = std::ranges::find(map.nodes, own, &metadata::NodeRecord::node);
  if (record == map.nodes.end()) return Numbering::State::member;
  if (record->retired) return was_member ? Numbering::State::retired : Numbering::State::member;
  const auto is_empty = [&map](DriveIndex drive) { return places_on(map, drive) == 0; };
  const bool is_drained = record->leaving && std::ranges::all_of(drives_of_node(map, own), is_empty);
  return is_drained ? Numbering::State::drained : Numbering::State::member;
}

}  // namespace

Result<std::optional<Numbering>> read_numbering(const std::vector<std::filesystem::path>& drives) {
  std::optional<Numbering> newest;
  for (const auto& drive : drives) {
    auto found = read_number_file(drive);
    if (found.code() == Errc::unsupported_version) return refusal(drive.string() + " was written by a newer Firn");
    if (!found) {
      if (found.code() != Errc::not_found) log::warn("{}: {}", (drive / kNumberFile).string(), found.error().detail);
      continue;
    }
    if (newest && !is_same_node(*newest, *found)) {
      return refusal(fmt::format("{} belongs to node {} of cluster {}, and another directory to node {} of cluster {}",
                                 drive.string(), found->own.value, to_string(found->cluster), newest->own.value,
                                 to_string(newest->cluster)));
    }
    if (!newest || found->map_version > newest->map_version) newest = *std::move(found);
  }
  return newest;
}

Result<> write_numbering(const std::filesystem::path& drive, const Numbering& numbering) {
  const auto path = drive / kNumberFile;
  return call_drive<Unit>(path.string(), [path, text = encode(numbering)] { return replace_file(path, text); });
}

Result<> erase_retired_drives(const std::vector<std::filesystem::path>& drives, const Numbering& retired) {
  Changeover lock(drives);
  if (!lock.lock()) return refusal("the drives are in use by another process");
  std::multimap<std::uint64_t, std::filesystem::path> by_version;
  for (const auto& drive : drives) {
    const auto found = read_number_file(drive);
    if (found && is_same_node(*found, retired)) {
      by_version.emplace(found->map_version, drive);
    } else if (is_present(drive / "firn.drive")) {
      return refusal(fmt::format("{} may not belong to the retired node {}: delete its contents or its claim",
                                 drive.string(), retired.own.value));
    }
  }
  for (const auto& [version, drive] : by_version) TRY(erase_drive(drive));
  // The newest copy goes last, so that an interrupted erasure continues.
  for (const auto& [version, drive] : by_version) TRY(remove_path(drive / kNumberFile));
  return {};
}

boost::asio::awaitable<void> keep_number_files(const NodeServices& node) {
  constexpr std::chrono::seconds kNumberFilePause{1};
  std::map<Uuid, Numbering> written;  // By drive, without the map's version.
  std::map<Uuid, std::string> directories;
  bool was_member = false;
  // One more pass follows the signal: a retired node stops at once.
  for (bool is_last = false; !is_last;) {
    is_last = node.state.closing();
    was_member |= !drives_of_node(node.keeper.current(), node.cluster->own()).empty();
    Numbering content = node.cluster->numbering();
    content.state = state_in(node.keeper.current(), content.own, was_member);
    content.map_version = 0;
    Numbering stored = content;
    stored.map_version = node.keeper.current().version;
    // The retirement closes the drives, so it is written to those that were open before.
    if (content.state != Numbering::State::retired) directories = directories_in_use(node);
    for (const auto& [drive, directory] : directories) {
      if (written[drive] == content) continue;
      const std::function<Result<>()> write = [path = directory, stored] { return write_numbering(path, stored); };
      if (co_await run_blocking(node.runtime, write)) written[drive] = content;
    }
    if (!is_last) co_await async_sleep(kNumberFilePause);
  }
}

}  // namespace firn::server
