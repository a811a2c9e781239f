#include <algorithm>
#include <system_error>
#include <thread>

#include "files/crash_point.h"
#include "firn/base/try.h"
#include "store/state_mirror.h"

namespace firn::metadata {
namespace {

constexpr std::size_t kCopyBytes = 1 << 20;
/// A table's tail identifies its contents, so two tables with equal length and tail are the same.
constexpr std::size_t kTailBytes = 64 << 10;
/// The comparison is I/O-bound, and drives are faster with concurrent requests.
constexpr std::size_t kComparedAtOnce = 16;

/// The last `length` bytes.
Result<Buffer> read_end(const MirrorSource& source, const std::string& name, std::uint64_t bytes, std::size_t length) {
  Buffer end(length);
  TRY_LET(const auto file, source.open(name));
  TRY_LET(const std::size_t count, source.read(*file, bytes - length, end.span()));
  if (count != length) return error(Errc::corrupt, "metadata state: " + name + " is truncated");
  return end;
}

/// Whether the member has the file in the same length and with the same end.
Result<bool> same_end(const MirrorSource& source, StateDirectory& to, const std::string& name) {
  const Result<std::uint64_t> bytes = source.member.directory->size(name), to_bytes = to.size(name);
  if (!bytes || !to_bytes || *bytes != *to_bytes) return false;
  const std::size_t length = static_cast<std::size_t>(std::min<std::uint64_t>(*bytes, kTailBytes));
  TRY_LET(const Buffer end, read_end(source, name, *bytes, length));
  TRY_LET(const std::unique_ptr<StateFile> file, to.open(name));
  Buffer to_end(length);
  TRY_LET(const std::size_t count, file->read(*bytes - length, to_end.span()));
  return count == length && std::ranges::equal(end.view(), to_end.view());
}

/// The source of a copy: the first `bytes_max` bytes of an open file.
struct CopiedFile {
  const MirrorSource& source;
  const StateFile& file;
  std::uint64_t bytes_max = ~std::uint64_t{0};
  std::optional<std::uint64_t> xxh3;  ///< The checksum of these bytes, if known.
};

/// Errc::corrupt if the bytes do not match their checksum.
Result<std::unique_ptr<StateFile>> copy_contents(const CopiedFile& from, StateDirectory& to, const std::string& name) {
  TRY_LET(std::unique_ptr<StateFile> target, to.create(name));
  Buffer buffer(kCopyBytes);
  Xxh3Stream sum;
  for (std::uint64_t offset = 0; offset < from.bytes_max;) {
    const std::size_t wanted = static_cast<std::size_t>(std::min<std::uint64_t>(kCopyBytes, from.bytes_max - offset));
    TRY_LET(const std::size_t count, from.source.read(from.file, offset, buffer.span().first(wanted)));
    if (count == 0) break;
    TRY(target->write(offset, buffer.view().first(count)));
    if (from.xxh3) sum.update(buffer.view().first(count));
    offset += count;
  }
  if (from.xxh3 && sum.digest() != *from.xxh3) return error(Errc::corrupt, "metadata state: a damaged copy of " + name);
  TRY(target->sync());
  return target;
}

}  // namespace

Result<std::unique_ptr<StateFile>> MirrorSource::open(const std::string& name) const {
  Result<std::unique_ptr<StateFile>> file = member.directory->open(name);
  if (!file && file.code() == Errc::io_error) return mirror.source_failed(member, file.error());
  return file;
}

Result<std::size_t> MirrorSource::read(const StateFile& file, std::uint64_t offset_bytes, MutableBytes bytes) const {
  Result<std::size_t> count = file.read(offset_bytes, bytes);
  if (!count && count.code() == Errc::io_error) return mirror.source_failed(member, count.error());
  return count;
}

Error StateMirror::source_failed(const Member& source, const Error& why) {
  const std::vector<Member> all = members();
  const bool is_last = all.size() == 1 && all.front() == source;
  if (all.empty() || is_last)
    return error(Errc::durability_unavailable, "no drive is left to copy the metadata from: " + why.detail);
  const Result<> left = lost(source, why);
  return left ? error(Errc::drive_out, "the source drive of the copy failed: " + why.detail) : left.error();
}

/// Uses a temporary name, so that an interrupted copy is not mistaken for the file.
Result<> StateMirror::copy_file(const Member& from, StateDirectory& to, const std::string& name) {
  const MirrorSource source{*this, from};
  TRY_LET(const std::unique_ptr<StateFile> file, source.open(name));
  TRY(copy_contents({source, *file}, to, name + kUnfinished));
  return to.rename(name + kUnfinished, name);
}

/// Copies the current contents of files being written, and adds the member to their writers.
Result<> StateMirror::attach_writers(const Member& member) {
  std::set<MirrorWriter*> writers;
  {
    const std::lock_guard lock(mutex_);
    writers = writers_;
  }
  for (MirrorWriter* writer : writers) {
    const std::lock_guard lock(writer->mutex_);
    TRY_LET(std::unique_ptr<StateFile> file, copy_written(*writer, *member.directory));
    TRY(member.directory->rename(writer->name_ + kUnfinished, writer->name_));
    writer->parts_.push_back({member, std::move(file)});
  }
  return {};
}

/// Copies from a member whose copy matches the written data. Others may have undetected damage.
Result<std::unique_ptr<StateFile>> StateMirror::copy_written(const MirrorWriter& writer, StateDirectory& to) {
  Result<std::unique_ptr<StateFile>> copied =
      error(Errc::durability_unavailable, "no metadata drive has " + writer.name_);
  for (const auto& part : writer.parts_) {
    // A member that left stays among the parts until the next write.
    const std::vector<Member> sources = members();
    if (std::ranges::find(sources, part.member) == sources.end()) continue;
    const MirrorSource source{*this, part.member};
    std::optional<std::uint64_t> sum;
    if (writer.sum_) sum = writer.sum_->digest();
    copied = copy_contents({source, *part.file, writer.size_, sum}, to, writer.name_ + kUnfinished);
    if (copied.code() != Errc::corrupt) break;
  }
  return copied;
}

/// The files that are neither being written nor pending removal.
Result<std::vector<std::string>> StateMirror::settled_files() {
  TRY_LET(std::vector<std::string> names, list());
  std::set<std::string> skipped;
  {
    const std::lock_guard lock(mutex_);
    for (const MirrorWriter* writer : writers_) skipped.insert(writer->name_);
    skipped.insert(doomed_.begin(), doomed_.end());
  }
  std::erase_if(names, [&](const std::string& name) {
    return skipped.contains(name) || name.ends_with(kUnfinished) || name == kVerifiedMarker;
  });
  return names;
}

/// The tables and blob files in `names` that are missing or different on `member`.
Result<std::vector<std::string>> StateMirror::differing_tables(const Member& member,
                                                               const std::vector<std::string>& names,
                                                               const Sums& sums) {
  const std::vector<Member> sources = members();
  if (sources.empty()) return error(Errc::durability_unavailable, "no drive with the metadata state is left");
  const MirrorSource source{*this, sources.front()};
  const auto is_same = [&](const std::string& name) -> Result<bool> {
    const auto sum = sums.find(name);
    const bool known = sum != sums.end() && sum->second.read_back;
    if (known && member.directory->size(name).value_or(~sum->second.bytes) == sum->second.bytes) return true;
    return same_end(source, *member.directory, name);
  };
  std::atomic<std::size_t> next{0};
  std::mutex mutex;
  std::vector<std::string> differing;
  Result<> outcome;
  const auto compare = [&] {
    for (std::size_t i = next++; i < names.size(); i = next++) {
      const Result<bool> same = is_table(names[i]) ? is_same(names[i]) : Result<bool>(true);
      if (same && *same) continue;
      const std::lock_guard lock(mutex);
      if (same) {
        differing.push_back(names[i]);
      } else {
        if (outcome) outcome = same.error();
        next = names.size();
      }
    }
  };
  std::vector<std::thread> threads;
  try {
    while (threads.size() < std::min(names.size(), kComparedAtOnce)) threads.emplace_back(compare);
  } catch (const std::system_error&) {  // At the task limit, this thread helps out.
    compare();
  }
  for (std::thread& thread : threads) thread.join();
  if (!outcome) return outcome.error();
  return differing;
}

/// Returns whether the file had to be copied. `sum` is null for a file not yet in the state, which is copied
/// unverified.
Result<bool> StateMirror::copy_table(const Member& member, const std::string& name, const Sum* sum) {
  const std::vector<Member> sources = members();
  if (sources.empty()) return error(Errc::durability_unavailable, "no drive with the metadata state is left");
  const auto sound = [&](const Member& at) {
    return sum == nullptr || at.directory->xxh3_on_drive(name, sum->bytes).value_or(~sum->xxh3) == sum->xxh3;
  };
  // Where the ends differ either copy may be the damaged one.
  if (sum != nullptr && member.directory->size(name).value_or(0) == sum->bytes && sound(member)) return false;
  for (const Member& source : sources) {
    if (!sound(source)) continue;
    TRY(copy_file(source, *member.directory, name));
    return true;
  }
  return error(Errc::corrupt, "metadata state: no copy of " + name + " is valid");
}

Result<> StateMirror::copy_tables(const Member& member, const Sums& sums, std::vector<std::string>& copied) {
  TRY_LET(const std::vector<std::string> names, settled_files());
  TRY_LET(const std::vector<std::string> differing, differing_tables(member, names, sums));
  for (const std::string& name : differing) {
    const auto sum = sums.find(name);
    TRY_LET(const bool was_copied, copy_table(member, name, sum == sums.end() ? nullptr : &sum->second));
    if (was_copied) copied.push_back(name);
  }
  // The joining drive or another member may still have a file that the first member lost. If none has, verification
  // reports it.
  for (const auto& [name, sum] : sums) {
    if (std::ranges::binary_search(names, name)) continue;
    const Result<bool> was_copied = copy_table(member, name, &sum);
    if (!was_copied && was_copied.code() != Errc::corrupt) return was_copied.error();
    if (was_copied) copied.push_back(name);
  }
  return {};
}

/// Copies CURRENT last, after all files that it references. Until then the member's older state stays valid.
Result<> StateMirror::copy_small_files(const Member& member) {
  constexpr char kCurrent[] = "CURRENT";
  TRY_LET(const std::vector<std::string> names, settled_files());
  const std::vector<Member> sources = members();
  if (sources.empty()) return error(Errc::durability_unavailable, "no drive with the metadata state is left");
  const Member& from = sources.front();
  for (const std::string& name : names) {
    if (!is_table(name) && name != kCurrent) TRY(copy_file(from, *member.directory, name));
  }
  TRY(member.directory->sync_names());
  crash_point("join: before CURRENT");
  if (std::ranges::find(names, kCurrent) == names.end()) return {};
  TRY(copy_file(from, *member.directory, kCurrent));
  return member.directory->sync_names();
}

Result<> StateMirror::remove_strangers(const Member& member, const Sums& sums) {
  TRY_LET(const std::vector<std::string> ours, list());
  TRY_LET(const std::vector<std::string> theirs, member.directory->list());
  for (const std::string& name : theirs) {
    const bool known = std::ranges::binary_search(ours, name) || sums.contains(name);
    if (!known && name != kVerifiedMarker) TRY(member.directory->remove(name));
  }
  return {};
}

/// Writers follow when they write the next time.
void StateMirror::end_join(bool joined) {
  const std::lock_guard lock(mutex_);
  if (joined) members_.push_back(*joining_);
  joining_.reset();
  changes_.fetch_add(1, std::memory_order_acq_rel);
}

Result<std::vector<std::string>> StateMirror::join(const Member& member, const Sums& sums) {
  {
    const std::unique_lock names(names_);
    {
      const std::lock_guard lock(mutex_);
      joining_ = std::make_unique<Member>(member);
      joining_result_ = Result<>();
    }
    const Result<> attached = attach_writers(member);
    if (!attached) return end_join(false), attached.error();
  }
  std::vector<std::string> copied;
  const Result<> tables = copy_tables(member, sums, copied);
  if (!tables) return end_join(false), tables.error();

  const std::unique_lock names(names_);
  Result<> result = copy_small_files(member);
  if (result) result = remove_strangers(member, sums);
  if (result) {
    const std::lock_guard lock(mutex_);
    result = joining_result_;
  }
  end_join(result.has_value());
  if (!result) return result.error();
  return copied;
}

}  // namespace firn::metadata
