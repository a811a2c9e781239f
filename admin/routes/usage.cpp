#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "firn/iceberg/table_commands.h"
#include "firn/metadata/client.h"
#include "route.h"
#include "space/bucket_space.h"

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

Task<boost::json::object> get_usage(const RouteRequest& request, metadata::Client& metadata,
                                    iceberg::TableCommands& tables) {
  constexpr std::size_t kPage = 1'000;
  const std::string bucket = request.http.parameter("bucket");
  // The split reads the rows of all tables and incomplete uploads.
  const bool splits = request.http.parameter("space") == "true";
  std::map<std::string, iceberg::TableSpace> sums;
  if (splits) {
    CO_TRY_LET(sums, co_await tables.sum_spaces());
  }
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
      if (!splits) continue;
      CO_TRY_LET(const BucketSpace space, co_await split_bucket(metadata, each, used, sums));
      boost::json::object& parts = rows.back().as_object()["space"].emplace_object();
      for (std::size_t i = 0; i < space.size(); ++i) parts[kSpaceParts[i].field] = space[i];
    }
  }
  if (!bucket.empty() && rows.empty()) co_return Errc::no_such_bucket;
  co_return boost::json::object{{"buckets", std::move(rows)}, {"objects", objects}, {"bytes", bytes}};
}

}  // namespace firn::server
