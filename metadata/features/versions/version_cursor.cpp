#include "versions/version_cursor.h"

#include <algorithm>

#include "rows/keys.h"
#include "rows/record.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

std::string_view object_key(std::string_view current_row) { return current_row.substr(sizeof(BucketId)); }

/// A start behind the end gives an empty scan.
std::unique_ptr<Cursor> scan_between(const Reader& state, Family family, const std::string& from,
                                     const std::string& to) {
  return state.scan(family, std::min(from, to), to);
}

}  // namespace

VersionCursor::VersionCursor(const Reader& state, const Range& range) : bucket_(range.bucket) {
  const std::string current_prefix = keys::object(bucket_, range.prefix);
  current_ = scan_between(state, Family::current, std::max(current_prefix, keys::object(bucket_, range.from)),
                          range.exact ? current_prefix + '\0' : end_of_prefix(current_prefix));
  if (range.below_sequence && current_->valid() && object_key(current_->key()) == range.from) {
    // A damaged record is not skipped, so that its reader reports it.
    const std::string_view record = current_->value();
    if (read_record_header(record) && record_extension(record).sequence >= *range.below_sequence) current_->next();
  }

  const std::string older_prefix = range.exact ? keys::versions_prefix(bucket_, range.prefix)
                                               : keys::versions_with_key_prefix(bucket_, range.prefix);
  const std::string older_from = range.below_sequence ? keys::versions_below(bucket_, range.from, *range.below_sequence)
                                                      : keys::versions_with_key_prefix(bucket_, range.from);
  older_ = scan_between(state, kVersionRows.family, std::max(older_prefix, older_from), end_of_prefix(older_prefix));
  choose();
}

void VersionCursor::choose() {
  at_ = nullptr;
  const bool has_current = current_->valid(), has_older = older_->valid();
  // The rows of one cursor alone would look like a complete result.
  if ((!has_current && !current_->status()) || (!has_older && !older_->status())) return;
  if (std::uint64_t sequence = 0; has_older && !keys::parse_version(older_->key(), older_key_, sequence)) {
    parsed_ = corrupt_row(kVersionRows.family, older_->key(), "key");
  } else if (has_current && (!has_older || object_key(current_->key()) <= older_key_)) {
    at_ = current_.get();
  } else if (has_older) {
    at_ = older_.get();
  }
}

Result<> VersionCursor::status() const {
  TRY(current_->status());
  TRY(older_->status());
  return parsed_;
}

std::string_view VersionCursor::key() const { return at_ == current_.get() ? object_key(at_->key()) : older_key_; }

Result<Object> VersionCursor::record() const {
  return decode_record(at_ == current_.get() ? Family::current : kVersionRows.family, at_->key(), at_->value());
}

void VersionCursor::next() {
  at_->next();
  choose();
}

void VersionCursor::skip(std::string_view key_prefix) {
  if (current_->valid() && object_key(current_->key()).starts_with(key_prefix)) {
    current_skipper_.skip(*current_, keys::object(bucket_, key_prefix));
  }
  if (older_->valid() && older_key_.starts_with(key_prefix)) {
    older_skipper_.skip(*older_, keys::versions_with_key_prefix(bucket_, key_prefix));
  }
  choose();
}

}  // namespace firn::metadata
