#include "firn/import/source.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "firn/base/buffer.h"
#include "firn/base/numbers.h"
#include "firn/gateway/documents.h"
#include "firn/metadata/dialect.h"

namespace firn::importing {
namespace {

using outbound::Download;
using outbound::Request;
using outbound::Response;

constexpr std::size_t kErrorBytesMax = 16 << 10;
constexpr std::size_t kBucketsMax = 100'000;
/// A section of a history ends when its key has filled the ends of so many pages.
constexpr std::size_t kSectionPages = 2;
/// Far more than a section had when it was first listed.
constexpr std::size_t kSectionVersionsMax = 50'000;

bool is_success(const Response& response) { return response.status / 100 == 2; }

Error changed() { return client_error(Errc::source_changed, "it changed at the source while it was copied"); }

/// After a 412, only the response's own ETag can show that the bytes are the listed ones.
bool has_other_etag(const Response& response, const SourceVersion& version, bool conditional) {
  const std::string_view etag = unquoted(response.header("etag"));
  return (!etag.empty() || !conditional) && !version.etag.empty() && etag != version.etag;
}

/// A read is repeated without its condition after a 412. MinIO rejects the ETag that it lists for an encrypted folder
/// marker, and SeaweedFS compares with the current version whatever version is asked for.
struct ReadMode {
  bool conditional = true;
  /// Google Cloud Storage decompresses gzip objects unless the request accepts gzip. Asking for it at once would let a
  /// proxy compress other objects.
  bool accepts_gzip = false;

  Source::Fields with_headers(Source::Fields headers, const SourceVersion& version) const {
    headers.emplace_back("x-amz-checksum-mode", "ENABLED");
    if (conditional && !version.etag.empty()) headers.emplace_back("if-match", '"' + version.etag + '"');
    return headers;
  }

  /// Not signed, because Google's front end changes it.
  Request with_encoding(Request request) const {
    if (accepts_gzip) request.headers.emplace_back("accept-encoding", "gzip");
    return request;
  }

  /// Returns whether the read is worth repeating in the changed mode.
  bool adapt_to(const Response& response, const SourceVersion& version, bool asks_for_part) {
    if (response.status == 412) return std::exchange(conditional, false);
    if (accepts_gzip || response.status != 200 || !response.header("content-encoding").empty()) return false;
    const auto bytes = parse_number(response.header("content-length"));
    accepts_gzip =
        response.header("x-goog-stored-content-encoding") == "gzip" || (!asks_for_part && bytes > version.size_bytes);
    return accepts_gzip;
  }
};

}  // namespace

Source::Source(Session& session, SourceBucket bucket)
    : session_(session), bucket_(std::move(bucket)), client_(session.connect(bucket_.name, bucket_.region)) {}

Request Source::sign(std::string method, const std::string& key, const SourceVersion& version, Fields query,
                     Fields headers) const {
  if (bucket_.lists_versions || !version.is_null()) query.emplace_back("versionId", version.id);
  return client_->sign(std::move(method), key, std::move(query), std::move(headers));
}

/// The client has removed the secret key from the message. A store may also repeat the access key.
Error Source::rejection(const Response& response) const {
  Error failure = client_->rejection(response);
  const std::string& key = session_.options.access_key;
  std::size_t at = session_.options.url.size();
  for (; !key.empty() && (at = failure.message.find(key, at)) != std::string::npos; at += key.size()) {
    failure.message.replace(at, key.size(), key.size(), '*');
  }
  return client_error(failure.code, failure.message);
}

Error Source::read_failure(const Response& response) const {
  Error failure = rejection(response);
  if (response.status == 412 || response.status == 405 || failure.code == Errc::no_such_key ||
      failure.code == Errc::no_such_version) {
    return changed();
  }
  if (response.status == 400 && failure.code == Errc::invalid_request) failure.code = Errc::unreadable_source;
  // S3, MinIO and Firn all use these words for a read without the customer's key.
  if (response.status == 400 && failure.message.find("form of Server Side Encryption") != std::string::npos) {
    failure.message = "it is encrypted with a customer-provided key (SSE-C), which the import does not have";
  }
  if (failure.code == Errc::invalid_object_state) failure.code = Errc::unreadable_source;
  return failure;
}

Task<Response> Source::read_error(Download& download) const {
  Buffer text(kErrorBytesMax);
  CO_TRY_LET(const std::size_t count, co_await download.read(text.span()));
  Response response = download.head();
  response.body = as_text(text.view().first(count));
  co_return response;
}

Task<std::vector<std::string>> Source::bucket_names() {
  std::vector<std::string> names;
  for (Fields query;;) {
    const Request request = client_->sign("GET", {}, query, {});
    CO_TRY_LET(const Response response, co_await client_->http().send(request));
    if (!is_success(response)) co_return rejection(response);
    const auto page = parse_bucket_list(response.body);
    if (!page)
      co_return invalid_response("the response is not a list of buckets; check that the URL is an S3 endpoint");
    names.insert(names.end(), page->names.begin(), page->names.end());
    if (page->next.empty() || page->names.empty()) co_return names;
    if (names.size() > kBucketsMax) co_return invalid_response("the store lists too many buckets");
    query = {{"continuation-token", page->next}};
  }
}

Task<bool> Source::responds() {
  const Request request = client_->sign("GET", {}, {}, {});
  const Result<Response> response = co_await client_->http().send(request);
  co_return response&& is_success(*response);
}

// A proxy may replace the Server header, but only MinIO rejects ".." in any parameter, with a code of its own.
Task<bool> Source::has_minio_dialect() {
  const Request request = client_->sign("GET", {}, {{"location", ""}, {"x-id", ".."}}, {});
  CO_TRY_LET(const Response response, co_await client_->http().send(request));
  is_minio_ = response.header("server").starts_with("MinIO") || response.body.find("<Code>XMinio") != std::string::npos;
  co_return is_minio_ || response.header(metadata::kDialectHeader) == "minio";
}

Task<> Source::fetch_document(std::string subresource) {
  const Request request = client_->sign("GET", {}, {{subresource, ""}}, {});
  CO_TRY_LET(Response response, co_await client_->http().send(request));
  documents_.insert_or_assign(std::move(subresource), std::move(response));
  co_return Unit{};
}

Task<> Source::prefetch(std::vector<std::string> subresources) {
  const std::function<Task<>(std::size_t)> fetch = [&](std::size_t i) { return fetch_document(subresources[i]); };
  co_return co_await run_in_window(session_.checks, subresources.size(), 1, fetch);
}

Task<std::optional<std::string>> Source::document(std::string subresource) {
  if (!documents_.contains(subresource)) CO_TRY(co_await fetch_document(subresource));
  Response response = std::move(documents_.extract(subresource).mapped());
  is_minio_ |= response.header("server").starts_with("MinIO");
  was_unserved_ = response.status == 400 && response.body.find("<Code>InvalidArgument<") != std::string::npos;
  std::optional<std::string> found;
  if (is_success(response)) {
    if (!response.body.empty() && !is_listing(response.body)) found = in_aws_form(std::move(response.body));
    co_return found;
  }
  Error failure = rejection(response);
  const bool absent = response.status == 404 || response.status == 405 || response.status == 501;
  if (absent && failure.code != Errc::no_such_bucket) co_return found;
  co_return failure;
}

Task<Listing> Source::list(const std::string& prefix, const outbound::S3Marker& marker, bool marker_is_key) {
  Fields query{{"encoding-type", "url"}};
  if (!prefix.empty()) query.emplace_back("prefix", prefix);
  if (bucket_.page_entries != 0) query.emplace_back("max-keys", std::to_string(bucket_.page_entries));
  if (bucket_.lists_versions) {
    query.emplace_back("versions", "");
    if (!marker.token.empty()) query.emplace_back("key-marker", marker.token);
    if (!marker.version_id.empty()) query.emplace_back("version-id-marker", marker.version_id);
  } else if (marker_is_key) {
    query.emplace_back("marker", marker.token);
  } else {
    query.emplace_back("list-type", "2");
    if (!marker.token.empty()) query.emplace_back("continuation-token", marker.token);
  }
  const Request request = client_->sign("GET", {}, std::move(query), {});
  CO_TRY_LET(const Response response, co_await client_->http().send(request));
  if (!is_success(response)) co_return rejection(response);
  std::optional<Listing> listing = parse_listing(response.body);
  if (!listing) co_return invalid_response("the response is not a valid listing; check that the URL is an S3 endpoint");
  if (listing->has_versions != bucket_.lists_versions) {
    co_return client_error(Errc::not_implemented, "the store does not list versions");
  }
  if (listing->next && listing->next->token == marker.token && listing->next->version_id == marker.version_id) {
    co_return invalid_response("the listing does not advance");
  }
  co_return *std::move(listing);
}

Task<std::vector<SourceVersion>> Source::section(const History& history, std::size_t index) {
  std::vector<SourceVersion> versions;
  outbound::S3Marker marker;
  if (index > 0) marker = {history.key, history.section_ends[index - 1]};
  while (versions.size() < kSectionVersionsMax) {
    CO_TRY_LET(Listing listing, co_await list(history.key, marker, false));
    const auto found = std::ranges::find(listing.keys, history.key, &ListedKey::key);
    if (found != listing.keys.end()) {
      for (SourceVersion& version : found->versions) {
        if (versions.emplace_back(std::move(version)).id == history.section_ends[index]) co_return versions;
      }
    }
    if (!listing.next) break;
    marker = *std::move(listing.next);
  }
  co_return changed();
}

Task<> Source::ping() {
  const Request request = client_->sign("GET", {}, {{"list-type", "2"}, {"max-keys", "1"}}, {});
  CO_TRY_LET(const Response response, co_await client_->http().send(request));
  if (!is_success(response)) co_return rejection(response);
  if (parse_listing(response.body)) co_return Unit{};
  co_return invalid_response("the response is not a valid listing; check that the URL is an S3 endpoint");
}

// A GET, because the 404 of a HEAD may as well mean a missing bucket or a proxy without a route.
Task<bool> Source::has(const std::string& key, const SourceVersion& version) {
  Request request = sign("GET", key, version, {}, {{"range", "bytes=0-0"}});
  CO_TRY_LET(const auto download, co_await client_->http().download(std::move(request)));
  CO_TRY_LET(const Response response, co_await read_error(*download));
  if (is_success(response) || response.status == 405 || response.status == 416) co_return true;
  if (version.delete_marker && response.header("x-amz-delete-marker") == "true") co_return true;
  Error failure = read_failure(response);
  if (failure.code == Errc::source_changed) co_return false;
  co_return failure;
}

Task<std::unique_ptr<Download>> Source::get(const std::string& key, const SourceVersion& version, Fields query,
                                            Fields headers) {
  for (ReadMode mode;;) {
    Request request = mode.with_encoding(sign("GET", key, version, query, mode.with_headers(headers, version)));
    CO_TRY_LET(auto download, co_await client_->http().download(std::move(request)));
    if (mode.adapt_to(download->head(), version, !query.empty())) continue;
    if (!is_success(download->head())) {
      CO_TRY_LET(const Response response, co_await read_error(*download));
      co_return read_failure(response);
    }
    if (has_other_etag(download->head(), version, mode.conditional)) co_return changed();
    co_return std::move(download);
  }
}

Task<Response> Source::head(const std::string& key, const SourceVersion& version, Fields query) {
  for (ReadMode mode;;) {
    const Request request = mode.with_encoding(sign("HEAD", key, version, query, mode.with_headers({}, version)));
    CO_TRY_LET(Response response, co_await client_->http().send(request));
    if (mode.adapt_to(response, version, !query.empty())) continue;
    if (is_success(response) && has_other_etag(response, version, mode.conditional)) co_return changed();
    if (is_success(response)) co_return response;
    // The response has no body that would give the reason.
    CO_TRY_LET(const bool exists, co_await has(key, version));
    co_return exists ? read_failure(response) : changed();
  }
}

Task<metadata::NameValues> Source::tags(const std::string& key, const SourceVersion& version) {
  const Request request = sign("GET", key, version, {{"tagging", ""}}, {});
  CO_TRY_LET(const Response response, co_await client_->http().send(request));
  if (response.status == 501) co_return metadata::NameValues();
  if (!is_success(response)) co_return read_failure(response);
  auto tags = gateway::documents::object_tags(response.body);
  if (tags) co_return tags;
  co_return client_error(Errc::invalid_request,
                         "Firn rejects its tags: " + gateway::documents::message_of(tags.error()));
}

Task<std::optional<History>> Histories::next() {
  while (ready_.empty() && marker_) {
    CO_TRY_LET(Listing listing, co_await source_.list(prefix_, *marker_, marker_is_key_));
    add(std::move(listing));
  }
  std::optional<History> history;
  if (ready_.empty()) co_return history;
  history = std::move(ready_.front());
  ready_.pop_front();
  co_return history;
}

void Histories::add(Listing listing) {
  marker_ = std::move(listing.next);
  marker_is_key_ = listing.next_is_key;
  const bool continues = marker_ && listing.has_versions;
  if (listing.keys.empty() && continues) return;
  const bool same_key = open_ && !listing.keys.empty() && listing.keys.back().key == open_->key;
  open_pages_ = same_key ? open_pages_ + 1 : 1;
  if (open_ && std::ranges::count(listing.keys, open_->key, &ListedKey::key) == 0) {
    ready_.push_back(*std::exchange(open_, std::nullopt));
  }
  for (ListedKey& listed : listing.keys) {
    const bool is_open = open_ && open_->key == listed.key;
    ready_.push_back(is_open ? *std::exchange(open_, std::nullopt) : History{.key = std::move(listed.key)});
    std::ranges::move(listed.versions, std::back_inserter(ready_.back().oldest));
  }
  if (!continues) return;
  open_ = std::move(ready_.back());
  ready_.pop_back();
  if (open_pages_ < kSectionPages) return;
  open_->section_ends.push_back(open_->oldest.back().id);
  open_->oldest.clear();
  open_pages_ = 0;
}

}  // namespace firn::importing
