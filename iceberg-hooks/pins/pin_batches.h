#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "firn/metadata/catalog.h"

namespace firn::iceberg {

/// Collects files and pins them in full PinFiles commands.
///
/// Threads: one coroutine. Memory: one command.
class PinBatches {
 public:
  /// `command` is the template of every command, and has no files.
  PinBatches(metadata::Client& client, metadata::PinFiles command) : client_(client), command_(std::move(command)) {}

  Task<> add(std::vector<metadata::PinnedFile> files) {
    for (metadata::PinnedFile& file : files) {
      if (command_.files.size() == metadata::kPinFilesMax) CO_TRY(co_await flush());
      command_.files.push_back(std::move(file));
    }
    co_return Unit{};
  }

  Task<> flush() {
    if (command_.files.empty()) co_return Unit{};
    const auto table = co_await client_.execute(command_);
    // Pinning twice is harmless, so an unknown outcome is safe to retry. It must not look like an unknown commit.
    if (table.code() == Errc::ambiguous) co_return error(Errc::slow_down, table.error().detail);
    // A registration that hits a limit has unpinned valid files. A purge must not take that for a damaged table.
    if (command_.skip_missing && table.code() == Errc::invalid_argument) {
      co_return error(Errc::slow_down, table.error().message);
    }
    if (!table) co_return table.error();
    if (command_.skip_missing) CO_TRY(co_await count_skipped());
    command_.files.clear();
    if (!first_releases_) first_releases_ = table->releases;
    last_unsettled_ = table->unsettled;
    co_return Unit{};
  }

  /// The files that are not pinned yet.
  const std::vector<metadata::PinnedFile>& waiting() const { return command_.files; }
  /// The table's `releases` after the first command; nothing if none was sent.
  std::optional<metadata::Revision> first_releases() const { return first_releases_; }
  metadata::Revision last_unsettled() const { return last_unsettled_; }
  /// How often `skip_missing` skipped a file.
  std::size_t skipped() const { return skipped_; }

 private:
  Task<> count_skipped() {
    metadata::GetPins query{.bucket = command_.bucket};
    for (const metadata::PinnedFile& file : command_.files) query.keys.push_back(file.key);
    CO_TRY_LET(const auto pins, co_await client_.read(query));
    for (const auto& owners : pins) skipped_ += std::ranges::count(owners, command_.id) == 0;
    co_return Unit{};
  }

  metadata::Client& client_;
  metadata::PinFiles command_;
  std::optional<metadata::Revision> first_releases_;
  metadata::Revision last_unsettled_ = metadata::kAbsent;
  std::size_t skipped_ = 0;
};

}  // namespace firn::iceberg
