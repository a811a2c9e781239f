#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "firn/admin/status_metrics.h"
#include "firn/gateway/bucket_access.h"

// Sums the usage of buckets by account or by tag, so that costs can be attributed.
namespace firn::server {

struct LabelledUsage {
  metadata::Bucket bucket;
  metadata::BucketUsage used;
  gateway::BucketLabels labels;
};
/// Sorted by name. Covers all buckets if `bucket` is empty.
Task<std::vector<LabelledUsage>> read_labelled_usage(objects::Store& store, std::string bucket);

/// By the value of the tag, or by account if `tag` is empty. Buckets without the tag have the empty value.
std::map<std::string, StoredTotals> group_usage(const std::vector<LabelledUsage>& buckets, std::string_view tag);

}  // namespace firn::server
