#include "membership/checked_json.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <utility>

#include "firn/base/json_reader.h"
#include "firn/hash/checksum.h"

namespace firn::server {
namespace {

constexpr std::uint64_t kJsonVersion = 1;

std::string checksum_line(std::string_view text) { return fmt::format("\n{:016x}\n", xxh3(as_bytes(text))); }

}  // namespace

std::string encode_versioned(boost::json::object object) {
  object["version"] = kJsonVersion;
  return boost::json::serialize(object);
}

Result<boost::json::object> decode_versioned(std::string_view text) {
  boost::json::value value = parse_json(text);
  if (!value.is_object()) return error(Errc::corrupt, "not a JSON object");
  if (JsonFields(value.as_object()).number("version", UINT64_MAX) != kJsonVersion) {
    return error(Errc::unsupported_version, "unknown format version");
  }
  return std::move(value.as_object());
}

std::string encode_checked(boost::json::object object) {
  const std::string text = encode_versioned(std::move(object));
  return text + checksum_line(text);
}

Result<boost::json::object> decode_checked(std::string_view text) {
  const std::string_view content = text.substr(0, text.find('\n'));
  if (text.substr(content.size()) != checksum_line(content)) return error(Errc::corrupt, "wrong checksum");
  return decode_versioned(content);
}

Result<> check_fields(const JsonFields& fields) {
  if (!fields.failure()) return {};
  return error(Errc::corrupt, "invalid field " + *fields.failure());
}

}  // namespace firn::server
