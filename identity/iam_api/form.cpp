#include "form.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/locale/utf.hpp>
#include <set>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/numbers.h"
#include "firn/base/percent_decoding.h"
#include "firn/base/try.h"

namespace firn::iam_api {
namespace {

constexpr std::size_t kNameBytesMax = 128;

bool is_name_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("_+=,.@-").find(c) != std::string_view::npos;
}

bool is_name(std::string_view text) { return std::ranges::all_of(text, is_name_character); }
bool is_printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < '\x7f'; });
}
bool is_path_prefix(std::string_view text) { return text.starts_with('/') && is_printable(text); }
bool is_path(std::string_view text) { return is_path_prefix(text) && text.ends_with('/'); }
bool is_arn(std::string_view text) { return text.starts_with("arn:") && std::ranges::count(text, ':') >= 5; }
bool is_flag(std::string_view text) { return text == "true" || text == "false"; }

struct Rule {
  std::string_view name;
  std::size_t bytes_min, bytes_max;
  bool (*is_valid)(std::string_view) = nullptr;
  std::string_view constraint = {};
};

constexpr std::string_view kNameConstraint = "satisfy regular expression pattern: [\\w+=,.@-]+";
constexpr std::string_view kPathConstraint = "begin and end with / and contain only printable ASCII characters";

// The names of existing records have no pattern, because MinIO's admin API allows more characters than AWS.
constexpr auto kRules = std::to_array<Rule>({
    {"AccessKeyId", 1, 128},
    {"ClientID", 1, 255},
    {"Description", 0, 1000},
    {"ExternalId", 0, 1224, is_printable, "contain only printable ASCII characters"},
    {"GroupName", 1, 1024},
    {"LDAPPassword", 1, 1024},
    {"LDAPUsername", 1, 256},
    {"NewPath", 1, 512, is_path, kPathConstraint},
    {"OnlyAttached", 4, 5, is_flag, "be true or false"},
    {"OpenIDConnectProviderArn", 20, 2048, is_arn, "be an ARN"},
    {"Path", 1, 512, is_path, kPathConstraint},
    {"PathPrefix", 1, 512, is_path_prefix, "begin with /"},
    {"PermissionsBoundary", 20, 2048, is_arn, "be an ARN"},
    {"PolicyArn", 20, 2048, is_arn, "be an ARN"},
    {"PolicyName", 1, 128},
    {"RoleArn", 0, 2048},
    {"RoleName", 1, 64},
    {"SetAsDefault", 4, 5, is_flag, "be true or false"},
    {"SourceIdentity", 2, 64, is_name, kNameConstraint},
    {"Token", 4, 20'000},
    {"Url", 1, 255, is_printable, "contain only printable ASCII characters"},
    {"UserName", 1, 1024},
    {"WebIdentityToken", 4, 20'000},
});

Result<> check_rule(const Rule& rule, std::string_view value) {
  if (value.size() < rule.bytes_min || value.size() > rule.bytes_max) {
    return invalid_parameter(rule.name, fmt::format("have a length from {} to {}", rule.bytes_min, rule.bytes_max));
  }
  if (rule.is_valid != nullptr && !rule.is_valid(value)) return invalid_parameter(rule.name, rule.constraint);
  return Unit{};
}

bool is_xml_text(std::string_view text) {
  namespace utf = boost::locale::utf;
  for (auto at = text.begin(); at != text.end();) {
    const utf::code_point point = utf::utf_traits<char>::decode(at, text.end());
    if (point == utf::illegal || point == utf::incomplete || point == 0xFFFE || point == 0xFFFF) return false;
    if (point < ' ' && point != '\t' && point != '\n' && point != '\r') return false;
  }
  return true;
}

std::size_t count_characters(std::string_view utf8) {
  return static_cast<std::size_t>(std::ranges::count_if(utf8, [](char c) { return (c & 0xC0) != 0x80; }));
}

Error malformed(std::string message) { return client_error(Errc::validation_error, std::move(message)); }

Result<std::string> decode(std::string_view text) {
  if (auto decoded = percent_decoded(text, PlusSign::space)) return std::move(*decoded);
  return malformed("The request has an invalid percent escape.");
}

/// Removes and returns the text before the first separator.
std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view head = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), head.size() + 1));
  return head;
}

}  // namespace

Error invalid_parameter(std::string_view name, std::string_view constraint) {
  return malformed(fmt::format(
      "1 validation error detected: Value at '{}' failed to satisfy constraint: Member must {}", name, constraint));
}

Result<> check_name(std::string_view parameter, std::string_view name, std::size_t bytes_max) {
  return check_rule({parameter, 1, bytes_max, is_name, kNameConstraint}, name);
}

Result<Form> Form::parse(std::string_view body, const Pairs& query) {
  if (body.size() > kFormBytesMax) return malformed("The request is too long.");
  Form form;
  for (const auto& [name, value] : query) TRY(form.add(name, value));
  while (!body.empty()) {
    std::string_view field = take_until(body, '&');
    if (field.empty()) continue;
    TRY_LET(std::string name, decode(take_until(field, '=')));
    TRY_LET(std::string value, decode(field));
    TRY(form.add(std::move(name), std::move(value)));
  }
  return form;
}

Result<> Form::add(std::string name, std::string value) {
  if (name.size() > kNameBytesMax) return malformed("The name of a parameter is too long.");
  if (!is_xml_text(name) || !is_xml_text(value)) {
    return malformed("A parameter has a control character, or is not UTF-8.");
  }
  if (const auto known = fields_.find(name); known != fields_.end()) {
    if (known->second != value) return malformed(fmt::format("The parameter {} has two values.", name));
    return Unit{};
  }
  if (fields_.size() == kFormFieldsMax) return malformed("The request has too many parameters.");
  fields_.emplace(std::move(name), std::move(value));
  return Unit{};
}

Result<> Form::restrict_to(std::string_view names) {
  std::set<std::string_view> accepted;
  while (!names.empty()) {
    std::string_view name = take_until(names, ' ');
    if (name.starts_with('?')) {
      name.remove_prefix(1);
    } else if (!has(name) && count_with_prefix(fmt::format("{}.", name)) == 0) {
      return invalid_parameter(name, "not be null");
    }
    accepted.insert(name);
  }
  std::erase_if(fields_, [&](const auto& field) {
    return !accepted.contains(std::string_view(field.first).substr(0, field.first.find('.')));
  });
  for (const Rule& rule : kRules) {
    if (accepted.contains(rule.name) && (has(rule.name) || count_with_prefix(fmt::format("{}.", rule.name)) > 0)) {
      TRY(check_rule(rule, text(rule.name)));
    }
  }
  return Unit{};
}

bool Form::has(std::string_view name) const { return fields_.contains(name); }

std::string Form::text(std::string_view name, std::string_view otherwise) const {
  const auto field = fields_.find(name);
  return field == fields_.end() ? std::string(otherwise) : field->second;
}

Result<std::uint32_t> Form::number(std::string_view name, std::uint32_t min, std::uint32_t max,
                                   std::uint32_t otherwise) const {
  if (!has(name)) return otherwise;
  const auto value = parse_number<std::uint32_t>(text(name));
  if (!value || *value < min || *value > max) {
    return invalid_parameter(name, fmt::format("be a number from {} to {}", min, max));
  }
  return *value;
}

std::size_t Form::count_with_prefix(const std::string& prefix) const {
  std::size_t count = 0;
  for (auto at = fields_.lower_bound(prefix); at != fields_.end() && at->first.starts_with(prefix); ++at) ++count;
  return count;
}

Result<std::vector<std::string>> Form::list(std::string_view name, std::string_view suffix) const {
  std::vector<std::string> values;
  for (;;) {
    const auto field = fields_.find(fmt::format("{}.member.{}{}", name, values.size() + 1, suffix));
    if (field == fields_.end()) break;
    values.push_back(field->second);
  }
  // Skipping a misspelled member of PolicyArns would give a session more rights than its caller asked for.
  if (!text(name).empty() || values.size() != count_with_prefix(fmt::format("{}.", name))) {
    return invalid_parameter(name, fmt::format("be a list: {0}.member.1{1}, {0}.member.2{1}", name, suffix));
  }
  return values;
}

bool Form::has_cased_tags() const { return has("PolicyName") || has("PolicyArn"); }

Result<Pairs> Form::tags() const {
  Pairs tags;
  std::set<std::string> keys;
  for (;;) {
    const std::string member = fmt::format("Tags.member.{}", tags.size() + 1);
    if (!has(member + ".Key")) break;
    if (!has(member + ".Value")) return invalid_parameter(member + ".Value", "not be null");
    const auto& [key, value] = tags.emplace_back(text(member + ".Key"), text(member + ".Value"));
    if (key.empty() || count_characters(key) > 128 || count_characters(value) > 256) {
      return invalid_parameter(member, "have a key of 1 to 128 characters and a value of at most 256");
    }
    if (lower_case(key).starts_with("aws:")) {
      return client_error(Errc::invalid_argument, "Tag keys beginning with aws: are reserved for system use.");
    }
    if (!keys.insert(has_cased_tags() ? key : lower_case(key)).second) {
      return client_error(Errc::invalid_argument,
                          "Duplicate tag keys found. Please note that Tag keys are case insensitive.");
    }
  }
  if (!text("Tags").empty() || 2 * tags.size() != count_with_prefix("Tags.")) {
    return invalid_parameter("Tags", "be a list: Tags.member.1.Key, Tags.member.1.Value");
  }
  if (tags.size() > kTagsMax) return invalid_parameter("Tags", fmt::format("have at most {} members", kTagsMax));
  return tags;
}

}  // namespace firn::iam_api
