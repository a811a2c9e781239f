#pragma once

#include <string>

#include "firn/base/result.h"
#include "firn/objects/body.h"
#include "s3/document_memory.h"
#include "s3/request.h"

namespace firn::gateway {

/// A client's XML body, with its memory reservation.
struct Document {
  DocumentMemory::Share memory;
  std::string text;
};

/// Reads a body to its end, without checking any digest header. Errc::max_message_length_exceeded, slow_down.
Task<Document> read_whole_body(RequestBody& body, DocumentMemory& memory, std::size_t bytes_max);

/// Reads an entire small document, which may be chunked, and verifies Content-MD5 and checksums.
/// Errc::max_message_length_exceeded; bad_digest; slow_down if document memory is exhausted; invalid_request if
/// `digest_required` and there is no digest.
Task<Document> read_document(Request& request, std::size_t bytes_max, bool digest_required = false);

/// The same where x-amz-checksum-* speak of something else than the document: CompleteMultipartUpload.
Task<Document> read_plain_document(Request& request, std::size_t bytes_max);

/// The session's decoded body as an object's source.
class HttpBodySource final : public objects::BodySource {
 public:
  /// `algorithm`: of the checksum looked for in the trailer, if one was announced. Lengths are checked by `make`.
  HttpBodySource(RequestBody& body, std::uint64_t length_bytes, metadata::ChecksumAlgorithm algorithm)
      : body_(body), length_bytes_(length_bytes), algorithm_(algorithm) {}

  std::uint64_t length_bytes() const override { return length_bytes_; }
  Task<> await_first_bytes() override { return body_.await_first_bytes(); }
  Task<std::size_t> read(MutableBytes into) override { return body_.read(into); }
  Result<std::string> trailing_checksum() override;
  std::string_view verified_sha256() const override { return body_.signed_sha256(); }

 private:
  RequestBody& body_;
  std::uint64_t length_bytes_;
  metadata::ChecksumAlgorithm algorithm_;
};

/// The declared length of a PUT or part. Errc::missing_content_length, entity_too_large.
Result<std::uint64_t> checked_length(const Request& request);

}  // namespace firn::gateway
