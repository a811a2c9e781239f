#include <algorithm>

#include "files/crash_point.h"
#include "files/posix_file.h"
#include "firn/base/byte_copy.h"
#include "firn/base/try.h"
#include "store/state_mirror.h"

namespace firn::metadata {
namespace {

bool is_full(const Error& why) { return why.code == Errc::insufficient_storage; }

}  // namespace

MirrorWriter::~MirrorWriter() {
  if (!registered_) return;
  const std::shared_lock names(mirror_.names_);
  const std::scoped_lock lock(mirror_.open_mutex_, mirror_.mutex_);
  mirror_.writers_.erase(this);
}

/// Calls `work` on all members' files concurrently, then `done`. `work` must own everything that it uses. No drive may
/// join in between, or it would miss this append. A failed member is dropped with its drive. If none is left, returns
/// the last error.
template <class Work, class Done>
Result<> MirrorWriter::on_parts(Work work, Done done) {
  std::vector<std::pair<StateMirror::Member, Error>> failed;
  bool on_some = false;
  {
    const std::lock_guard lock(mutex_);
    if (full_) return *full_;
    forget_lost_members();
    std::vector<StateMirror::Member> members;
    std::vector<std::function<Result<>()>> calls;
    for (const Part& part : parts_) {
      members.push_back(part.member);
      calls.emplace_back([work, file = part.file] { return work(*file); });
    }
    const std::vector<Result<>> results = mirror_.call(members, calls);
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (results[i]) continue;
      if (mirror_.is_writable(members[i])) failed.emplace_back(members[i], results[i].error());
      std::erase_if(parts_, [&](const Part& part) { return part.member == members[i]; });
    }
    for (const auto& [member, why] : failed) {
      if (is_full(why)) full_ = why;
    }
    on_some = !parts_.empty();
    if (on_some && !full_) done();
  }
  for (const auto& [member, why] : failed) {
    if (!is_full(why)) TRY(mirror_.lost(member, why));
  }
  // At a stop a full drive is waited for no longer. That makes it no bad one: this file is not finished, on any drive.
  if (full_) return *full_;
  // The current `parts_` is no evidence: a drive that joined since did not get this write.
  if (on_some) return {};
  return failed.empty() ? error(Errc::durability_unavailable, "no drive with the metadata state is left")
                        : failed.front().second;
}

/// Stops writing to members that have left. Requires the lock, or a drive that joined after the members were read would
/// be dropped again.
void MirrorWriter::forget_lost_members() {
  const std::uint64_t changes = mirror_.changes_.load(std::memory_order_acquire);
  if (changes == changes_) return;
  const std::vector<StateMirror::Member> members = mirror_.writable_members();
  changes_ = changes;
  std::erase_if(parts_, [&](const Part& part) { return std::ranges::find(members, part.member) == members.end(); });
}

Result<> MirrorWriter::append(ByteView bytes) {
  const auto copy = std::make_shared<Buffer>(bytes.size());
  copy_bytes(bytes, copy->data());
  return on_parts([copy, offset = size_](StateFile& file) { return file.write(offset, copy->view()); },
                  [&] {
                    size_ += bytes.size();
                    if (!sum_) return;
                    sum_->update(bytes);
                    mirror_.wrote(name_, {.bytes = size_, .xxh3 = sum_->digest()});
                  });
}

Result<> MirrorWriter::sync() {
  return on_parts(
      [](StateFile& file) {
        crash_point("state synced on a member");
        return file.sync();
      },
      [] {});
}

Result<> MirrorWriter::truncate(std::uint64_t bytes) {
  if (sum_) return error(Errc::not_implemented, "the state's " + name_ + " is append-only");
  return on_parts([bytes](StateFile& file) { return file.truncate(bytes); }, [&] { size_ = std::min(size_, bytes); });
}

MirrorReader::MirrorReader(StateMirror& mirror, std::string name) : mirror_(mirror), name_(std::move(name)) {
  const std::lock_guard lock(mirror_.open_mutex_);
  mirror_.readers_.insert(this);
}

MirrorReader::~MirrorReader() {
  const std::lock_guard lock(mirror_.open_mutex_);
  mirror_.readers_.erase(this);
}

void MirrorReader::forget_lost_member() {
  const std::lock_guard lock(mutex_);
  const std::vector<StateMirror::Member> members = mirror_.members();
  if (source_ && std::ranges::find(members, source_->member) == members.end()) source_.reset();
}

/// The member to read from: the same as before unless members or the file's copies changed.
Result<std::shared_ptr<const MirrorReader::Source>> MirrorReader::source() {
  const std::lock_guard lock(mutex_);
  const std::uint64_t changes = mirror_.changes_.load(std::memory_order_acquire);
  if (source_ && source_->changes == changes) return source_;
  std::uint64_t rewritten = 0;
  {
    const std::lock_guard mirror_lock(mirror_.mutex_);
    const auto found = mirror_.rewritten_.find(name_);
    if (found != mirror_.rewritten_.end()) rewritten = found->second;
  }
  const std::vector<StateMirror::Member> members = mirror_.members();
  auto fresh = std::make_shared<Source>();
  fresh->changes = changes;
  fresh->rewritten = rewritten;
  if (source_ && source_->rewritten == rewritten && std::ranges::find(members, source_->member) != members.end()) {
    fresh->member = source_->member;
    fresh->file = source_->file;
    source_ = fresh;
    return source_;
  }
  Error why = error(Errc::durability_unavailable, "no drive with the metadata state is left");
  for (const StateMirror::Member& member : members) {
    Result<std::unique_ptr<StateFile>> file = member.directory->open(name_);
    if (!file) {
      why = file.error();
      continue;
    }
    fresh->member = member;
    fresh->file = std::move(*file);
    source_ = fresh;
    return source_;
  }
  return why;
}

Result<std::size_t> MirrorReader::read_cached(std::uint64_t offset_bytes, MutableBytes bytes) {
  TRY_LET(const std::shared_ptr<const Source> from, source());
  return from->file->read_cached(offset_bytes, bytes);
}

Result<std::size_t> MirrorReader::read(std::uint64_t offset_bytes, MutableBytes bytes) {
  const Result<std::shared_ptr<const Source>> from = source();
  const Result<std::size_t> count = from ? (*from)->file->read(offset_bytes, bytes) : from.error();
  return count ? count : read_from_any(offset_bytes, bytes);
}

/// Drops unreadable members. A hung member is dropped only if another responds.
Result<std::size_t> MirrorReader::read_from_any(std::uint64_t offset_bytes, MutableBytes bytes) {
  struct Copy {
    Buffer bytes;
    std::size_t count = 0;
  };
  const std::vector<StateMirror::Member> members = mirror_.members();
  std::vector<std::shared_ptr<Copy>> copies;
  std::vector<std::function<Result<>()>> reads;
  for (const StateMirror::Member& member : members) {
    copies.push_back(std::make_shared<Copy>(Buffer(bytes.size())));
    reads.emplace_back([copy = copies.back(), directory = member.directory, name = name_, offset_bytes]() -> Result<> {
      TRY_LET(const std::unique_ptr<StateFile> file, directory->open(name));
      TRY_LET(copy->count, file->read(offset_bytes, copy->bytes.span()));
      return {};
    });
  }
  const std::vector<Result<>> results = on_copies(reads);
  // A failure on all members is the read's fault, not the drives'.
  const bool on_some = std::ranges::any_of(results, &Result<>::has_value);
  Result<std::size_t> count = error(Errc::durability_unavailable, "no drive with the metadata state is left");
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (results[i]) {
      count = copies[i]->count;
      copy_bytes(copies[i]->bytes.view().first(*count), bytes.data());
    } else if (on_some && results[i].code() == Errc::io_error) {
      TRY(mirror_.lost(members[i], results[i].error()));
    } else if (!count) {
      count = results[i].error();
    }
  }
  return count;
}

}  // namespace firn::metadata
