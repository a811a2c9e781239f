#include "space/usage_groups.h"

#include <algorithm>

#include "firn/admin/cluster_summary.h"
#include "firn/base/try.h"
#include "firn/objects/store.h"

namespace firn::server {

Task<std::vector<LabelledUsage>> read_labelled_usage(objects::Store& store, std::string bucket) {
  constexpr std::size_t kPage = 1'000;
  std::vector<LabelledUsage> rows;
  std::string after;
  for (bool more = true; more;) {
    CO_TRY_LET(const auto page, co_await store.metadata().list_buckets(after, bucket, kPage));
    more = page.size() == kPage;
    for (const metadata::Bucket& each : page) {
      after = each.name;
      if (!bucket.empty() && each.name != bucket) continue;
      const auto used = co_await store.metadata().usage(each.id);
      const auto labels = used ? co_await gateway::read_labels(store, each.id) : used.error();
      if (labels.code() == Errc::no_such_bucket) continue;  // Deleted since the listing.
      CO_TRY(labels);
      rows.push_back({each, *used, *labels});
    }
  }
  co_return rows;
}

std::map<std::string, StoredTotals> group_usage(const std::vector<LabelledUsage>& buckets, std::string_view tag) {
  std::map<std::string, StoredTotals> groups;
  for (const LabelledUsage& each : buckets) {
    const auto found = std::ranges::find(each.labels.tags, tag, &metadata::NameValues::value_type::first);
    const std::string value = found == each.labels.tags.end() ? "" : found->second;
    add_bucket(groups[tag.empty() ? each.labels.account : value], each.used);
  }
  return groups;
}

}  // namespace firn::server
