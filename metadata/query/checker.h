#pragma once

#include <string>
#include <string_view>

#include "query/check.h"
#include "rows/seal.h"

namespace firn::metadata::query {

/// Shared by the parts of `check`: scans that count rows, and the list of problems.
class Checker {
 public:
  Checker(const Reader& state, CheckReport& report) : state_(state), report_(report) {}

 protected:
  void problem(std::string text) {
    constexpr std::size_t kProblemsShown = 100;  // Enough to see a pattern.
    ++report_.problem_count;
    if (report_.problems.size() < kProblemsShown) report_.problems.push_back(std::move(text));
  }
  void expect(bool holds, const char* what, std::string_view key) {
    if (!holds) problem(corrupt_row(Family::config, key, what).detail);
  }

  /// Calls `visit(key, value)` for each row whose key begins with `prefix`. An unreadable row is a problem, and the
  /// scan continues.
  template <class Visit>
  Result<> each(Family family, std::string_view prefix, Visit visit) {
    const auto cursor = state_.scan(family, prefix, end_of_prefix(prefix));
    for (; cursor->valid(); cursor->next()) {
      ++report_.rows;
      const Result<> read = visit(cursor->key(), cursor->value());
      if (!read) problem(read.error().detail);
    }
    return cursor->status();
  }

  Result<bool> has(Family family, const std::string& key) {
    std::string ignored;
    return state_.get(family, key, ignored);
  }

  const Reader& state_;
  CheckReport& report_;
};

/// Checks the rows of feature level 2: entries, receipts, the catalog and its pins.
Result<> check_scoped_rows(const Reader& state, CheckReport& report);

}  // namespace firn::metadata::query
