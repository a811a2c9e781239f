#include "otlp_json.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <string_view>
#include <utility>
#include <variant>

#include "firn/base/numbers.h"
#include "firn/base/printable_ascii.h"

namespace firn::tracing {
namespace {

namespace json = boost::json;

constexpr int kStatusError = 2;

json::object attribute(std::string_view key, const std::variant<std::int64_t, std::string>& value) {
  json::object pair{{"key", key}};
  json::object& typed = pair["value"].emplace_object();
  if (const auto* text = std::get_if<std::string>(&value)) {
    typed["stringValue"] = printable_ascii(*text);
  } else {
    typed["intValue"] = std::to_string(std::get<std::int64_t>(value));
  }
  return pair;
}

json::object span_json(const trace::Record& span) {
  json::object object{{"traceId", trace::to_string(span.trace)},
                      {"spanId", fmt::format("{:016x}", span.id)},
                      {"name", printable_ascii(span.name)},
                      {"kind", static_cast<int>(span.kind)},
                      {"startTimeUnixNano", std::to_string(span.start_unix_ns)},
                      {"endTimeUnixNano", std::to_string(span.end_unix_ns)}};
  if (span.parent != 0) object["parentSpanId"] = fmt::format("{:016x}", span.parent);
  json::array& attributes = object["attributes"].emplace_array();
  for (const auto& [key, value] : span.attributes) attributes.push_back(attribute(key, value));
  if (!span.error.empty()) {
    object["status"] = json::object{{"code", kStatusError}, {"message", printable_ascii(span.error)}};
  }
  return object;
}

}  // namespace

std::string encode_spans(const Resource& resource, std::span<const trace::Record> spans) {
  json::object scope;
  scope["scope"].emplace_object()["name"] = "firn";
  json::array& list = scope["spans"].emplace_array();
  for (const trace::Record& span : spans) list.push_back(span_json(span));

  json::object process;
  json::array& attributes = process["resource"].emplace_object()["attributes"].emplace_array();
  attributes.push_back(attribute("service.name", std::string("firn")));
  attributes.push_back(attribute("service.instance.id", resource.instance));
  attributes.push_back(attribute("service.version", resource.version));
  process["scopeSpans"].emplace_array().push_back(std::move(scope));

  json::object request;
  request["resourceSpans"].emplace_array().push_back(std::move(process));
  return json::serialize(request);
}

std::uint64_t rejected_spans(std::string_view response) {
  constexpr std::size_t kResponseBytesMax = 64 << 10;
  if (response.size() > kResponseBytesMax) return 0;
  boost::system::error_code failure;
  const json::value root = json::parse(response, failure);
  const json::value* const count = root.find_pointer("/partialSuccess/rejectedSpans", failure);
  if (count == nullptr) return 0;
  // Protobuf's JSON has a 64-bit integer as text or as a number.
  if (count->is_string()) return parse_number(std::string_view(count->get_string())).value_or(0);
  return count->to_number<std::uint64_t>(failure);
}

}  // namespace firn::tracing
