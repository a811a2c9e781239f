#include "auth/signed_variants.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "auth/uri_encoding.h"
#include "firn/base/ascii.h"
#include "s3/header_value.h"

namespace firn::gateway {
namespace {

/// Bound the work for a request with a wrong signature. A client that signs Expect, Transfer-Encoding, Connection and
/// Accept-Encoding behind a proxy that changes all four has 72 variants for each spelling of its path.
constexpr std::size_t kVariantsMax = 256;
constexpr std::size_t kHashedBytesMax = 4 * kCanonicalBytesMax;

/// A header that proxies change, and the values that clients send in it.
struct ProxiedHeader {
  std::string_view name;
  bool rewritten;  ///< Proxies replace it. The others are only removed.
  std::array<std::string_view, 3> values;
};
constexpr auto kProxiedHeaders = std::to_array<ProxiedHeader>({
    {"expect", false, {"100-continue", "100-Continue"}},  // The second is the AWS SDK for Go v1's.
    {"transfer-encoding", false, {"chunked"}},            // A buffering proxy sends Content-Length instead.
    {"content-length", false, {"0"}},                     // Go's HTTP client omits it from GET, HEAD and DELETE.
    {"connection", true, {"keep-alive", "Keep-Alive", "close"}},
    {"te", false, {"trailers"}},
    {"accept-encoding", true, {"identity", "gzip"}},  // Responses do not depend on it.
});

/// The values that one signed header may have had, the received one first.
struct HeaderChoice {
  std::string_view name;
  std::vector<std::string_view> values;
};

std::vector<HeaderChoice> header_choices(const Fields& headers, std::string_view signed_headers) {
  std::vector<HeaderChoice> choices;
  for (const ProxiedHeader& proxied : kProxiedHeaders) {
    if (!names(signed_headers, proxied.name)) continue;
    if (!proxied.rewritten && headers.count(proxied.name) > 0) continue;
    // A signed length of 0 must not authorize a chunked body.
    if (proxied.name == "content-length" && headers.count("transfer-encoding") > 0) continue;
    HeaderChoice choice{proxied.name, {trimmed(header(headers, proxied.name))}};
    for (const std::string_view value : proxied.values) {
      if (!value.empty() && value != choice.values.front()) choice.values.push_back(value);
    }
    choices.push_back(std::move(choice));
  }
  return choices;
}

bool path_has_two_spellings(std::string_view raw_path) {
  std::string reencoded;
  append_canonical_path(reencoded, raw_path);
  return reencoded != raw_path;
}

bool has_repeated_parameter(const Query& query) {
  return std::ranges::any_of(query.parameters(), [&query](const Query::Parameter& parameter) {
    return query.find(parameter.name) != &parameter.value;
  });
}

/// Removes the lowest digit of a mixed-radix number and returns it.
std::size_t take_digit(std::size_t& number, std::size_t radix) {
  const std::size_t digit = number % radix;
  number /= radix;
  return digit;
}

}  // namespace

bool any_signed_variant(const RequestToSign& request, std::string_view signed_headers, const PayloadClaim& payload,
                        const std::function<bool(std::string_view canonical_request)>& matches) {
  const std::size_t spellings = path_has_two_spellings(request.raw_path) ? 2 : 1;
  const std::size_t orders = has_repeated_parameter(request.query) ? 2 : 1;
  const std::size_t payloads = !payload.sha256.empty() && payload.sha256 != payload.text ? 2 : 1;
  const std::vector<HeaderChoice> choices = header_choices(request.headers, signed_headers);
  std::optional<Fields> restored;
  if (!choices.empty()) restored = request.headers;

  std::string canonical;
  std::size_t hashed_bytes = 0;
  // Each digit of a variant's number selects one alternative. Variant 0 is the request as received.
  for (std::size_t variant = 1; variant < kVariantsMax && hashed_bytes < kHashedBytesMax; ++variant) {
    std::size_t digits = variant;
    const PathSpelling spelling = take_digit(digits, spellings) == 0 ? PathSpelling::reencoded : PathSpelling::as_sent;
    const ValueOrder order = take_digit(digits, orders) == 0 ? ValueOrder::sorted : ValueOrder::as_sent;
    const std::string_view payload_text = take_digit(digits, payloads) == 0 ? payload.text : payload.sha256;
    for (const HeaderChoice& choice : choices) {
      restored->set(choice.name, choice.values[take_digit(digits, choice.values.size())]);
    }
    if (digits != 0) break;
    const RequestToSign signed_as{.method = request.method,
                                  .raw_path = request.raw_path,
                                  .raw_query = request.raw_query,
                                  .query = request.query,
                                  .headers = restored ? *restored : request.headers,
                                  .value_order = order};
    canonical.clear();
    if (!append_canonical_request(canonical, signed_as, signed_headers, payload_text, spelling)) break;
    if (matches(canonical)) return true;
    hashed_bytes += canonical.size();
  }
  return false;
}

}  // namespace firn::gateway
