#include "auth/hoisted_headers.h"

#include <algorithm>
#include <array>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/metadata/checksum.h"
#include "http/header_lines.h"
#include "s3/checksum_headers.h"
#include "s3/error_elements.h"

namespace firn::gateway {
namespace {

using boost::beast::iequals;

/// These stay in the query: they are about the signature, or about a body that the signer did not have.
constexpr auto kNeverHoisted = std::to_array<std::string_view>({
    "x-amz-algorithm",
    "x-amz-credential",
    "x-amz-date",
    "x-amz-expires",
    "x-amz-signedheaders",
    "x-amz-signature",
    "x-amz-security-token",
    "x-amz-content-sha256",
    "x-amz-decoded-content-length",
    "x-amz-trailer",
    "x-amz-sdk-checksum-algorithm",
});

constexpr auto kSafeguards = std::to_array<std::string_view>({
    "content-md5",
    "if-match",
    "if-modified-since",
    "if-none-match",
    "if-range",
    "if-unmodified-since",
    "range",
    "x-amz-expected-bucket-owner",
    "x-amz-mp-object-size",
    "x-amz-source-expected-bucket-owner",
});
constexpr auto kSafeguardPrefixes = std::to_array<std::string_view>(
    {"x-amz-checksum-", "x-amz-copy-source-if-", "x-amz-if-match-", "x-amz-rename-source-if-"});

template <std::size_t N>
bool is_one_of(const std::array<std::string_view, N>& names, std::string_view name) {
  return std::ranges::any_of(names, [name](std::string_view known) { return iequals(known, name); });
}

bool is_safeguard(std::string_view name) {
  return is_one_of(kSafeguards, name) || std::ranges::any_of(kSafeguardPrefixes, [name](std::string_view prefix) {
           return starts_with_ignoring_case(name, prefix);
         });
}

/// The AWS SDK for JavaScript puts this checksum into every presigned PUT, whatever body is sent later.
bool is_checksum_of_empty_body(const Query::Parameter& parameter) {
  const ChecksumAlgorithm algorithm = algorithm_of_header(parameter.name);
  return algorithm != ChecksumAlgorithm::none &&
         parameter.value == to_base64(metadata::RunningChecksum(algorithm).finish());
}

bool is_hoisted(const Query::Parameter& parameter, Hoisting hoisting) {
  if (is_safeguard(parameter.name)) return !is_checksum_of_empty_body(parameter);
  return hoisting == Hoisting::all && starts_with_ignoring_case(parameter.name, "x-amz-") &&
         !is_one_of(kNeverHoisted, parameter.name);
}

/// A decoded parameter may contain bytes that are illegal in a header, and would allow header injection in a response.
bool may_be_header(const Query::Parameter& parameter) {
  const bool named = std::all_of(parameter.name.begin(), parameter.name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
           c == '.';
  });
  return named && std::none_of(parameter.value.begin(), parameter.value.end(),
                               [](char c) { return (static_cast<unsigned char>(c) < 0x20 && c != '\t') || c == 0x7F; });
}

}  // namespace

Result<std::optional<Fields>> with_hoisted_headers(const Query& query, const Fields& sent, Hoisting hoisting) {
  std::optional<Fields> merged;
  for (const auto& parameter : query.parameters()) {
    if (!is_hoisted(parameter, hoisting)) continue;
    if (!may_be_header(parameter)) {
      return invalid_argument("A header in the query has a character that headers can't have.", parameter.name,
                              parameter.value);
    }
    if (!merged) merged = sent;
    if (sent.find(parameter.name) == sent.end()) {
      merged->insert(parameter.name, parameter.value);
    } else if (is_safeguard(parameter.name) && combined_value(sent, parameter.name) != trimmed(parameter.value)) {
      return invalid_argument(parameter.name + " has different values in the query and in the header.", parameter.name,
                              parameter.value);
    }
  }
  return merged;
}

}  // namespace firn::gateway
