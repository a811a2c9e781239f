#include "firn/node/offline/changeover.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "firn/base/refusal.h"
#include "firn/base/synced_files.h"

namespace firn::server {
namespace {

namespace fs = std::filesystem;

constexpr const char* kFolder = "changeover";

fs::path meta_of(const fs::path& drive) { return drive / "meta"; }
fs::path prepared_of(const fs::path& drive) { return Changeover::folder(drive) / "meta"; }
fs::path single_of(const fs::path& drive) { return Changeover::folder(drive) / "single"; }
fs::path ready_of(const fs::path& drive) { return Changeover::folder(drive) / "ready"; }
/// `single` is renamed to this before removal, so that an interrupted start leaves no partial rollback copy.
fs::path ended_of(const fs::path& drive) { return Changeover::folder(drive) / "ended"; }

}  // namespace

Result<> Changeover::lock() {
  for (const auto& drive : drives_) {
    const int directory = open(drive.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) continue;  // A missing drive needs no lock.
    locks_.push_back(directory);
    if (flock(directory, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) continue;
    unlock();
    return client_error(Errc::already_exists, drive.string() + " is in use by another process");
  }
  return {};
}

void Changeover::unlock() {
  for (const int directory : std::exchange(locks_, {})) close(directory);
}

fs::path Changeover::folder(const fs::path& drive) { return drive / kFolder; }

Result<> Changeover::rename(const fs::path& from, const fs::path& to) const {
  step();
  std::error_code code;
  fs::rename(from, to, code);
  if (code) return failed_file("rename", from, code.value());
  if (auto done = sync_folder(to.parent_path()); !done) return done;
  return sync_folder(from.parent_path());
}

Result<> Changeover::remove(const fs::path& path) const {
  if (!is_present(path)) return {};
  step();
  return remove_path(path);
}

Changeover::State Changeover::state() const {
  const auto any = [this](auto place) {
    return std::ranges::any_of(drives_, [&](const auto& drive) { return is_present(place(drive)); });
  };
  if (any(ended_of)) return State::ended;
  if (any(single_of)) return any(prepared_of) ? State::decided : State::finished;
  return any(ready_of) ? State::decided : State::none;
}

Result<> Changeover::discard() {
  for (const auto& drive : drives_) {
    if (auto done = remove(ready_of(drive)); !done) return done;
  }
  for (const auto& drive : drives_) {
    if (auto done = remove(folder(drive)); !done) return done;
  }
  return {};
}

Result<> Changeover::finish() {
  const bool begun = std::ranges::any_of(drives_, [](const auto& drive) { return is_present(single_of(drive)); });
  for (const auto& drive : drives_) {
    // Once one was exchanged all had been prepared: a drive that has nothing now was lost, or replaced, since.
    if (begun || is_present(prepared_of(drive))) continue;
    return refusal(drive.string() + " was not prepared for the conversion together with the other drives");
  }
  for (const auto& drive : drives_) {
    if (!is_present(prepared_of(drive)) || is_present(ready_of(drive))) continue;
    step();
    if (auto done = make_file(ready_of(drive)); !done) return done;
  }
  for (const auto& drive : drives_) {
    if (!is_present(prepared_of(drive))) continue;
    if (!is_present(single_of(drive))) {
      if (auto done = rename(meta_of(drive), single_of(drive)); !done) return done;
    }
    if (auto done = rename(prepared_of(drive), meta_of(drive)); !done) return done;
  }
  return {};
}

Result<> Changeover::take_back() {
  const auto now = state();
  if (now == State::ended)
    return refusal("a cluster node has started on these drives: the conversion can no longer be undone");
  if (now == State::none) return refusal("nothing to undo: these drives were not converted to a cluster node");
  for (const auto& drive : drives_) {
    if (!is_present(single_of(drive))) continue;
    if (is_present(meta_of(drive))) {
      if (auto done = rename(meta_of(drive), prepared_of(drive)); !done) return done;
    }
    if (auto done = rename(single_of(drive), meta_of(drive)); !done) return done;
  }
  return discard();
}

Result<> Changeover::end() {
  for (const auto& drive : drives_) {
    if (!is_present(single_of(drive))) continue;
    if (auto done = rename(single_of(drive), ended_of(drive)); !done) return done;
  }
  for (const auto& drive : drives_) {
    if (auto done = remove(ready_of(drive)); !done) return done;
  }
  for (const auto& drive : drives_) {
    if (auto done = remove(folder(drive)); !done) return done;
  }
  return {};
}

}  // namespace firn::server
