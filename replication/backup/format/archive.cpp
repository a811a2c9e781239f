#include "format/archive.h"

#include <fmt/format.h>

#include <boost/algorithm/string/replace.hpp>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/hash/checksum.h"

namespace firn::bucket_backup {
namespace {

/// Leaves room for an error's body.
constexpr std::uint64_t kResponseBytesMin = 64 << 10;
/// About 150 MiB.
constexpr std::size_t kKeyVersionsMax = 1'000'000;

}  // namespace

std::string target_key(const std::string& key) {
  const std::string path = '/' + key + '/';
  const auto has = [&path](const char* part) { return path.find(part) != std::string::npos; };
  if (!has("//") && !has("/./") && !has("/../")) return key;
  return fmt::format("{}escaped/{}_", kOwnPrefix, boost::algorithm::replace_all_copy(key, "/", "_/"));
}

outbound::Request Archive::sign(std::string method, std::string_view key, std::string version_id) const {
  outbound::S3Client::Fields query;
  if (!version_id.empty()) query.emplace_back("versionId", std::move(version_id));
  return s3_.sign(std::move(method), key, std::move(query), {});
}

Task<ObjectRef> Archive::write(std::string key, std::string bytes) {
  ObjectRef object{.key = std::move(key), .size_bytes = bytes.size(), .xxh3 = xxh3(as_bytes(bytes))};
  outbound::S3Client::Fields headers;
  headers.emplace_back("content-md5", to_base64(md5(as_bytes(bytes))));
  headers.emplace_back("x-amz-content-sha256", to_hex(sha256(as_bytes(bytes))));
  outbound::Request request = s3_.sign("PUT", object.key, {}, std::move(headers));
  request.body = std::move(bytes);
  CO_TRY_LET(const outbound::Response response, co_await s3_.http().send(request));
  if (response.status / 100 != 2) co_return s3_.rejection(response);
  written_bytes_ += object.size_bytes;
  object.version_id = response.header("x-amz-version-id");
  if (object.version_id.empty() || object.version_id == "null") co_return s3_.invalid_response("no version id");
  co_return object;
}

Task<std::string> Archive::read(std::string key, std::string version_id, std::uint64_t bytes_max) {
  outbound::Request request = sign("GET", key, std::move(version_id));
  request.response_bytes_max = std::max(bytes_max, kResponseBytesMin);
  CO_TRY_LET(outbound::Response response, co_await s3_.http().send(request));
  if (response.status == 200) co_return std::move(response.body);
  const Error failure = s3_.rejection(response);
  if (failure.code != Errc::no_such_key && failure.code != Errc::no_such_version) co_return failure;
  co_return client_error(kDamagedAtTarget, fmt::format("{} is missing at the target", key));
}

Task<std::string> Archive::read(ObjectRef object, std::uint64_t bytes_max) {
  CO_TRY_LET(std::string bytes, co_await read(object.key, object.version_id, bytes_max));
  if (bytes.size() == object.size_bytes && xxh3(as_bytes(bytes)) == object.xxh3) co_return bytes;
  co_return client_error(kDamagedAtTarget, fmt::format("{} has changed at the target", object.key));
}

Task<std::optional<metadata::SourceVersion>> Archive::find(std::string key, std::string version_id) {
  const outbound::Request request = sign("HEAD", key, std::move(version_id));
  CO_TRY_LET(const outbound::Response head, co_await s3_.http().send(request));
  if (head.status == 404) co_return std::optional<metadata::SourceVersion>();
  if (head.status != 200) co_return s3_.rejection(head);
  metadata::SourceVersion found{.id = std::string(head.header("x-amz-version-id")),
                                .etag = std::string(importing::unquoted(head.header("etag"))),
                                .size_bytes = parse_number(head.header("content-length")).value_or(0)};
  co_return std::optional(std::move(found));
}

Task<bool> Archive::is_current(std::string key, std::string version_id) {
  CO_TRY_LET(const auto current, co_await find(std::move(key), std::string()));
  co_return current && current->id == version_id;
}

Task<const importing::ListedKey*> VersionLister::peek() {
  // The last key may continue in the next page.
  while (keys_.size() < 2 && marker_) CO_TRY(co_await read_page());
  co_return keys_.empty() ? nullptr : &keys_.front();
}

Task<> VersionLister::read_page() {
  const outbound::S3Marker from = marker_.value_or(outbound::S3Marker());
  outbound::S3Client::Fields query{{"encoding-type", "url"}, {"versions", ""}};
  if (!prefix_.empty()) query.emplace_back("prefix", prefix_);
  if (!from.token.empty()) query.emplace_back("key-marker", from.token);
  if (!from.version_id.empty()) query.emplace_back("version-id-marker", from.version_id);
  const outbound::Request request = s3_.sign("GET", {}, std::move(query), {});
  CO_TRY_LET(const outbound::Response response, co_await s3_.http().send(request));
  if (response.status != 200) co_return s3_.rejection(response);
  std::optional<importing::Listing> page = importing::parse_listing(response.body);
  if (!page || !page->has_versions) co_return s3_.invalid_response("the response is not a listing of versions");
  if (page->next && page->next->token == from.token && page->next->version_id == from.version_id) {
    co_return s3_.invalid_response("the listing does not advance");
  }
  marker_ = std::move(page->next);
  const std::optional<std::size_t> open = keys_.empty() ? std::nullopt : std::optional(keys_.size() - 1);
  for (importing::ListedKey& listed : page->keys) {
    if (!open || keys_[*open].key != listed.key) {
      keys_.push_back(std::move(listed));
      continue;
    }
    auto& versions = keys_[*open].versions;
    if (versions.size() < kKeyVersionsMax)
      versions.insert(versions.end(), listed.versions.begin(), listed.versions.end());
  }
  co_return Unit{};
}

}  // namespace firn::bucket_backup
