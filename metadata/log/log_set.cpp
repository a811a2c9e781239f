#include "log/log_set.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>

#include "files/crash_point.h"
#include "files/posix_file.h"
#include "firn/base/digest.h"
#include "firn/base/log.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"

namespace firn::metadata {
namespace {

Error refused(std::string why) { return error(Errc::durability_unavailable, "metadata log set: " + std::move(why)); }

std::string to_text(const std::vector<DriveIndex>& drives) {
  std::string text;
  for (const DriveIndex drive : drives) text += (text.empty() ? "" : ", ") + spelled(drive);
  return text;
}

}  // namespace

LogSet::LogSet(const Options& options) : losses_(options.losses), is_preferred_(options.is_preferred) {
  for (const Drive& drive : options.drives) living_[drive.index] = drive.directory;
}

Result<std::unique_ptr<LogSet>> LogSet::open(Options options) {
  if (options.drive_count == 0 || options.drives.size() > options.drive_count) {
    return error(Errc::invalid_argument, "metadata log set: invalid drive count");
  }
  std::unique_ptr<LogSet> set(new LogSet(options));
  if (set->living_.size() != options.drives.size()) return refused("a drive is listed twice");
  TRY(set->find(options));
  set->number_ = set->record_.number;
  return set;
}

Result<> LogSet::find(const Options& options) {
  std::map<DriveIndex, LogSetRecord> found;
  for (const auto& [drive, directory] : living_) {
    TRY_LET(std::optional<LogSetRecord> record, read_log_set(directory));
    if (record) found.emplace(drive, std::move(*record));
  }
  const auto number = [](const auto& entry) { return entry.second.number; };
  const auto highest = std::ranges::max_element(found, {}, number);
  const bool all_present = living_.size() == options.drive_count;
  if (highest == found.end() || (highest->second.number <= 1 && all_present)) {
    if (!all_present) return refused("drives are missing, and no present drive has a membership record");
    return format(options);
  }
  record_ = highest->second;
  for (const auto& [drive, record] : found) {
    if (record.identity != record_.identity) return refused("the drives belong to different metadata stores");
  }
  std::size_t named = options.drive_count;
  for (const DriveIndex drive : record_.retired) {
    found.erase(drive);
    named -= living_.erase(drive);
  }
  if (found.size() < living_min()) {
    return refused(std::to_string(found.size()) + " drives with a membership record are present, but " +
                   std::to_string(living_min()) + " are needed to identify the latest. The metadata was last on " +
                   to_text(record_.members) + ". If drives were retired, list them again for this start");
  }
  std::vector<DriveIndex> absent = record_.members;
  std::erase_if(absent, [&](DriveIndex member) { return living_.contains(member); });
  if (absent.size() == record_.members.size()) {
    return refused("none of its members is present: " + to_text(record_.members));
  }
  // A drive that has failed may have left n to a promoted one. Its record then proves nothing about later ones.
  const std::size_t known = std::max({named, found.size() + absent.size(), std::size_t{record_.drives}});
  perhaps_old_ = !absent.empty() && found.size() <= record_.losses + (known - record_.drives);
  if (perhaps_old_) {
    log::warn("metadata: may be stale: if the node last ran on {} alone, the writes acknowledged then are missing here",
              to_text(absent));
  }
  settle_count(named);
  return {};
}

/// If fewer drives are configured and all are present, the others were retired while this node was down. If more are
/// present, an omitted drive is configured again.
void LogSet::settle_count(std::size_t named) {
  const bool fewer = named < record_.drives && living_.size() == named;
  count(fewer ? named : std::max<std::size_t>(record_.drives, living_.size()));
}

void LogSet::count(std::size_t drives) {
  record_.drives = static_cast<std::uint16_t>(drives);
  record_.losses = static_cast<std::uint16_t>(std::min<std::size_t>(losses_, drives - 1));
}

Result<> LogSet::format(const Options& options) {
  fresh_ = true;
  record_ = {};
  count(options.drive_count);
  fill_random(std::as_writable_bytes(std::span(record_.identity.bytes)));
  for (const Drive& drive : candidates()) {
    if (record_.members.size() < record_.full_size(living_.size())) record_.members.push_back(drive.index);
  }
  std::ranges::sort(record_.members);
  Failed failed;
  TRY(write(failed));
  // A first start fails if it cannot use every configured drive.
  return failed.empty() ? Result<>() : Result<>(failed.front().second);
}

Result<> LogSet::write(Failed& failed) {
  while (true) {
    if (record_.members.empty() || living_.size() < living_min()) {
      broken_.store(true, std::memory_order_release);
      return refused("too few drives are left");
    }
    ++record_.number;
    std::vector<DriveIndex> drives;
    std::vector<std::function<Result<>()>> writes;
    for (const auto& [drive, directory] : living_) {
      drives.push_back(drive);
      writes.emplace_back([directory, record = record_] {
        crash_point("log set record");
        return write_log_set(directory, record);
      });
    }
    const std::vector<Result<>> results = on_copies(writes, {.enough = living_min()});

    bool member_failed = false;
    for (std::size_t i = 0; i < drives.size(); ++i) {
      const DriveIndex drive = drives[i];
      if (results[i]) continue;
      failed.emplace_back(drive, results[i].error());
      living_.erase(drive);
      member_failed |= std::erase(record_.members, drive) != 0;
    }
    number_.store(record_.number, std::memory_order_release);
    if (!member_failed && living_.size() >= living_min()) return {};
  }
}

void LogSet::report(const Failed& failed) {
  for (const auto& [drive, why] : failed) {
    log::error("metadata: {} is out: {}", spelled(drive), why.detail);
    if (drive_failed_) drive_failed_(drive, why);
  }
}

template <class Work>
Result<> LogSet::change(Work work) {
  Failed failed;
  Result<> result;
  {
    const std::lock_guard lock(mutex_);
    result = work(failed);
  }
  report(failed);
  return result;
}

Result<> LogSet::begin(const std::vector<DriveIndex>& members) {
  return change([&](Failed& failed) -> Result<> {
    record_.members = members;
    std::ranges::sort(record_.members);
    ++record_.incarnation;
    fresh_ = false;
    perhaps_old_ = false;
    return write(failed);
  });
}

Result<> LogSet::outrank(UnixMs now) {
  return change([&](Failed& failed) -> Result<> {
    std::erase_if(record_.members, [this](DriveIndex member) { return !living_.contains(member); });
    // Jump past any number that starts on other drives have written since. Keep the parity, so that the next record
    // does not overwrite this one's page.
    record_.number = std::max(record_.number, static_cast<std::uint64_t>(now / 1'000) << 32 | record_.number % 2);
    perhaps_old_ = false;
    for (auto& [drive, directory] : late_) living_[drive] = std::move(directory);
    late_.clear();
    return write(failed);
  });
}

Result<> LogSet::note_forcing(bool forcing) {
  Failed failed;
  const std::lock_guard lock(mutex_);
  record_.forcing = forcing;
  return write(failed);
}

Result<> LogSet::drop(DriveIndex drive, const Error& why) {
  return change([&](Failed& failed) -> Result<> {
    late_.erase(drive);
    if (living_.erase(drive) == 0) return broken() ? Result<>(refused("too few drives are left")) : Result<>();
    failed.emplace_back(drive, why);
    if (std::erase(record_.members, drive) == 0) return {};
    TRY(write(failed));
    log::warn("metadata: log set {} is {}", record_.number, to_text(record_.members));
    return {};
  });
}

Result<> LogSet::add(DriveIndex drive) {
  return change([&](Failed& failed) -> Result<> {
    if (!living_.contains(drive)) return error(Errc::drive_out, spelled(drive));
    if (record_.has(drive)) return {};
    record_.members.push_back(drive);
    std::ranges::sort(record_.members);
    TRY(write(failed));
    log::info("metadata: log set {} is {}", record_.number, to_text(record_.members));
    return {};
  });
}

Result<> LogSet::release(DriveIndex drive) {
  return change([&](Failed& failed) -> Result<> {
    if (!record_.has(drive)) return {};
    if (record_.members.size() == 1) return refused("no other drive has a copy of the metadata");
    std::erase(record_.members, drive);
    TRY(write(failed));
    log::info("metadata: log set {} is {}", record_.number, to_text(record_.members));
    return {};
  });
}

Result<> LogSet::returned(Drive drive) {
  return change([&](Failed& failed) -> Result<> {
    if (living_.contains(drive.index)) return {};
    if (record_.has_retired(drive.index)) return refused("the drive was retired");
    TRY_LET(const std::optional<LogSetRecord> old, read_log_set(drive.directory));
    if (old && old->identity != record_.identity) return refused("the drive belongs to another metadata store");
    if (perhaps_old_) {
      log::warn("metadata: {} may have newer metadata; restart this node if no leader is elected",
                spelled(drive.index));
      late_[drive.index] = drive.directory;
      return {};
    }
    living_[drive.index] = drive.directory;
    count(std::max<std::size_t>(record_.drives, living_.size()));
    return write(failed);
  });
}

Result<> LogSet::retire(DriveIndex drive) {
  return change([&](Failed& failed) -> Result<> {
    if (record_.has_retired(drive)) return {};
    if (record_.members.size() == 1 && record_.has(drive))
      return refused("no other drive has a copy of the metadata yet");
    const auto living = living_.extract(drive);
    late_.erase(drive);
    if (living) failed.emplace_back(drive, error(Errc::drive_out, "retired"));
    std::erase(record_.members, drive);
    // A forgotten drive that is listed again is merely retired once more.
    if (record_.retired.size() == kLogSetDrivesMax) record_.retired.erase(record_.retired.begin());
    record_.retired.push_back(drive);
    // At least the number of live drives: a start that did not list the drive may already have removed it from n.
    count(std::max<std::size_t>({record_.drives - std::size_t{1}, living_.size(), 1}));
    TRY(write(failed));
    // Update the drive's own record too, so that a start without the others does not treat it as a member. It may be
    // dead.
    if (living) (void)write_log_set(living.mapped(), record_);
    return {};
  });
}

LogSetRecord LogSet::record() const {
  const std::lock_guard lock(mutex_);
  return record_;
}

std::vector<LogSet::Drive> LogSet::living() const {
  const std::lock_guard lock(mutex_);
  std::vector<Drive> drives;
  for (const auto& [index, directory] : living_) drives.push_back({index, directory});
  return drives;
}

std::vector<LogSet::Drive> LogSet::candidates() const {
  std::vector<Drive> drives = living();
  std::ranges::stable_partition(drives, [this](const Drive& drive) { return is_preferred(drive.index); });
  return drives;
}

std::vector<LogSet::Drive> LogSet::present_members() const {
  const std::lock_guard lock(mutex_);
  std::vector<Drive> drives;
  for (const auto& [index, directory] : living_) {
    if (record_.has(index)) drives.push_back({index, directory});
  }
  return drives;
}

}  // namespace firn::metadata
