#include "table_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/try.h"
#include "firn/lifecycle/table_advisor.h"
#include "firn/metadata/delta_protection.h"

namespace firn::lifecycle {

Task<TableWatch::Search> TableWatch::refresh(const metadata::Bucket& bucket, TimePoint::duration& budget) {
  constexpr int kRestFactor = 1000;  // A search is repeated after this multiple of its duration.
  CO_TRY_LET(const auto stored, co_await read_rules(services_.metadata, bucket.id));
  if (!stored) co_return Search();
  const metadata::FindSparedFolders query{.bucket = bucket.id};
  CO_TRY_LET(const auto delta, co_await metadata::find_spared_folders(services_.metadata, query));
  const TimePoint start = std::chrono::steady_clock::now();
  const Search last = searches_[bucket.id];
  const bool is_unchanged = last.rules == stored->fence.revision && last.is_protected == delta.is_protected;
  if (budget.count() < 0 || (is_unchanged && start < last.due)) co_return last;
  CO_TRY_LET(const TableFindings findings, co_await services_.tables.examine(bucket, stored->rules));
  const auto spent = std::chrono::steady_clock::now() - start, rest = kRestFactor * spent;
  budget -= spent;
  Search search{stored->fence.revision,
                start + std::min<TimePoint::duration>(rest, std::chrono::hours(1)),
                {},
                delta.is_protected};
  if (findings.endangered > 0) search.warning = findings.warnings.front();
  if (findings.endangered > 1) search.warning += fmt::format(" The bucket has {} such tables.", findings.endangered);
  co_return search;
}

Task<std::map<std::string, std::string>> TableWatch::warnings() {
  TimePoint::duration budget = std::chrono::seconds(1);
  std::map<BucketId, Search> searches;
  std::map<std::string, std::string> found;
  for (std::string after;;) {
    CO_TRY_LET(const auto buckets, co_await services_.metadata.list_buckets(after, {}, metadata::kPageRowsMax));
    if (buckets.empty()) break;
    after = buckets.back().name;
    for (const metadata::Bucket& bucket : buckets) {
      const auto search = co_await refresh(bucket, budget);
      if (!search && search.code() != Errc::no_such_bucket) co_return search.error();
      if (!search || search->rules == metadata::kAbsent) continue;
      searches[bucket.id] = *search;
      if (!search->warning.empty()) found[bucket.name] = search->warning;
    }
  }
  searches_ = std::move(searches);
  co_return found;
}

}  // namespace firn::lifecycle
