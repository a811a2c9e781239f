#include "s3/checksum_headers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/objects/names.h"
#include "s3/ranges.h"

namespace firn::gateway {

namespace {

constexpr std::string_view kHeaderPrefix = "x-amz-checksum-";
constexpr std::string_view kElementPrefix = "Checksum";
constexpr std::string_view kSdkAlgorithm = "x-amz-sdk-checksum-algorithm";

Error several_checksums() {
  return client_error(Errc::invalid_request,
                      "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.");
}

/// Before 2.30, the AWS SDK for Java 2 decodes the ETag of every PutObject as hexadecimal, and compares it.
bool compares_etag_with_md5(const Request& request) {
  constexpr std::string_view kSdk = "aws-sdk-java/2.";
  constexpr std::uint64_t kFirstTolerantMinor = 30;
  const std::string_view agent = request.header("User-Agent");
  const std::size_t at = agent.find(kSdk);
  if (at == std::string_view::npos || request.query.has("uploadId")) return false;
  const std::string_view version = agent.substr(at + kSdk.size());
  return parse_number(version.substr(0, version.find('.'))).value_or(0) < kFirstTolerantMinor;
}

/// None if S3 has no algorithm of that name.
ChecksumAlgorithm find_algorithm(std::string_view name) {
  for (std::size_t number = 1; number < objects::kChecksumNames.size(); ++number) {
    if (equal_ignoring_case(name, objects::kChecksumNames[number])) return static_cast<ChecksumAlgorithm>(number);
  }
  return ChecksumAlgorithm::none;
}

/// The checksum algorithm that a header or trailer names, if any. An unknown one must not count as verified.
Result<ChecksumAlgorithm> checksum_in(std::string_view header) {
  if (!starts_with_ignoring_case(header, kHeaderPrefix)) return ChecksumAlgorithm::none;
  const std::string_view name = header.substr(kHeaderPrefix.size());
  for (const std::string_view other : {"algorithm", "mode", "type"}) {
    if (equal_ignoring_case(name, other)) return ChecksumAlgorithm::none;
  }
  return parse_checksum_algorithm(name);
}

Result<ChecksumAlgorithm> from_trailers(const Request& request) {
  ChecksumAlgorithm found = ChecksumAlgorithm::none;
  if (!request.body) return found;
  for (const std::string& name : request.body->announced_trailers()) {
    const auto named = checksum_in(name);
    if (!named) return named.error();
    if (*named == ChecksumAlgorithm::none) continue;
    if (found != ChecksumAlgorithm::none) return several_checksums();
    found = *named;
  }
  return found;
}

}  // namespace

std::string checksum_header_name(ChecksumAlgorithm algorithm) {
  return std::string(kHeaderPrefix) + lower_case(name_of(algorithm));
}

ChecksumAlgorithm algorithm_of_header(std::string_view name) {
  const bool prefixed = starts_with_ignoring_case(name, kHeaderPrefix);
  return prefixed ? find_algorithm(name.substr(kHeaderPrefix.size())) : ChecksumAlgorithm::none;
}

ChecksumAlgorithm algorithm_of_element(std::string_view name) {
  const bool prefixed = name.starts_with(kElementPrefix);
  return prefixed ? find_algorithm(name.substr(kElementPrefix.size())) : ChecksumAlgorithm::none;
}

std::string_view name_of(ChecksumType type) { return type == ChecksumType::composite ? "COMPOSITE" : "FULL_OBJECT"; }

Result<ChecksumAlgorithm> parse_checksum_algorithm(std::string_view name) {
  const ChecksumAlgorithm found = find_algorithm(name);
  if (found != ChecksumAlgorithm::none) return found;
  return client_error(
      Errc::invalid_request,
      fmt::format("Checksum algorithm provided is unsupported. Please try again with any of the valid types: [{}]",
                  fmt::join(objects::kChecksumNames.begin() + 1, objects::kChecksumNames.end(), ", ")));
}

Result<ChecksumType> parse_checksum_type(std::string_view name) {
  if (equal_ignoring_case(name, name_of(ChecksumType::full_object))) return ChecksumType::full_object;
  if (equal_ignoring_case(name, name_of(ChecksumType::composite))) return ChecksumType::composite;
  return client_error(Errc::invalid_request, "Value for x-amz-checksum-type header is invalid.");
}

Result<StatedChecksum> parse_checksum_value(ChecksumAlgorithm algorithm, std::string_view text) {
  const auto invalid = [algorithm] {
    return client_error(Errc::invalid_request, "Value for " + checksum_header_name(algorithm) + " header is invalid.");
  };
  StatedChecksum stated{.algorithm = algorithm};
  if (const auto dash = text.find('-'); dash != std::string_view::npos) {
    const auto count = parse_decimal(text.substr(dash + 1));
    if (!count || *count == 0 || *count > objects::kPartNumberMax) return invalid();
    stated.part_count = static_cast<std::uint32_t>(*count);
    text = text.substr(0, dash);
  }
  if (!from_base64(text, stated.value) || stated.value.size() != metadata::checksum_bytes(algorithm)) return invalid();
  return stated;
}

Result<StatedChecksum> checksum_header(const Request& request) {
  ChecksumAlgorithm found = ChecksumAlgorithm::none;
  for (const auto& field : *request.headers) {
    const auto named = checksum_in({field.name_string().data(), field.name_string().size()});
    if (!named) return named.error();
    if (*named == ChecksumAlgorithm::none) continue;
    if (found != ChecksumAlgorithm::none) return several_checksums();
    found = *named;
  }
  if (found == ChecksumAlgorithm::none) return StatedChecksum{};
  return parse_checksum_value(found, request.header(checksum_header_name(found)));
}

Result<StatedChecksum> stated_checksum(const Request& request) {
  auto stated = checksum_header(request);
  if (!stated) return stated;
  auto trailing = from_trailers(request);
  if (!trailing) return std::move(trailing).error();
  if (*trailing != ChecksumAlgorithm::none) {
    if (stated->algorithm != ChecksumAlgorithm::none) return several_checksums();
    stated->algorithm = *trailing;
  }
  if (const std::string_view named = request.header(kSdkAlgorithm); !named.empty()) {
    auto algorithm = parse_checksum_algorithm(named);
    if (!algorithm) return std::move(algorithm).error();
    if (stated->algorithm == ChecksumAlgorithm::none) {
      return client_error(
          Errc::invalid_request,
          "x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or x-amz-trailer "
          "headers were found.");
    }
    if (*algorithm != stated->algorithm) {
      return client_error(Errc::invalid_request, "Value for x-amz-sdk-checksum-algorithm header is invalid.");
    }
  }
  return stated;
}

Result<std::string> stated_md5(const Request& request) {
  constexpr std::size_t kMd5Bytes = 16;
  std::string raw;
  if (!request.has_header("Content-MD5")) return raw;
  if (!from_base64(request.header("Content-MD5"), raw) || raw.size() != kMd5Bytes) return Errc::invalid_digest;
  return raw;
}

Result<objects::Integrity> stated_integrity(const Request& request, ChecksumAlgorithm fallback) {
  auto md5 = stated_md5(request);
  if (!md5) return std::move(md5).error();
  auto stated = stated_checksum(request);
  if (!stated) return std::move(stated).error();
  if (stated->part_count != 0) {
    return client_error(Errc::invalid_request,
                        "Value for " + checksum_header_name(stated->algorithm) + " header is invalid.");
  }
  const bool named = stated->algorithm != ChecksumAlgorithm::none;
  return objects::Integrity{.kept = named ? stated->algorithm : fallback,
                            .stated = stated->algorithm,
                            .md5 = *std::move(md5),
                            .checksum = std::move(stated->value),
                            .may_skip_md5 = !compares_etag_with_md5(request)};
}

std::string checksum_text(const metadata::Checksum& checksum, std::size_t part_count) {
  std::string text = to_base64(checksum.value);
  if (checksum.type == ChecksumType::composite) text += '-' + std::to_string(part_count);
  return text;
}

void add_checksum_headers(Reply& reply, const metadata::Checksum& checksum, std::size_t part_count) {
  if (checksum.algorithm == ChecksumAlgorithm::none || checksum.value.empty()) return;
  reply.add(checksum_header_name(checksum.algorithm), checksum_text(checksum, part_count));
  reply.add("x-amz-checksum-type", std::string(name_of(checksum.type)));
}

void write_checksum(XmlWriter& xml, const metadata::Checksum& checksum, std::size_t part_count, bool with_type) {
  if (checksum.algorithm == ChecksumAlgorithm::none || checksum.value.empty()) return;
  const std::string element = std::string(kElementPrefix).append(name_of(checksum.algorithm));
  xml.plain(element, checksum_text(checksum, part_count));
  if (with_type) xml.plain("ChecksumType", name_of(checksum.type));
}

}  // namespace firn::gateway
