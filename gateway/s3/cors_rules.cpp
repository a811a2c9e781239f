#include "s3/cors_rules.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/join.hpp>
#include <cstdint>
#include <optional>

#include "firn/base/ascii.h"
#include "firn/base/numbers.h"
#include "firn/metadata/entry_value.h"
#include "s3/xml_reader.h"
#include "s3/xml_writer.h"

namespace firn::gateway {

namespace {

// S3's limits.
constexpr std::size_t kCorsBytesMax = 64 * 1024;
constexpr std::size_t kCorsRulesMax = 100;
constexpr std::size_t kIdBytesMax = 255;
constexpr auto kMethods = std::to_array<std::string_view>({"GET", "PUT", "POST", "DELETE", "HEAD"});
/// Bounds the work for an unauthenticated request, which compares each requested header with each pattern.
constexpr std::size_t kRequestedHeadersMax = 64;

using Texts = std::vector<std::string>;
using Headers = std::vector<std::pair<std::string, std::string>>;

// Stored by member position (wire.h): append only.
struct CorsRule {
  std::string id;
  Texts origins;
  Texts methods;
  Texts headers;
  Texts exposed_headers;
  std::optional<std::uint32_t> max_age_seconds;
};
struct Rules {
  std::vector<CorsRule> rules;
};

Error invalid_cors(std::string message) { return client_error(Errc::invalid_request, std::move(message)); }

/// Without the white space of indented XML.
std::string_view text_of(const XmlElement& element) { return trimmed(element.text(), kWhiteSpace); }

Result<> read_element(const XmlElement& element, CorsRule& rule) {
  const std::string_view name = element.name();
  const std::string text(text_of(element));
  if (name == "AllowedOrigin" || name == "AllowedHeader") {
    if (std::ranges::count(text, '*') > 1) {
      return invalid_cors(std::string(name) + " \"" + text + "\" can not have more than one wildcard.");
    }
    (name == "AllowedOrigin" ? rule.origins : rule.headers).push_back(text);
  } else if (name == "AllowedMethod") {
    if (std::ranges::find(kMethods, text) == kMethods.end()) {
      return invalid_cors("Found unsupported HTTP method in CORS config. Unsupported method is " + text);
    }
    rule.methods.push_back(text);
  } else if (name == "ExposeHeader") {
    if (text.find('*') != std::string::npos) {
      return invalid_cors("ExposeHeader \"" + text +
                          "\" contains wildcard. Wildcards are not supported in ExposeHeader.");
    }
    rule.exposed_headers.push_back(text);
  } else if (name == "MaxAgeSeconds" && !rule.max_age_seconds) {
    const auto seconds = parse_number<std::int32_t>(text);
    if (!seconds || *seconds < 0) return Errc::malformed_xml;
    rule.max_age_seconds = *seconds;
  } else if (name == "ID" && rule.id.empty()) {
    if (text.size() > kIdBytesMax) return invalid_cors("The ID of a CORS rule cannot be longer than 255 characters.");
    rule.id = text;
  } else {
    return Errc::malformed_xml;
  }
  return Unit{};
}

/// A pattern has at most one '*', which matches any text.
bool matches(std::string_view pattern, std::string_view text) {
  const std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == text;
  return text.size() >= pattern.size() - 1 && text.starts_with(pattern.substr(0, star)) &&
         text.ends_with(pattern.substr(star + 1));
}

Texts requested_headers(std::string_view list) {
  Texts names;
  while (!list.empty() && names.size() <= kRequestedHeadersMax) {
    const std::string_view item = list.substr(0, list.find(','));
    if (!trimmed(item).empty()) names.push_back(lower_case(trimmed(item)));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
  }
  return names;
}

bool allows_headers(const CorsRule& rule, Texts names) {
  for (const std::string& allowed : rule.headers) {
    if (names.empty()) break;
    std::erase_if(names, [pattern = lower_case(allowed)](const std::string& name) { return matches(pattern, name); });
  }
  return names.empty();
}

/// `origin` is "*" if the rule allows every origin. Browsers then send no cookies.
Headers response_headers(const CorsRule& rule, std::string_view origin, const Texts& requested) {
  Headers headers;
  const auto add_list = [&headers](const char* name, const Texts& values) {
    if (!values.empty()) headers.emplace_back(name, boost::algorithm::join(values, ", "));
  };
  headers.emplace_back("Access-Control-Allow-Origin", origin);
  add_list("Access-Control-Allow-Methods", rule.methods);
  add_list("Access-Control-Allow-Headers", requested);
  add_list("Access-Control-Expose-Headers", rule.exposed_headers);
  if (rule.max_age_seconds) headers.emplace_back("Access-Control-Max-Age", std::to_string(*rule.max_age_seconds));
  if (origin != "*") headers.emplace_back("Access-Control-Allow-Credentials", "true");
  return headers;
}

}  // namespace

Result<std::string> parse_cors(std::string_view document) {
  if (document.size() > kCorsBytesMax) return Errc::max_message_length_exceeded;
  const auto xml = XmlDocument::parse(document);
  if (!xml) return xml.error();
  const std::vector<XmlElement> elements = xml->root().children();
  if (xml->root().name() != "CORSConfiguration" || elements.empty()) return Errc::malformed_xml;
  if (elements.size() > kCorsRulesMax) return invalid_cors("A CORS configuration cannot have more than 100 rules.");
  Rules stored;
  for (const XmlElement& element : elements) {
    if (element.name() != "CORSRule") return Errc::malformed_xml;
    CorsRule& rule = stored.rules.emplace_back();
    for (const XmlElement& child : element.children()) {
      if (auto read = read_element(child, rule); !read) return std::move(read).error();
    }
    if (rule.origins.empty() || rule.methods.empty()) return Errc::malformed_xml;
  }
  return metadata::encode_value(stored);
}

Result<std::string> render_cors(std::string_view value) {
  const auto stored = metadata::decode_value<Rules>(value);
  if (!stored) return stored.error();
  XmlWriter xml("CORSConfiguration");
  const auto write_all = [&xml](std::string_view tag, const Texts& texts) {
    for (const std::string& text : texts) xml.element(tag, text);
  };
  for (const CorsRule& rule : stored->rules) {
    xml.open("CORSRule");
    xml.optional("ID", rule.id);
    write_all("AllowedOrigin", rule.origins);
    write_all("AllowedMethod", rule.methods);
    if (rule.max_age_seconds) xml.number("MaxAgeSeconds", *rule.max_age_seconds);
    write_all("ExposeHeader", rule.exposed_headers);
    write_all("AllowedHeader", rule.headers);
    xml.close("CORSRule");
  }
  return std::move(xml).finish();
}

std::string cors_for_origins(std::vector<std::string> origins) {
  if (origins.empty()) return {};
  // A browser ignores "*" for a request with credentials.
  Texts exposed{"ETag", "Accept-Ranges",       "Content-Disposition", "Content-Encoding", "Content-Range",
                "Date", "x-amz-delete-marker", "x-amz-request-id",    "x-amz-version-id", "*"};
  return metadata::encode_value(Rules{{{.origins = std::move(origins),
                                        .methods = Texts(kMethods.begin(), kMethods.end()),
                                        .headers = {"*"},
                                        .exposed_headers = std::move(exposed)}}});
}

Result<Headers> match_cors(std::string_view value, const CorsRequest& request) {
  const auto stored = metadata::decode_value<Rules>(value);
  if (!stored) return stored.error();
  const Texts requested = requested_headers(request.headers);
  if (requested.size() > kRequestedHeadersMax) return Headers();
  for (const CorsRule& rule : stored->rules) {
    const auto origin = std::ranges::find_if(
        rule.origins, [&request](const std::string& pattern) { return matches(pattern, request.origin); });
    if (origin == rule.origins.end() || std::ranges::find(rule.methods, request.method) == rule.methods.end() ||
        !allows_headers(rule, requested)) {
      continue;
    }
    return response_headers(rule, *origin == "*" && !request.with_credentials ? "*" : request.origin, requested);
  }
  return Headers();
}

}  // namespace firn::gateway
