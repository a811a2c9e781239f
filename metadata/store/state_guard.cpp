#include "store/state_guard.h"

#include <algorithm>
#include <map>
#include <optional>
#include <regex>

#include "firn/base/log.h"
#include "firn/base/numbers.h"
#include "firn/base/spelled.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"
#include "rows/bytes.h"

namespace firn::metadata {
namespace {

constexpr std::string_view kMarksMagic = "FIRNVER2";

/// XXH3 of the tables and blob files that were read back, by the number in their names.
using Marks = std::map<std::uint64_t, std::uint64_t>;

std::uint64_t number_of(std::string_view name) { return parse_leading_number(name).value_or(0); }

/// Nothing for files that RocksDB keeps no checksum of.
std::optional<std::uint64_t> sum_of(const RocksStore::LiveFile& file) {
  ByteReader in(file.xxh3);
  const auto xxh3 = in.little<std::uint64_t>();
  return in.done() ? std::optional(xxh3) : std::nullopt;
}

bool has_mark(const Marks& marks, const RocksStore::LiveFile& file) {
  const auto mark = marks.find(number_of(file.name));
  return mark != marks.end() && sum_of(file) == mark->second;
}

std::string encode_marks(const Marks& marks) {
  std::string text(kMarksMagic);
  for (const auto& [number, xxh3] : marks) {
    append_little(text, number);
    append_little(text, xxh3);
  }
  append_little(text, xxh3(as_bytes(text)));
  return text;
}

/// None where they can't be read.
Marks read_marks(StateDirectory& directory) {
  const Result<std::uint64_t> bytes = directory.size(kVerifiedMarker);
  const Result<std::unique_ptr<StateFile>> file = directory.open(kVerifiedMarker);
  if (!bytes || !file) return {};
  std::string text(*bytes, '\0');
  const Result<std::size_t> count = (*file)->read(0, std::as_writable_bytes(std::span(text)));
  ByteReader in(text);
  if (!count || *count != text.size() || in.take(kMarksMagic.size()) != kMarksMagic) return {};
  Marks marks;
  while (in.rest().size() >= 2 * sizeof(std::uint64_t)) {
    const auto number = in.little<std::uint64_t>();
    marks[number] = in.little<std::uint64_t>();
  }
  return text == encode_marks(marks) ? marks : Marks();
}

/// Synced: without them a start after a power loss would compare every file, and have all read back again.
Result<> replace_marks(StateDirectory& directory, const std::string& text) {
  const std::string unfinished = std::string(kVerifiedMarker) + kUnfinished;
  TRY_LET(const std::unique_ptr<StateFile> file, directory.create(unfinished));
  TRY(file->write(0, as_bytes(text)));
  TRY(file->sync());
  return directory.rename(unfinished, kVerifiedMarker);
}

}  // namespace

StateGuard::StateGuard(RocksStore& store, StateMirror& mirror) : store_(store), mirror_(mirror) {}

Result<> StateGuard::trust_marks(const std::set<std::string>& except) {
  std::vector<Marks> marks;
  for (const StateMirror::Member& member : mirror_.members()) marks.push_back(read_marks(*member.directory));
  TRY_LET(const std::vector<LiveFile> files, store_.live_files());
  const std::lock_guard lock(mutex_);
  for (const LiveFile& file : files) {
    const bool on_all = std::ranges::all_of(marks, [&](const Marks& members) { return has_mark(members, file); });
    if (on_all && !except.contains(file.name)) verified_.insert(file.name);
  }
  return {};
}

void StateGuard::forget() {
  const std::lock_guard marking(marking_);
  ++forgotten_;
  const std::lock_guard lock(mutex_);
  verified_.clear();
}

StateGuard::Counts StateGuard::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

/// Every member has the file as it was written: bad copies are rewritten from a good one.
Result<> StateGuard::check_table(const LiveFile& file) {
  const auto sum = sum_of(file);
  if (!sum) return error(Errc::corrupt, "metadata state: " + file.name + " has no checksum");
  const std::uint64_t expected = *sum;
  const std::lock_guard checking(checking_);
  std::vector<StateMirror::Member> good, bad;
  const auto is_good = [&](const StateMirror::Member& member) {
    return member.directory->xxh3_on_drive(file.name, file.bytes).value_or(~expected) == expected;
  };
  for (const StateMirror::Member& member : mirror_.members()) (is_good(member) ? good : bad).push_back(member);
  if (good.empty()) return error(Errc::corrupt, "metadata state: no copy of " + file.name + " is valid");
  for (const StateMirror::Member& member : bad) {
    log::warn("metadata state: {}: rewriting the damaged copy of {}", spelled(member.drive), file.name);
    const Result<> rewritten = mirror_.rewrite(file.name, good.front().drive, member.drive);
    if (rewritten.code() == Errc::drive_out) return rewritten;  // The good copy's drive failed: no fault of this one.
    if (!rewritten || !is_good(member)) {
      TRY(mirror_.lose(member.drive, error(Errc::corrupt, file.name + " cannot be repaired")));
      continue;
    }
    const std::lock_guard lock(mutex_);
    ++counts_.copies_repaired;
  }
  const std::lock_guard lock(mutex_);
  ++counts_.files_read_back;
  return {};
}

/// MANIFEST and OPTIONS have no RocksDB checksum, so a copy is compared with the written data. They are open for
/// writing, so a bad copy cannot be replaced, and its member is dropped.
Result<> StateGuard::check_small_file(const LiveFile& file) {
  if (!file.contents.empty()) return {};  // CURRENT: changed by rename alone, and named here by its contents.
  const std::optional<StateMirror::Sum> written = mirror_.written(file.name);
  if (!written) return {};  // Options of an earlier start: nothing is read from them.
  std::vector<std::pair<DriveIndex, Error>> bad;
  const std::vector<StateMirror::Member> members = mirror_.members();
  for (const StateMirror::Member& member : members) {
    const Result<std::uint64_t> digest = member.directory->xxh3_on_drive(file.name, written->bytes);
    if (!digest) {
      bad.emplace_back(member.drive, digest.error());
    } else if (*digest != written->xxh3) {
      bad.emplace_back(member.drive, error(Errc::corrupt, file.name + " differs from what was written"));
    }
  }
  if (bad.size() == members.size())
    return error(Errc::corrupt, "metadata state: no copy of " + file.name + " is valid");
  for (const auto& [drive, why] : bad) TRY(mirror_.lose(drive, why));
  return {};
}

/// Where that fails older marks stay, which are as true, and the next start reads more than it need.
void StateGuard::write_marks(const std::vector<LiveFile>& files, const std::vector<StateMirror::Member>& seen) {
  Marks marks;
  for (const LiveFile& file : files) {
    if (const auto sum = sum_of(file)) marks[number_of(file.name)] = *sum;
  }
  const std::string text = encode_marks(marks);
  for (const StateMirror::Member& member : mirror_.members()) {
    if (std::ranges::find(seen, member) == seen.end()) continue;
    const Result<> written = replace_marks(*member.directory, text);
    if (!written) log::warn("metadata state: {}: {}", spelled(member.drive), written.error().detail);
  }
}

Result<> StateGuard::read_back() {
  for (bool all = false; !all;) {
    TRY_LET(all, read_back_once());
  }
  return {};
}

Result<bool> StateGuard::read_back_once() {
  std::uint64_t before = 0;
  {
    const std::lock_guard marking(marking_);
    before = forgotten_;
  }
  const std::vector<StateMirror::Member> seen = mirror_.members();
  // Files that were pending removal before the listing have been replaced by listed files.
  const std::set<std::string> doomed = mirror_.doomed();
  TRY_LET(const std::vector<LiveFile> files, store_.live_files());
  std::set<std::string> verified;
  for (const LiveFile& file : files) {
    if (file.xxh3.empty()) {
      TRY(check_small_file(file));
      continue;
    }
    bool known = false;
    {
      const std::lock_guard lock(mutex_);
      known = verified_.contains(file.name);
    }
    if (!known) TRY(check_table(file));
    verified.insert(file.name);
  }
  const std::lock_guard marking(marking_);
  if (before != forgotten_) return false;
  {
    const std::lock_guard lock(mutex_);
    verified_ = std::move(verified);
  }
  {
    // Not during a comparison: a copy removed before the others would look lost.
    const std::lock_guard checking(checking_);
    mirror_.remove_doomed(doomed);
  }
  write_marks(files, seen);
  return true;
}

Result<> StateGuard::read_back_all() {
  forget();
  return read_back();
}

Result<std::vector<std::string>> StateGuard::join(const StateMirror::Member& member) {
  TRY(store_.hold_deletions());
  forget();  // Invalidates running verifications, which assume the drive's old contents.
  Result<std::vector<std::string>> copied = join_held(member);
  forget();  // Invalidates those that started during the join.
  TRY(store_.resume_deletions());
  return copied;
}

Result<std::vector<std::string>> StateGuard::join_held(const StateMirror::Member& member) {
  const Result<std::vector<LiveFile>> files = store_.live_files();
  // An I/O error would be blamed on the drive that joins.
  if (!files) return error(Errc::durability_unavailable, files.error().detail);
  const Marks marks = read_marks(*member.directory);
  StateMirror::Sums sums;
  for (const LiveFile& file : *files) {
    const auto sum = sum_of(file);
    if (sum) sums[file.name] = {.bytes = file.bytes, .xxh3 = *sum, .read_back = has_mark(marks, file)};
  }
  return mirror_.join(member, sums);
}

bool StateGuard::heal(const std::string& detail) {
  static const std::regex kFileName("[0-9]+\\.(sst|blob)");
  std::smatch match;
  const std::string named = std::regex_search(detail, match, kFileName) ? match.str() : std::string();
  const Result<std::vector<LiveFile>> files = store_.live_files();
  if (!files) return false;
  bool healed = false;
  for (const LiveFile& file : *files) {
    // RocksDB does not say in which blob file a bad blob is.
    if (named.empty() ? !file.name.ends_with(".blob") : file.name != named) continue;
    const Result<> checked = check_table(file);
    if (!checked) log::error("{}", checked.error().detail);
    healed |= checked.has_value();
  }
  return healed;
}

}  // namespace firn::metadata
