#include <fmt/format.h>

#include <algorithm>
#include <pugixml.hpp>
#include <sstream>
#include <utility>

#include "firn/base/digest.h"
#include "firn/base/try.h"
#include "firn/outbound/s3_client.h"
#include "store/stores.h"

namespace firn::backup {
namespace {

using outbound::Response;
using Fields = outbound::S3Client::Fields;

constexpr std::uint64_t kPartsMax = 10'000;
constexpr int kReadAttemptsMax = 3;
constexpr std::size_t kListPagesMax = 1000;
/// A store may be silent for long while it joins the parts of a large upload.
constexpr std::chrono::minutes kStoreStallMax{2};

/// The text of a child of the response's root. Empty if there is none.
std::string xml_field(const Response& response, const char* root, const char* name) {
  pugi::xml_document document;
  document.load_buffer(response.body.data(), response.body.size());
  return document.child(root).child_value(name);
}

std::string completion_xml(const std::vector<std::string>& etags) {
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("CompleteMultipartUpload");
  for (std::size_t i = 0; i < etags.size(); ++i) {
    pugi::xml_node part = root.append_child("Part");
    part.append_child("PartNumber").text().set(std::to_string(i + 1).c_str());
    part.append_child("ETag").text().set(etags[i].c_str());
  }
  std::ostringstream text;
  document.save(text, "", pugi::format_raw | pugi::format_no_declaration);
  return text.str();
}

Fields one_field(std::string name, std::string value) { return {{std::move(name), std::move(value)}}; }

outbound::Target target_of(const S3Access& access) {
  return {.origin = outbound::parse_url(access.url).value().origin,
          .ca_pem = access.ca_pem,
          .connections_max = 1,
          .stall_timeout = kStoreStallMax};
}

class BucketStore final : public Store {
 public:
  BucketStore(Runtime& runtime, const Location& location, std::function<bool()> stopping)
      : runtime_(runtime),
        prefix_(location.prefix),
        stopping_(std::move(stopping)),
        s3_(runtime.io(0).get_executor(), target_of(location.access),
            {location.bucket, location.access.region, location.access.access_key, location.access.secret_key,
             location.access.options}) {}

  Task<std::vector<StoredFile>> list() override {
    const std::string prefix = prefix_ + std::string(kNamePrefix);
    std::vector<StoredFile> files;
    outbound::S3Marker marker;
    for (std::size_t pages = 0; pages < kListPagesMax; ++pages) {
      CO_TRY_LET(const outbound::S3Page page, co_await s3_.list_objects(prefix, marker));
      for (const outbound::S3Entry& entry : page.entries) {
        const bool is_here = entry.key.starts_with(prefix) && entry.key.find('/', prefix.size()) == std::string::npos;
        if (is_here) files.push_back({entry.key.substr(prefix_.size()), entry.size_bytes});
      }
      if (!page.next) co_return files;
      marker = *page.next;
    }
    co_return s3_.invalid_response("the listing has too many pages");
  }

  Task<> upload(std::string name, File from) override {
    CO_TRY_LET(const std::uint64_t bytes, co_await from.size());
    if (bytes <= kPieceBytes) {
      CO_TRY_LET(std::string body, co_await from.read(0, bytes));
      CO_TRY(co_await send("PUT", prefix_ + name, Fields(), std::move(body)));
      co_return Unit{};
    }
    Result<> done = co_await upload_parts(prefix_ + name, from, bytes);
    if (!done) co_await discard_upload(name);
    co_return done;
  }

  Task<> download(std::string name, File into) override {
    const std::string key = prefix_ + name;
    CO_TRY_LET(const std::uint64_t bytes, co_await s3_.head(key));
    int failures = 0;
    for (std::uint64_t offset = 0; offset < bytes;) {
      if (stopping_()) co_return Errc::cancelled;
      const std::size_t length = std::min<std::uint64_t>(kPieceBytes, bytes - offset);
      Result<std::string> piece = co_await read_range(key, offset, length);
      const bool is_transient = piece.code() == Errc::io_error || piece.code() == Errc::request_timeout;
      if (is_transient && ++failures < kReadAttemptsMax) continue;
      if (!piece) co_return std::move(piece).error();
      CO_TRY(co_await into.write(offset, *std::move(piece)));
      offset += length;
      failures = 0;
    }
    co_return Unit{};
  }

  Task<> touch(std::string name) override {
    CO_TRY(co_await send("PUT", prefix_ + name, Fields(), std::string()));
    co_return Unit{};
  }

  Task<> remove(std::string name) override {
    const std::string key = prefix_ + name, no_version;
    co_return co_await s3_.remove(key, no_version);
  }

  boost::asio::awaitable<void> discard_upload(std::string name) override {
    const std::string key = prefix_ + name;
    Fields query{{"uploads", ""}, {"prefix", key}};
    const Result<Response> listed = co_await send("GET", std::string(), std::move(query), std::string());
    if (!listed) co_return;
    pugi::xml_document document;
    document.load_buffer(listed->body.data(), listed->body.size());
    std::vector<std::string> ids;
    for (const pugi::xml_node upload : document.child("ListMultipartUploadsResult").children("Upload")) {
      if (upload.child_value("Key") == key) ids.emplace_back(upload.child_value("UploadId"));
    }
    for (const std::string& id : ids) {
      if (id.empty()) continue;  // That request would delete the object.
      [[maybe_unused]] const auto aborted = co_await send("DELETE", key, one_field("uploadId", id), std::string());
    }
  }

  void close() override { s3_.close(); }

 private:
  /// Content-MD5 is required by buckets with Object Lock.
  Task<Response> send(std::string method, std::string key, Fields query, std::string body) {
    std::function<Result<Fields>()> hash = [&body] {
      return Fields{{"content-md5", to_base64(md5(as_bytes(body)))},
                    {"content-type", "application/octet-stream"},
                    {"x-amz-content-sha256", to_hex(sha256(as_bytes(body)))}};
    };
    CO_TRY_LET(Fields headers, co_await run_blocking<Fields>(runtime_, std::move(hash)));
    outbound::Request request = s3_.sign(std::move(method), key, std::move(query), std::move(headers));
    request.body = std::move(body);
    CO_TRY_LET(Response response, co_await s3_.http().send(request));
    if (response.status / 100 != 2) co_return s3_.rejection(response);
    co_return response;
  }

  Task<> upload_parts(std::string key, const File& from, std::uint64_t bytes) {
    CO_TRY_LET(const Response created, co_await send("POST", key, one_field("uploads", ""), std::string()));
    const std::string id = xml_field(created, "InitiateMultipartUploadResult", "UploadId");
    if (id.empty()) co_return s3_.invalid_response("the response has no upload id");
    const std::uint64_t part_bytes = std::max<std::uint64_t>(kPieceBytes, (bytes + kPartsMax - 1) / kPartsMax);
    std::vector<std::string> etags;
    for (std::uint64_t offset = 0; offset < bytes; offset += part_bytes) {
      CO_TRY_LET(std::string part, co_await from.read(offset, part_bytes));
      Fields query{{"uploadId", id}, {"partNumber", std::to_string(etags.size() + 1)}};
      CO_TRY_LET(const Response sent, co_await send("PUT", key, std::move(query), std::move(part)));
      etags.emplace_back(sent.header("etag"));
      if (stopping_()) co_return Errc::cancelled;
    }
    CO_TRY_LET(const Response joined, co_await send("POST", key, one_field("uploadId", id), completion_xml(etags)));
    // S3 can report a failure after the status 200.
    if (xml_field(joined, "CompleteMultipartUploadResult", "ETag").empty()) co_return s3_.rejection(joined);
    co_return Unit{};
  }

  Task<std::string> read_range(const std::string& key, std::uint64_t offset, std::size_t length) {
    const outbound::S3Range range{offset, length};
    CO_TRY_LET(const outbound::S3Download download, co_await s3_.get(key, range));
    std::string piece(length, '\0');
    for (MutableBytes rest = std::as_writable_bytes(std::span(piece)); !rest.empty();) {
      CO_TRY_LET(const std::size_t count, co_await download.body->read(rest));
      if (count == 0) co_return s3_.invalid_response("the response is too short");
      rest = rest.subspan(count);
    }
    co_return piece;
  }

  Runtime& runtime_;
  const std::string prefix_;
  const std::function<bool()> stopping_;
  outbound::S3Client s3_;
};

}  // namespace

std::unique_ptr<Store> open_bucket(Runtime& runtime, const Location& location, std::function<bool()> stopping) {
  return std::make_unique<BucketStore>(runtime, location, std::move(stopping));
}

}  // namespace firn::backup
