#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/metadata/client.h"
#include "route.h"

namespace firn::server {
namespace {

boost::json::object usage_json(const std::string& bucket, const metadata::BucketUsage& used) {
  return {{"bucket", bucket},
          {"objects", used.objects},
          {"bytes", used.bytes},
          {"uploads", used.uploads},
          {"noncurrent_versions", used.noncurrent_versions},
          {"noncurrent_bytes", used.noncurrent_bytes},
          {"delete_markers", used.delete_markers},
          {"tiered_versions", used.tiered_versions},
          {"tiered_bytes", used.tiered_bytes}};
}

}  // namespace

Task<boost::json::object> get_usage(const RouteRequest& request, metadata::Client& metadata) {
  constexpr std::size_t kPage = 1'000;
  const std::string bucket = request.http.parameter("bucket");
  boost::json::array rows;
  std::uint64_t objects = 0, bytes = 0;
  std::string after;
  bool more = true;
  while (more) {
    CO_TRY_LET(auto page, co_await metadata.list_buckets(after, bucket, kPage));
    more = page.size() == kPage;
    for (const auto& each : page) {
      after = each.name;
      if (!bucket.empty() && each.name != bucket) continue;
      CO_TRY_LET(const auto used, co_await metadata.usage(each.id));
      objects += used.objects;
      bytes += used.bytes;
      rows.push_back(usage_json(each.name, used));
    }
  }
  if (!bucket.empty() && rows.empty()) co_return Errc::no_such_bucket;
  co_return boost::json::object{{"buckets", std::move(rows)}, {"objects", objects}, {"bytes", bytes}};
}

}  // namespace firn::server
