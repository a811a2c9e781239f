#include <zlib.h>

#include <algorithm>
#include <array>
#include <boost/asio/this_coro.hpp>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/gather.h"
#include "firn/base/try.h"
#include "firn/objects/names.h"
#include "firn/objects/text_body.h"
#include "s3/access/new_object.h"
#include "s3/authorization.h"
#include "s3/conditions.h"
#include "s3/error_elements.h"
#include "s3/minio/extensions.h"
#include "s3/minio/tar_reader.h"
#include "s3/object_headers.h"
#include "s3/put_object.h"
#include "s3/request_access.h"
#include "s3/request_body.h"
#include "s3/s3_errors.h"
#include "s3/yielding.h"

namespace firn::gateway {
namespace {

/// The archive is held in memory, so that its signature and its checksums are verified before any object is stored.
/// For a compressed one, this limits both forms together.
constexpr std::size_t kArchiveBytesMax = 32 << 20;
constexpr std::size_t kInflateStepBytes = 256 << 10;
/// A block costs time even if it is empty. gzip makes about 1,000 for the largest archive, and a flush adds two.
constexpr std::size_t kDeflateBlocksMax = 100'000;
/// Writes that are under way at once share the log's syncs.
constexpr std::size_t kConcurrentPuts = 16;
constexpr std::size_t kRecordBytesMax = 8 << 10;

constexpr std::string_view kIgnoreErrorsHeader = "x-amz-meta-minio-snowball-ignore-errors";
constexpr std::string_view kGzipMagic = "\x1f\x8b";
/// zstd, LZ4, S2 or Snappy, and bzip2.
constexpr auto kOtherMagics =
    std::to_array<std::string_view>({"\x28\xb5\x2f\xfd", "\x04\x22\x4d\x18", "\xff\x06", "BZh91AY"});

Error archive_too_large() {
  return client_error(Errc::entity_too_large, "A batch upload has at most 32 MiB. Send several smaller ones.");
}

Task<> gunzip(Document& archive) {
  z_stream stream{};
  if (inflateInit2(&stream, MAX_WBITS + 16) != Z_OK) co_return Errc::slow_down;
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> owned(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(archive.text.data());
  const Bytef* const end = stream.next_in + archive.text.size();
  std::size_t blocks = 0;
  std::string plain;
  for (int status = Z_OK; status != Z_STREAM_END || stream.next_in != end;) {
    if (status == Z_STREAM_END) inflateReset(&stream);  // A gzip file may have several members.
    if (stream.avail_out == 0) {
      if (archive.text.size() + plain.size() >= kArchiveBytesMax) co_return archive_too_large();
      if (!archive.memory.grow(kInflateStepBytes)) co_return Errc::slow_down;
      plain.resize(plain.size() + kInflateStepBytes);
      stream.next_out = reinterpret_cast<Bytef*>(plain.data() + plain.size() - kInflateStepBytes);
      stream.avail_out = kInflateStepBytes;
    }
    co_await yield_thread();
    stream.avail_in = static_cast<uInt>(std::min(static_cast<std::size_t>(end - stream.next_in), kInflateStepBytes));
    status = inflate(&stream, Z_BLOCK);
    // zlib reports no progress if a block ends in bits that it had already read.
    if (status == Z_BUF_ERROR && stream.avail_in > 0) status = Z_OK;
    if (status != Z_OK && status != Z_STREAM_END)
      co_return client_error(Errc::invalid_request, "The gzip data is damaged.");
    if (++blocks > kDeflateBlocksMax)
      co_return client_error(Errc::invalid_request, "The gzip data has too many blocks.");
  }
  plain.resize(plain.size() - stream.avail_out);
  archive.text = std::move(plain);
  co_return Unit{};
}

Task<std::vector<TarMember>> read_tar(std::string_view archive) {
  for (TarReader reader(archive);;) {
    CO_TRY_LET(const bool more, reader.advance(kYieldAfterBytes));
    if (!more) co_return reader.take_members();
    co_await yield_thread();
  }
}

/// Without ".", ".." and empty segments. std::filesystem would allocate for each segment.
std::string normal_path(std::string_view path) {
  std::string normal;
  while (!path.empty()) {
    const std::string_view segment = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(path.size(), segment.size() + 1));
    if (segment == "..") {
      if (!normal.empty()) normal.erase(normal.rfind('/'));
    } else if (!segment.empty() && segment != ".") {
      (normal += '/') += segment;
    }
  }
  return normal.erase(0, 1);
}

/// Empty for the archive's own root. A name cannot lead out of the folder.
std::string key_of(const TarMember& member, const std::string& folder) {
  const std::string name = normal_path(member.name);
  if (name.empty()) return {};
  return folder + (folder.empty() ? "" : "/") + name + (member.is_directory ? "/" : "");
}

/// The archive's own type and user metadata do not pass on to its files.
Fields shared_headers(const Fields& sent) {
  Fields shared;
  for (const auto& field : sent) {
    const std::string_view name = field.name_string();
    const auto is_of = [name](std::string_view start) { return starts_with_ignoring_case(name, start); };
    const bool is_own = is_of("content-") || is_of("x-amz-meta-") || is_of("x-amz-checksum-") ||
                        is_of("x-amz-sdk-checksum-") || is_of("x-amz-trailer");
    if (!is_own) shared.insert(name, field.value());
  }
  return shared;
}

/// minio-go puts each object's headers into pax records. Only those that describe the object count.
Result<Fields> headers_of(const TarMember& member, Fields headers) {
  constexpr std::string_view kMetadata = "minio.metadata.";
  constexpr std::array kDescribing{"content-type",  "content-encoding", "content-disposition", "content-language",
                                   "cache-control", "expires",          "x-amz-tagging",       "x-amz-storage-class"};
  for (const auto& [record, value] : member.records) {
    if (record == "minio.versionId") return client_error(Errc::not_implemented, "A client cannot choose a version id.");
    if (!record.starts_with(kMetadata)) continue;
    const std::string name = lower_case(record.substr(kMetadata.size()));
    const auto is_control = [](unsigned char byte) { return byte < ' ' || byte == 0x7f; };
    if (name.size() + value.size() > kRecordBytesMax || std::ranges::any_of(value, is_control) ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos) {
      return client_error(Errc::invalid_request, "A file of the archive has an invalid header.");
    }
    if (name.starts_with("x-amz-meta-") || std::ranges::count(kDescribing, name) != 0) {
      headers.set(name, value);
    } else if (name.starts_with("x-amz-")) {
      return unsupported_header(name);
    }
  }
  return headers;
}

/// While it exists, the request stands for the PutObject of one member.
class AsMember {
 public:
  AsMember(Request& request, std::string key, const Fields& headers)
      : request_(request),
        key_(std::exchange(request.key, std::move(key))),
        sent_(std::exchange(request.headers, &headers)) {}
  ~AsMember() {
    request_.key = std::move(key_);
    request_.headers = sent_;
  }
  AsMember(const AsMember&) = delete;
  AsMember& operator=(const AsMember&) = delete;

 private:
  Request& request_;
  std::string key_;
  const Fields* sent_;
};

Task<objects::PutRequest> admit_member(Request& request, std::string key, const TarMember& member,
                                       const Fields& shared) {
  if (member.name.size() > kTarNameBytesMax) co_return Errc::key_too_long;
  CO_TRY(objects::check_key(key));
  CO_TRY_LET(const Fields headers, headers_of(member, shared));
  const AsMember as_member(request, std::move(key), headers);
  CO_TRY(co_await authorize_form(request));
  request.access->forget_objects();
  co_return co_await prepare_put(request);
}

Task<> store_member(objects::Store& store, objects::PutRequest put, std::string_view content) {
  objects::TextBody body(content);
  CO_TRY(co_await store.put(std::move(put), body));
  co_return Unit{};
}

/// Stores a few objects at a time, and those of one key in their order.
class MemberWriter {
 public:
  MemberWriter(objects::Store& store, bool skips_rejected) : store_(store), skips_rejected_(skips_rejected) {}

  Task<> add(objects::PutRequest put, std::string_view content) {
    if (keys_.size() == kConcurrentPuts || keys_.contains(put.key)) CO_TRY(co_await flush());
    keys_.insert(put.key);
    puts_.push_back(store_member(store_, std::move(put), content));
    co_return Unit{};
  }

  Task<> flush() {
    keys_.clear();
    const auto executor = co_await boost::asio::this_coro::executor;
    const auto here = [&executor](std::size_t) { return executor; };
    std::vector<Task<>> puts = std::exchange(puts_, {});
    const std::vector<Result<>> results = co_await gather_on(here, std::move(puts));
    for (const Result<>& result : results) {
      // Only the write itself finds out that a table guards the key.
      if (!skips_rejected_ || result.code() != Errc::object_pinned) CO_TRY(result);
    }
    co_return Unit{};
  }

 private:
  objects::Store& store_;
  const bool skips_rejected_;
  std::set<std::string> keys_;
  std::vector<Task<>> puts_;
};

/// Without a writer it only checks the members.
Task<> visit_members(Request& request, const std::vector<TarMember>& members, MemberWriter* writer) {
  CO_TRY_LET(const bool skips_directories, read_boolean_header(request, "x-amz-meta-minio-snowball-ignore-dirs"));
  CO_TRY_LET(const bool skips_rejected, read_boolean_header(request, kIgnoreErrorsHeader));
  const std::string folder = normal_path(request.header("x-amz-meta-minio-snowball-prefix"));
  const Fields shared = shared_headers(*request.headers);
  for (const TarMember& member : members) {
    co_await yield_thread();
    std::string key = key_of(member, folder);
    const bool is_root = key.empty() && member.name.size() <= kTarNameBytesMax;
    if (is_root || (member.is_directory && skips_directories)) continue;
    Result<objects::PutRequest> put = co_await admit_member(request, std::move(key), member, shared);
    if (!put && (!skips_rejected || s3_error(put.error().code).status >= 500)) co_return put.error();
    if (put && writer != nullptr) CO_TRY(co_await writer->add(*std::move(put), member.content));
  }
  if (writer != nullptr) CO_TRY(co_await writer->flush());
  co_return Unit{};
}

}  // namespace

Task<Reply> put_batch(Request& request) {
  CO_TRY(reject_conditions(request));
  CO_TRY_LET(const std::uint64_t length, checked_length(request));
  if (length > kArchiveBytesMax) co_return archive_too_large();
  CO_TRY(bucket_id(request));
  CO_TRY_LET(Document archive, co_await read_document(request, kArchiveBytesMax));
  Reply reply;
  Hasher hasher(HashAlgorithm::md5);
  co_await hash_yielding(hasher, archive.text);
  reply.add("ETag", gateway::quoted(to_hex(hasher.finish())));
  if (archive.text.starts_with(kGzipMagic)) CO_TRY(co_await gunzip(archive));
  const auto members = co_await read_tar(archive.text);
  const auto is_its_magic = [&](std::string_view magic) { return archive.text.starts_with(magic); };
  if (!members && std::ranges::any_of(kOtherMagics, is_its_magic)) {
    co_return client_error(Errc::not_implemented, "A batch upload is uncompressed, or compressed by gzip.");
  }
  if (!members) co_return members.error();
  CO_TRY(co_await visit_members(request, *members, nullptr));
  std::uint64_t bytes = 0;
  for (const TarMember& member : *members) bytes += member.content.size();
  CO_TRY(co_await check_quota(request, bytes));
  CO_TRY_LET(const bool skips_rejected, read_boolean_header(request, kIgnoreErrorsHeader));
  MemberWriter writer(*request.store, skips_rejected);
  CO_TRY(co_await visit_members(request, *members, &writer));
  co_return reply;
}

}  // namespace firn::gateway
