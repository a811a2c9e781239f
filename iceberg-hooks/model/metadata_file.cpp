#include "firn/iceberg/metadata_file.h"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_stack.hpp>
#include <charconv>

#include "firn/base/assert.h"
#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/iceberg/compression.h"
#include "firn/iceberg/json_shape.h"

namespace firn::iceberg {
namespace {

/// Each nested struct of a schema takes three levels.
constexpr std::size_t kDepthMax = 200;
/// Bounds the parsed tree. A snapshot and its log entry have about 25 values.
constexpr std::size_t kValuesMax = 4'000'000;
constexpr std::string_view kOverLimitDetail = "the table's metadata is at its limit";

/// Builds the tree. Unlike Boost's own handler it counts values, and it rounds decimal numbers correctly, so that a
/// column's default value survives a rewrite of the file.
class TreeBuilder {
 public:
  static constexpr std::size_t max_object_size = kValuesMax;
  static constexpr std::size_t max_array_size = kValuesMax;
  static constexpr std::size_t max_key_size = kMetadataBytesMax;
  static constexpr std::size_t max_string_size = kMetadataBytesMax;
  using Text = json::string_view;
  using Code = boost::system::error_code;

  json::value release() { return stack_.release(); }

  bool on_document_begin(Code&) { return stack_.reset(), true; }
  bool on_document_end(Code&) { return true; }
  bool on_object_begin(Code&) { return true; }
  bool on_object_end(std::size_t size, Code& code) { return stack_.push_object(size), count(code); }
  bool on_array_begin(Code&) { return true; }
  bool on_array_end(std::size_t size, Code& code) { return stack_.push_array(size), count(code); }
  bool on_key_part(Text part, std::size_t, Code&) { return stack_.push_chars(part), true; }
  bool on_key(Text part, std::size_t, Code&) { return stack_.push_key(part), true; }
  bool on_string_part(Text part, std::size_t, Code&) { return stack_.push_chars(part), true; }
  bool on_string(Text part, std::size_t, Code& code) { return stack_.push_string(part), count(code); }
  bool on_number_part(Text, Code&) { return true; }
  bool on_int64(std::int64_t value, Text, Code& code) { return stack_.push_int64(value), count(code); }
  bool on_uint64(std::uint64_t value, Text, Code& code) { return stack_.push_uint64(value), count(code); }
  bool on_bool(bool value, Code& code) { return stack_.push_bool(value), count(code); }
  bool on_null(Code& code) { return stack_.push_null(), count(code); }
  bool on_comment_part(Text, Code&) { return true; }
  bool on_comment(Text, Code&) { return true; }

  bool on_double(double, Text digits, Code& code) {
    double exact = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), exact).ec != std::errc()) {
      code = json::error::exponent_overflow;
      return false;
    }
    stack_.push_double(exact);
    return count(code);
  }

 private:
  bool count(Code& code) {
    if (++values_ <= kValuesMax) return true;
    code = json::error::object_too_large;
    return false;
  }

  json::value_stack stack_;
  std::size_t values_ = 0;
};

/// Whether `value` stays within `depth` levels and `budget` values. Lowers `budget`.
bool fits(const json::value& value, std::size_t depth, std::size_t& budget) {
  if (budget == 0 || (value.is_structured() && depth == 0)) return false;
  --budget;
  const auto inner_fits = [&](const json::value& inner) { return fits(inner, depth - 1, budget); };
  if (value.is_array()) return std::ranges::all_of(value.get_array(), inner_fits);
  if (!value.is_object()) return true;
  return std::ranges::all_of(value.get_object(), [&](const auto& member) { return inner_fits(member.value()); });
}

/// Returns whether the list `fits`.
bool append_snapshots(std::string& file, const json::array& list, std::string_view earlier_file, SnapshotsText& known,
                      std::size_t& budget) {
  FIRN_ASSERT(known.count <= list.size());
  if (budget <= known.values) return false;
  const std::size_t budget_before = --budget;
  budget -= known.values;
  file += '[';
  const std::size_t offset = file.size();
  file += earlier_file.substr(known.offset, known.bytes);
  for (std::size_t i = known.count; i < list.size(); ++i) {
    if (!fits(list[i], kDepthMax - 2, budget)) return false;
    if (i > 0) file += ',';
    file += json::serialize(list[i]);
  }
  known = {offset, file.size() - offset, list.size(), budget_before - budget};
  file += ']';
  return true;
}

}  // namespace

Result<json::object> parse_json_object(std::string_view text) {
  if (text.size() > kMetadataBytesMax) return invalid("The JSON document exceeds {} bytes", kMetadataBytesMax);
  json::parse_options options;
  options.max_depth = kDepthMax;
  json::basic_parser<TreeBuilder> parser(options);
  boost::system::error_code code;
  const std::size_t used = parser.write_some(false, text.data(), text.size(), code);
  if (!code && used < text.size()) code = json::error::extra_data;
  if (code) return invalid("Invalid JSON: {}", code.message());
  json::value root = parser.handler().release();
  if (!root.is_object()) return invalid("Invalid JSON: expected an object");
  return std::move(root.get_object());
}

Result<json::object> parse_metadata_file(std::string_view file) {
  if (!file.starts_with("\x1f\x8b")) return parse_json_object(file);
  const Result<std::string> plain = gunzip(file, kMetadataBytesMax);
  if (!plain) return invalid("The metadata file is not valid gzip, or exceeds {} bytes", kMetadataBytesMax);
  return parse_json_object(*plain);
}

Result<std::string> write_metadata_file(const json::object& document) {
  SnapshotsText none;
  return write_metadata_file(document, {}, none);
}

Result<std::string> write_metadata_file(const json::object& document, std::string_view earlier_file,
                                        SnapshotsText& snapshots) {
  constexpr std::size_t kRoomForCommitBytes = 8 << 10;
  std::size_t budget = kValuesMax - 1;
  std::string file;
  file.reserve(earlier_file.size() + kRoomForCommitBytes);
  file += '{';
  for (const auto& member : document) {
    if (file.size() > 1) file += ',';
    file += json::serialize(member.key()) + ':';
    const bool is_list = member.key() == "snapshots" && member.value().is_array();
    const bool fit = is_list ? append_snapshots(file, member.value().get_array(), earlier_file, snapshots, budget)
                             : fits(member.value(), kDepthMax - 1, budget);
    if (!fit) return invalid("The metadata is too large or nested too deeply");
    if (!is_list) file += json::serialize(member.value());
  }
  file += '}';
  if (file.size() > kMetadataBytesMax) {
    Error failure = invalid("The metadata would exceed {} bytes: expire some snapshots first", kMetadataBytesMax);
    failure.detail = kOverLimitDetail;
    return failure;
  }
  return file;
}

bool exceeds_metadata_limit(const Error& failure) { return failure.detail == kOverLimitDetail; }

std::uint32_t metadata_file_number(std::string_view path) {
  path.remove_prefix(path.rfind('/') + 1);
  if (path.starts_with('v')) path.remove_prefix(1);
  return parse_leading_number<std::uint32_t>(path).value_or(0);
}

}  // namespace firn::iceberg
