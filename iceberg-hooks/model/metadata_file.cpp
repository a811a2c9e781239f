#include "firn/iceberg/metadata_file.h"

#include <algorithm>
#include <array>
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_stack.hpp>
#include <charconv>
#include <utility>
#include <vector>

#include "document.h"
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

TreeSize append_history(std::string& file, const HistoryList& list) {
  TreeSize size{1, 1};
  file += '[';
  for (const HistoryItem& item : list) {
    const HistoryItem::Serialized& serialized = item.serialized();
    if (&item != list.data()) file += ',';
    file += serialized.text;
    size.add_child({serialized.values, serialized.depth});
  }
  file += ']';
  return size;
}

/// Successive files of a table begin with the same bytes, which the catalog stores once. Cleanup looks for the UUID
/// near the start.
std::ptrdiff_t rank_of(std::string_view member_text) {
  static constexpr auto kFirstMembers =
      std::to_array<std::string_view>({R"("format-version":)", R"("table-uuid":)", R"("snapshots":)"});
  const auto begins = [member_text](std::string_view start) { return member_text.starts_with(start); };
  return std::ranges::find_if(kFirstMembers, begins) - kFirstMembers.begin();
}

std::size_t text_bytes(const HistoryList& list) {
  std::size_t bytes = 2;
  for (const HistoryItem& item : list) bytes += item.serialized().text.size() + 1;
  return bytes;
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

Result<std::string> write_metadata_file(const json::object& document, const SnapshotHistory* history) {
  // The other members are serialized first, so that the file is allocated once.
  std::vector<std::pair<std::string, const HistoryList*>> members;
  TreeSize size{1, 1};
  std::size_t bytes = 2;
  for (const auto& member : document) {
    const HistoryList* const list = history ? history->member(member.key()) : nullptr;
    members.emplace_back(json::serialize(member.key()) + ':' + (list ? "" : json::serialize(member.value())), list);
    if (!list) size.add_child(measure_tree(member.value()));
    bytes += members.back().first.size() + (list ? text_bytes(*list) : 0) + 1;
  }
  if (history) std::ranges::stable_sort(members, {}, [](const auto& member) { return rank_of(member.first); });
  std::string file;
  file.reserve(bytes);
  file += '{';
  for (const auto& [start, list] : members) {
    if (file.size() > 1) file += ',';
    file += start;
    if (list) size.add_child(append_history(file, *list));
  }
  file += '}';
  if (size.values > kValuesMax || size.depth > kDepthMax) {
    return invalid("The metadata is too large or nested too deeply");
  }
  if (file.size() > kMetadataBytesMax) {
    Error failure = invalid("The metadata would exceed {} bytes: expire some snapshots first", kMetadataBytesMax);
    failure.detail = kOverLimitDetail;
    return failure;
  }
  return file;
}

bool exceeds_metadata_limit(const Error& failure) { return failure.detail == kOverLimitDetail; }

bool is_catalog_file_name(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  const std::size_t digits = name.find_first_not_of("0123456789");
  return name.ends_with(".metadata.json") && digits > 0 && digits < 10 && name[digits] == '-';
}

std::uint32_t metadata_file_number(std::string_view path) {
  path.remove_prefix(path.rfind('/') + 1);
  if (path.starts_with('v')) path.remove_prefix(1);
  return parse_leading_number<std::uint32_t>(path).value_or(0);
}

}  // namespace firn::iceberg
