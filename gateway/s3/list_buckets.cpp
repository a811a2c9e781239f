#include "firn/base/time_formats.h"
#include "firn/identity/decision.h"
#include "firn/objects/store.h"
#include "s3/access/access_settings.h"
#include "s3/authorization.h"
#include "s3/bucket_region.h"
#include "s3/error_elements.h"
#include "s3/handlers.h"
#include "s3/list_token.h"
#include "s3/owner.h"
#include "s3/ranges.h"
#include "s3/request_reads.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

/// S3's largest page, and what it returns when the client names no page size.
constexpr std::size_t kBucketsPageMax = 10'000;

struct BucketQuery {
  std::string start_after, prefix, region;
  std::size_t page = kBucketsPageMax;
  bool only_usable = false;
};

Result<BucketQuery> parse_bucket_query(const Request& request) {
  BucketQuery query;
  if (const auto* prefix = request.query.find("prefix")) query.prefix = *prefix;
  if (const auto* region = request.query.find("bucket-region")) query.region = *region;
  if (const auto* text = request.query.find("max-buckets"); text && !text->empty()) {
    const auto count = parse_decimal(*text);
    if (!count || *count == 0 || *count > kBucketsPageMax) {
      return invalid_argument("Argument max-buckets must be an integer between 1 and 10000", "max-buckets", *text);
    }
    query.page = static_cast<std::size_t>(*count);
  }
  if (const auto* token = request.query.find("continuation-token"); token && !token->empty()) {
    auto last = decode_list_token(*token);
    if (!last) return std::move(last).error();
    query.start_after = *std::move(last);
  }
  return query;
}

/// MinIO shows a caller without s3:ListAllMyBuckets the buckets that its own policies let it list or locate. A team's
/// administrator also sees its warehouses.
Task<bool> may_use(const Request& request, std::string_view bucket) {
  static const TextPairs kTopLevel{{"s3:prefix", ""}, {"s3:delimiter", "/"}};
  const std::string arn = bucket_arn(bucket);
  for (const std::string_view action : {"s3:ListBucket", "s3:GetBucketLocation"}) {
    // Named by its ARN alone, the bucket takes no part in the decision with its policy and its ACL.
    if (!authorize(request, action, {.arn = arn, .context = &kTopLevel})) continue;
    const Resource resource{.bucket = bucket, .context = &kTopLevel};
    const Result<> allowed = co_await check_access(request, action, resource);
    if (allowed) co_return true;
    if (allowed.code() != Errc::access_denied) co_return allowed.error();
  }
  if (!identity::has_resource_mark(request.identity.principal.get())) co_return false;
  const Resource warehouse{.bucket = bucket};
  const Result<> allowed = co_await check_access(request, "s3tables:GetTableBucket", warehouse);
  if (!allowed && allowed.code() != Errc::access_denied) co_return allowed.error();
  co_return allowed.has_value();
}

/// The server's root sees all buckets, and other callers those of their account.
Task<bool> is_listed(const Request& request, const metadata::Bucket& bucket) {
  const identity::Principal* principal = request.identity.principal.get();
  if (principal == nullptr) co_return false;
  if (principal->subject == identity::Subject::server_root) co_return true;
  // The owner of a replica is not known before its first sync.
  if (bucket.access == metadata::BucketAccess::unavailable) co_return false;
  CO_TRY_LET(const metadata::ReadToken token, co_await metadata_of(request).token_for(bucket.id));
  const auto owner = co_await read_owner(*request.store, bucket.id, token);
  if (owner.code() == Errc::no_such_bucket) co_return false;
  if (!owner) co_return owner.error();
  co_return *owner == principal->account;
}

/// Fetches one bucket more than the page holds, to detect truncation.
Task<std::vector<metadata::Bucket>> find_buckets(Request& request, const BucketQuery& query) {
  std::vector<metadata::Bucket> wanted;
  std::string after = query.start_after;
  const std::size_t count = query.page + 1;
  while (wanted.size() < count) {
    CO_TRY_LET(auto buckets, co_await request.store->list_buckets(after, query.prefix, count));
    metadata::ReadToken first_group;  // The listing has passed its barrier.
    first_group.add({});
    metadata_of(request).add(first_group);
    const bool last_page = buckets.size() < count;
    if (!buckets.empty()) after = buckets.back().name;
    for (auto& bucket : buckets) {
      const bool in_region = query.region.empty() || query.region == bucket_region(bucket, request.region);
      if (!in_region || wanted.size() == count) continue;
      CO_TRY_LET(bool listed, co_await is_listed(request, bucket));
      if (listed && query.only_usable) {
        // Saves a lookup of the bucket, with its barrier. That of a replica also checks that it is complete.
        RequestBuckets& known = request.access->buckets();
        if (bucket.access == metadata::BucketAccess::writable && known.loaded(bucket.name) == nullptr) {
          known.note(bucket.name, bucket, {});
        }
        CO_TRY_LET(listed, co_await may_use(request, bucket.name));
      }
      if (listed) wanted.push_back(std::move(bucket));
    }
    if (last_page) break;
  }
  co_return wanted;
}

}  // namespace

// ListBuckets.
Task<Reply> list_buckets(Request& request) {
  CO_TRY_LET(auto query, parse_bucket_query(request));
  const Result<> sees_all = authorize(request, "s3:ListAllMyBuckets", {});
  query.only_usable = !sees_all;
  CO_TRY_LET(auto buckets, co_await find_buckets(request, query));
  if (buckets.empty()) CO_TRY(sees_all);
  const bool truncated = buckets.size() > query.page;
  if (truncated) buckets.pop_back();

  XmlWriter xml("ListAllMyBucketsResult");
  xml.open("Owner");
  xml.element("ID", request.identity.canonical_id);
  xml.element("DisplayName", request.identity.display_name);
  xml.close("Owner");
  xml.open("Buckets");
  for (const auto& bucket : buckets) {
    xml.open("Bucket");
    xml.element("Name", bucket.name);
    xml.plain("CreationDate", iso8601(bucket.created_ms));
    xml.element("BucketRegion", bucket_region(bucket, request.region));
    xml.element("BucketArn", bucket_arn(bucket.name));
    xml.close("Bucket");
  }
  xml.close("Buckets");
  xml.optional("Prefix", query.prefix);
  if (truncated) xml.plain("ContinuationToken", encode_list_token(buckets.back().name));
  co_return xml_reply(std::move(xml));
}

}  // namespace firn::gateway
