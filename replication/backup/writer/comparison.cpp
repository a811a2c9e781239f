#include "writer/comparison.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "firn/base/try.h"

namespace firn::bucket_backup {
namespace {

/// Listing so many keys takes under a minute. A point can follow each slice.
constexpr std::uint64_t kSliceKeysMax = 200'000;

class Comparison {
 public:
  Comparison(const push::Link& link, Archive& archive, const Root& root, std::string after)
      : link_(link),
        archive_(archive),
        index_(archive, root.runs),
        target_(archive.s3(), "", after),
        scanned_(after),
        position_(std::move(after)) {
    index_.seek(position_ + '\0');
  }

  Task<ComparedSlice> run() {
    for (std::uint64_t keys = 0;; ++keys) {
      if (link_.stopping()) co_return Errc::cancelled;
      if (keys == kSliceKeysMax || slice_.work.is_full()) {
        slice_.last_key = position_;
        break;
      }
      CO_TRY_LET(const bool has_key, co_await compare_next());
      if (!has_key) break;
    }
    CO_TRY(co_await drop_catalog_files(link_, slice_.work, std::move(unindexed_)));
    co_return std::move(slice_);
  }

 private:
  Task<const metadata::KeyedVersion*> peek_source() {
    while (source_.empty() && scanned_) {
      metadata::ScanVersions query{.bucket = link_.bucket};
      if (!scanned_->empty()) query.after = metadata::ScanPoint{*scanned_};
      CO_TRY_LET(auto page, co_await link_.store.metadata().read(std::move(query)));
      scanned_ = page.truncated ? std::optional(page.rows.back().key) : std::nullopt;
      for (metadata::KeyedVersion& row : page.rows) {
        if (row.latest && !row.object.delete_marker && !is_left_out(row.key)) source_.push_back(std::move(row));
      }
    }
    co_return source_.empty() ? nullptr : &source_.front();
  }

  /// The next key that has a current version.
  Task<const importing::ListedKey*> peek_target() {
    for (;; target_.pop()) {
      CO_TRY_LET(const importing::ListedKey* const listed, co_await target_.peek());
      if (listed == nullptr) co_return listed;
      const bool is_current = !listed->versions.empty() && !listed->versions.front().delete_marker;
      if (is_current && listed->key > position_ && !listed->key.starts_with(kOwnPrefix)) co_return listed;
    }
  }

  /// False at the end.
  Task<bool> compare_next() {
    CO_TRY_LET(const metadata::KeyedVersion* source, co_await peek_source());
    CO_TRY_LET(const Row* row, co_await index_.peek());
    CO_TRY_LET(const importing::ListedKey* listed, co_await peek_target());
    const std::string* first = nullptr;
    const auto consider = [&first](const auto* each) {
      if (each != nullptr && (first == nullptr || each->key < *first)) first = &each->key;
    };
    consider(source);
    consider(row);
    consider(listed);
    if (first == nullptr) co_return false;
    position_ = *first;
    if (source != nullptr && source->key != position_) source = nullptr;
    if (row != nullptr && (row->key != position_ || row->state == Row::State::deleted)) row = nullptr;
    const auto* const current = listed != nullptr && listed->key == position_ ? &listed->versions.front() : nullptr;
    if (source != nullptr) {
      CO_TRY(co_await compare(source->object, row, current));
      source_.pop_front();
    } else if (row != nullptr || current != nullptr) {
      slice_.work.set(position_, {});
    }
    index_.seek(position_ + '\0');
    co_return true;
  }

  Task<> compare(const metadata::Object& version, const Row* row, const metadata::SourceVersion* current) {
    ++slice_.objects;
    const bool may_be_there = current != nullptr || target_key(position_) != position_;
    Wanted::Target target = may_be_there ? Wanted::Target::may_have_it : Wanted::Target::outdated;
    if (row == nullptr) unindexed_.push_back(position_);
    if (row != nullptr && row->state == Row::State::stored && describes(*row, version)) {
      if (current != nullptr && current->id == row->version_id && current->size_bytes == row->size_bytes)
        co_return Unit{};
      // The listing may have skipped the key.
      CO_TRY_LET(const auto found, co_await archive_.find(target_key(position_), std::string()));
      if (found && found->id == row->version_id && found->size_bytes == row->size_bytes) co_return Unit{};
      target = Wanted::Target::damaged;
    }
    slice_.work.set(position_, {version, target});
    co_return Unit{};
  }

  const push::Link& link_;
  Archive& archive_;
  IndexReader index_;
  VersionLister target_;
  std::deque<metadata::KeyedVersion> source_;
  std::optional<std::string> scanned_;  ///< The source's last key that was read. Unset at its end.
  std::string position_;                ///< The last key that was compared.
  std::vector<std::string> unindexed_;
  ComparedSlice slice_;
};

}  // namespace

Task<ComparedSlice> compare_slice(const push::Link& link, Archive& archive, const Root& root, std::string after) {
  Comparison comparison(link, archive, root, std::move(after));
  co_return co_await comparison.run();
}

}  // namespace firn::bucket_backup
