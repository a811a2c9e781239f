#include "s3/request_body.h"

#include <algorithm>

#include "firn/base/digest.h"
#include "firn/objects/checksum_names.h"
#include "firn/objects/names.h"
#include "s3/checksum_headers.h"
#include "s3/error_elements.h"
#include "s3/yielding.h"

namespace firn::gateway {

namespace {

Result<> check_md5(const std::string& expected, const std::string& calculated) {
  if (expected.empty() || expected == calculated) return Unit{};
  return error(Errc::bad_digest, to_base64(calculated));
}

/// Compares a document with what its headers and trailers promise.
Result<> check_document(const objects::Integrity& integrity, objects::BodySource& source, objects::BodyHasher& hasher) {
  if (auto same = check_md5(integrity.md5, hasher.finish_md5()); !same) return same;
  auto trailing = source.trailing_checksum();
  if (!trailing) return std::move(trailing).error();
  const std::string& expected = trailing->empty() ? integrity.checksum : *trailing;
  if (!expected.empty() && hasher.finish_checksum() != expected) return objects::wrong_checksum(integrity.stated);
  return Unit{};
}

/// A document's initial buffer size, which doubles as needed.
constexpr std::size_t kFirstRoomBytes = 16 * 1024;

/// Enlarges the `room` of a document of `length` bytes, as far as all of them may have it.
Result<> grow(Document& document, std::size_t& room, std::size_t length) {
  const std::size_t more = std::min(length - room, std::max(room, kFirstRoomBytes));
  if (!document.memory.grow(more)) return error(Errc::slow_down, "the memory limit for request documents is reached");
  room += more;
  document.text.reserve(room);
  return Unit{};
}

}  // namespace

// Without a stated length the body is chunked or empty (RFC 9112, 6.3).
Task<Document> read_whole_body(RequestBody& body, DocumentMemory& memory, std::size_t bytes_max) {
  const auto length = body.length_bytes();
  if (length > bytes_max) co_return Errc::max_message_length_exceeded;
  const auto limit = static_cast<std::size_t>(length.value_or(bytes_max));
  Document document{DocumentMemory::Share(memory), {}};
  std::size_t filled = 0, room = 0;
  while (true) {
    if (filled == document.text.size() && filled < limit) {
      // A read of bytes that have already arrived hashes them without yielding.
      if (filled >= kYieldAfterBytes) co_await yield_thread();
      if (filled == room) CO_TRY(grow(document, room, limit));
      document.text.resize(std::min(room, filled + kYieldAfterBytes));
    }
    std::byte past_the_end{};  // Reading at the end makes the session verify the complete body.
    const MutableBytes rest = filled < limit ? std::as_writable_bytes(std::span(document.text)).subspan(filled)
                                             : MutableBytes(&past_the_end, 1);
    CO_TRY_LET(const std::size_t count, co_await body.read(rest));
    if (count == 0) break;
    filled += count;
    if (filled > limit) co_return length ? Errc::incomplete_body : Errc::max_message_length_exceeded;
  }
  if (length && filled != *length) co_return Errc::incomplete_body;
  document.text.resize(filled);
  co_return document;
}

Task<Document> read_plain_document(Request& request, std::size_t bytes_max) {
  CO_TRY_LET(const std::string expected_md5, stated_md5(request));
  CO_TRY_LET(Document document, co_await read_whole_body(*request.body, *request.documents, bytes_max));
  if (expected_md5.empty()) co_return document;
  Hasher hasher(HashAlgorithm::md5);
  co_await hash_yielding(hasher, document.text);
  CO_TRY(check_md5(expected_md5, hasher.finish()));
  co_return document;
}

Task<Document> read_document(Request& request, std::size_t bytes_max, bool digest_required) {
  CO_TRY_LET(const auto integrity, stated_integrity(request, ChecksumAlgorithm::none));
  if (digest_required && integrity.md5.empty() && integrity.stated == ChecksumAlgorithm::none) {
    co_return client_error(Errc::invalid_request,
                           "Missing required header for this request: Content-MD5 OR x-amz-checksum-*");
  }
  CO_TRY_LET(Document document, co_await read_whole_body(*request.body, *request.documents, bytes_max));
  HttpBodySource source(*request.body, document.text.size(), integrity.stated);
  objects::BodyHasher hasher(integrity.stated);
  co_await hash_yielding(hasher, document.text);
  CO_TRY(check_document(integrity, source, hasher));
  co_return document;
}

Result<std::string> HttpBodySource::trailing_checksum() {
  if (algorithm_ == metadata::ChecksumAlgorithm::none) return std::string();
  const std::string name = checksum_header_name(algorithm_);
  const std::string* value = body_.trailer(name);
  if (!value) {
    const auto& announced = body_.announced_trailers();
    const bool promised = std::find(announced.begin(), announced.end(), name) != announced.end();
    if (promised) return error(Errc::malformed_trailer, "announced checksum is missing");
    return std::string();
  }
  auto stated = parse_checksum_value(algorithm_, *value);
  if (!stated || stated->part_count != 0) {
    return client_error(Errc::invalid_request, "Value for " + name + " trailing header is invalid.");
  }
  return std::move(stated->value);
}

Result<std::uint64_t> checked_length(const Request& request) {
  const auto length = request.body->length_bytes();
  if (!length) return Errc::missing_content_length;
  if (*length <= objects::kPutBytesMax) return *length;
  return with_elements(error(Errc::entity_too_large), {{"ProposedSize", std::to_string(*length)},
                                                       {"MaxSizeAllowed", std::to_string(objects::kPutBytesMax)}});
}

}  // namespace firn::gateway
