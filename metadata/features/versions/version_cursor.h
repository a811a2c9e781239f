#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "firn/metadata/versions.h"
#include "query/page.h"
#include "rows/key_values.h"

namespace firn::metadata {

/// Walks all versions of a bucket's keys in key order, newest first within a key. It merges the current versions with
/// the noncurrent ones and the delete markers, so `state` must be a snapshot or the state of apply.
class VersionCursor {
 public:
  /// Starts at the keys with `prefix` (or only that key, if `exact`) that are at or after `from`.
  struct Range {
    BucketId bucket;
    std::string_view prefix;
    bool exact = false;
    std::string from;
    /// If set, the versions of the key `from` begin below this sequence.
    std::optional<std::uint64_t> below_sequence;
  };
  VersionCursor(const Reader& state, const Range& range);

  /// False at the end, and after a failure that `status` returns.
  bool valid() const { return at_ != nullptr; }
  Result<> status() const;

  std::string_view key() const;
  /// The encoded record.
  std::string_view value() const { return at_->value(); }
  Result<Object> record() const;

  void next();
  /// Moves behind all keys with this prefix. The cursor must be at such a key.
  void skip(std::string_view key_prefix);

 private:
  /// Selects the cursor whose row comes first.
  void choose();

  BucketId bucket_;
  std::unique_ptr<Cursor> current_, older_;
  Cursor* at_ = nullptr;
  std::string older_key_;
  Result<> parsed_;
  query::PrefixSkipper current_skipper_, older_skipper_;
};

}  // namespace firn::metadata
