#include "s3/upload_checksum.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "firn/hash/checksum.h"
#include "firn/metadata/checksum.h"
#include "firn/objects/store.h"
#include "s3/request_reads.h"

namespace firn::gateway {
namespace {

using metadata::CompletedPart;
using metadata::CompleteUpload;

struct StoredPart {
  std::uint64_t size_bytes = 0;
  bool has_checksum = false;  ///< A part copied by reference may have none.
};
using StoredParts = std::map<std::uint32_t, StoredPart>;

Task<StoredParts> stored_parts(const Request& request, const CompleteUpload& complete) {
  constexpr std::uint32_t kPageParts = 1000;
  StoredParts parts;
  for (std::uint32_t marker = 0;;) {
    CO_TRY_LET(const auto page, co_await metadata_of(request).list_parts(complete.bucket, complete.key, complete.upload,
                                                                         marker, kPageParts));
    for (const metadata::Part& part : page.parts) parts[part.number] = {part.size_bytes, !part.checksum.value.empty()};
    if (!page.truncated) co_return parts;
    marker = page.next_part_number_marker;
  }
}

bool lists_checksums(const CompleteUpload& complete, ChecksumAlgorithm algorithm) {
  return std::ranges::all_of(complete.parts,
                             [algorithm](const CompletedPart& part) { return part.checksum.algorithm == algorithm; });
}

/// The checksum of the listed part checksums.
std::string composite_of(const CompleteUpload& complete, ChecksumAlgorithm algorithm) {
  metadata::RunningChecksum composite(algorithm);
  for (const CompletedPart& part : complete.parts) composite.update(as_bytes(part.checksum.value));
  return composite.finish();
}

std::uint32_t crc_value(std::string_view big_endian) {
  std::uint32_t value = 0;
  for (const char byte : big_endian) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

/// Compares a CRC32 or CRC32C of the object's bytes with the combination of the listed part checksums.
Result<> check_combined_crc(const StatedChecksum& whole, const CompleteUpload& complete, const StoredParts& stored) {
  const auto combine = whole.algorithm == ChecksumAlgorithm::crc32 ? crc32_combine : crc32c_combine;
  std::uint32_t crc = 0;
  for (const CompletedPart& part : complete.parts) {
    const auto found = stored.find(part.number);
    if (found == stored.end()) return error(Errc::invalid_part, "part " + std::to_string(part.number));
    crc = combine(crc, crc_value(part.checksum.value), found->second.size_bytes);
  }
  if (crc != crc_value(whole.value)) return objects::wrong_checksum(whole.algorithm);
  return Unit{};
}

/// Apply combines and compares CRCs. A composite hash is computed here, from part checksums that apply compares.
Result<> check_with_algorithm(const metadata::Upload& upload, StatedChecksum whole, CompleteUpload& complete) {
  if (whole.algorithm != upload.checksum_algorithm) return objects::wrong_checksum(whole.algorithm);
  if (metadata::is_crc(whole.algorithm)) {
    complete.expected_checksum = std::move(whole.value);
  } else if (!lists_checksums(complete, whole.algorithm) || composite_of(complete, whole.algorithm) != whole.value) {
    return objects::wrong_checksum(whole.algorithm);
  }
  return Unit{};
}

Task<> check_without_algorithm(const Request& request, StatedChecksum whole, CompleteUpload& complete) {
  const bool is_stored = whole.algorithm == ChecksumAlgorithm::crc64nvme && whole.part_count == 0;
  if (!is_stored) {
    if (!lists_checksums(complete, whole.algorithm)) co_return Unit{};
    if (composite_of(complete, whole.algorithm) == whole.value) co_return Unit{};
    if (whole.part_count != 0 || !metadata::is_crc(whole.algorithm)) co_return objects::wrong_checksum(whole.algorithm);
  }
  const auto stored = co_await stored_parts(request, complete);
  if (stored.code() == Errc::no_such_upload) co_return Unit{};  // Completed or aborted meanwhile: apply knows which.
  if (!stored) co_return stored.error();
  if (!is_stored) co_return check_combined_crc(whole, complete, *stored);
  const bool comparable = std::ranges::all_of(complete.parts, [&stored](const CompletedPart& part) {
    const auto found = stored->find(part.number);
    return found == stored->end() || found->second.has_checksum;
  });
  if (comparable) complete.expected_checksum = std::move(whole.value);
  co_return Unit{};
}

}  // namespace

Task<> check_object_checksum(const Request& request, const metadata::Upload& upload, StatedChecksum whole,
                             CompleteUpload& complete) {
  const bool stated = whole.algorithm != ChecksumAlgorithm::none;
  if (upload.checksum_asked) {
    if (stated) CO_TRY(check_with_algorithm(upload, std::move(whole), complete));
    co_return Unit{};
  }
  if (stated) CO_TRY(co_await check_without_algorithm(request, std::move(whole), complete));
  // Part checksums of other algorithms were verified when the parts arrived, and are not stored.
  for (CompletedPart& part : complete.parts) {
    if (part.checksum.algorithm != upload.checksum_algorithm) part.checksum = {};
  }
  co_return Unit{};
}

}  // namespace firn::gateway
