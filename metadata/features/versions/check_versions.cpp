#include "versions/check_versions.h"

#include "query/checker.h"
#include "rows/record.h"
#include "versions/version_rows.h"

namespace firn::metadata {
namespace {

/// Each version names the pointer rows that must exist for it. Those are then counted, so none is left over.
class VersionCheck : query::Checker {
 public:
  using Checker::Checker;

  Result<> run() {
    TRY(each(kVersionRows.family, kVersionRows.prefix(),
             [this](std::string_view row, std::string_view value) { return check_version(row, value); }));
    TRY(expect_count(kNullVersionRows, null_versions_, "wrong count of pointers to null versions"));
    return expect_count(kLatestMarkerRows, latest_markers_, "wrong count of pointers to delete markers");
  }

 private:
  Result<> check_version(std::string_view row, std::string_view value) {
    const BucketId bucket = ScopedRows::scope_of(row);
    std::string key;
    std::uint64_t sequence = 0;
    if (!keys::parse_version(row, key, sequence)) return corrupt_row(kVersionRows.family, row, "key");
    TRY_LET(const Object version, decode_record(kVersionRows.family, row, value));
    expect(version.version.sequence == sequence, "version is stored under the wrong sequence", row);
    if (std::string prefix = keys::versions_prefix(bucket, key); prefix != key_prefix_) {
      key_prefix_ = std::move(prefix);
      TRY(check_first_of_key(bucket, key, version, row));
    } else {
      expect(!is_latest(version), "an older version is marked as the newest", row);
    }
    if (version.version.is_null()) {
      ++null_versions_;
      TRY_LET(const auto pointer, kNullVersionRows.get<std::uint64_t>(state_, bucket, key));
      expect(pointer == sequence && !current_is_null_, "second null version, or one without its pointer", row);
    }
    if (!is_latest(version)) return {};
    ++latest_markers_;
    TRY_LET(const auto pointer, find_latest_marker(state_, bucket, key));
    expect(pointer == version.version && pointer->sequence == sequence, "delete marker without its pointer", row);
    return {};
  }

  Result<> check_first_of_key(BucketId bucket, std::string_view key, const Object& first, std::string_view row) {
    TRY_LET(const std::optional<Object> current, load_current(state_, bucket, key));
    current_is_null_ = current && current->version.is_null();
    expect(current.has_value() != is_latest(first), "key has no newest version, or two", row);
    expect(!current || current->version.sequence > first.version.sequence, "current version is not the newest", row);
    TRY_LET(const Versioning versioning, load_versioning(state_, bucket));
    expect(versioning.state != Versioning::State::off, "versions in a bucket that was never versioned", row);
    return {};
  }

  Result<> expect_count(const ScopedRows& rows, std::uint64_t expected, const char* what) {
    std::uint64_t counted = 0;
    TRY(each(rows.family, rows.prefix(), [&](std::string_view, std::string_view) { return ++counted, Result<>(); }));
    expect(counted == expected, what, {});
    return {};
  }

  std::string key_prefix_;  ///< The prefix of the previous row's key.
  bool current_is_null_ = false;
  std::uint64_t null_versions_ = 0, latest_markers_ = 0;
};

}  // namespace

Result<> check_version_rows(const Reader& state, query::CheckReport& report) {
  return VersionCheck(state, report).run();
}

}  // namespace firn::metadata
