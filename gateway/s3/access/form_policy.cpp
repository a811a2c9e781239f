#include "s3/access/form_policy.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <boost/json/value.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "firn/base/ascii.h"
#include "firn/base/digest.h"
#include "firn/base/json_reader.h"
#include "firn/base/time_formats.h"
#include "firn/base/try.h"
#include "s3/error_elements.h"
#include "s3/ranges.h"

namespace firn::gateway {
namespace {

namespace json = boost::json;
using boost::beast::iequals;

/// These fields need no condition.
constexpr auto kExemptFields =
    std::to_array<std::string_view>({"awsaccesskeyid", "policy", "signature", "x-amz-signature"});

struct Condition {
  std::string field;  ///< In any letter case.
  std::string value;
  bool is_prefix = false;
};

struct FormPolicy {
  UnixMs expires_ms = 0;
  std::vector<Condition> conditions;
  LengthRange lengths;
};

Error invalid_policy(std::string_view reason) {
  return client_error(Errc::invalid_policy_document, "Invalid Policy: " + std::string(reason));
}

Error denied(const std::string& reason) {
  return client_error(Errc::access_denied, "Invalid according to Policy: " + reason);
}

std::optional<std::uint64_t> length_of(const json::value& value) {
  if (value.is_string()) return parse_decimal(value.get_string().subview());
  if (value.is_uint64()) return value.get_uint64();
  if (value.is_int64() && value.get_int64() >= 0) return static_cast<std::uint64_t>(value.get_int64());
  return std::nullopt;
}

/// ["eq", "$key", "a"], ["starts-with", "$key", "a"] or ["content-length-range", 1, 2].
Result<> add_operation(const json::array& parts, FormPolicy& policy) {
  if (parts.size() != 3 || !parts[0].is_string()) return invalid_policy("A condition must have three elements.");
  const std::string_view operation = parts[0].get_string().subview();
  if (iequals(operation, "content-length-range")) {
    const auto low = length_of(parts[1]);
    const auto high = length_of(parts[2]);
    if (!low || !high) return invalid_policy("The bounds of content-length-range must be non-negative integers.");
    policy.lengths = {std::max(policy.lengths.bytes_min, *low), std::min(policy.lengths.bytes_max, *high)};
    return Unit{};
  }
  const bool is_prefix = iequals(operation, "starts-with");
  if (!is_prefix && !iequals(operation, "eq")) return invalid_policy("Unknown operation in a condition.");
  if (!parts[1].is_string() || !parts[1].get_string().starts_with('$') || !parts[2].is_string()) {
    return invalid_policy("A condition must name a field with '$', and have a string as its value.");
  }
  policy.conditions.push_back(
      {std::string(parts[1].get_string().subview(1)), std::string(parts[2].get_string().subview()), is_prefix});
  return Unit{};
}

Result<> add_condition(const json::value& condition, FormPolicy& policy) {
  if (condition.is_array()) return add_operation(condition.get_array(), policy);
  const json::object* simple = condition.if_object();
  if (simple == nullptr || simple->size() != 1 || !simple->begin()->value().is_string()) {
    return invalid_policy("A simple condition must have exactly one property, with a string as its value.");
  }
  policy.conditions.push_back(
      {std::string(simple->begin()->key()), std::string(simple->begin()->value().get_string().subview()), false});
  return Unit{};
}

Result<FormPolicy> parse_policy(std::string base64) {
  std::erase_if(base64, [](char c) { return c == '\r' || c == '\n' || c == ' '; });
  std::string text;
  if (!from_base64(base64, text)) return invalid_policy("Invalid 'Base64' encoding.");
  json::parse_options options;
  options.max_depth = 4;
  options.allow_trailing_commas = true;  // AWS's own examples have them.
  const json::value root = parse_json(text, options);
  if (!root.is_object()) return invalid_policy("Invalid JSON.");
  const json::value* expiration = root.get_object().if_contains("expiration");
  const json::value* conditions = root.get_object().if_contains("conditions");
  if (expiration == nullptr || !expiration->is_string()) return invalid_policy("Policy missing expiration.");
  if (conditions == nullptr || !conditions->is_array()) return invalid_policy("Policy missing conditions.");
  if (root.get_object().size() != 2) return invalid_policy("Unexpected property.");
  const auto expires_ms = parse_rfc3339(expiration->get_string().subview());
  if (!expires_ms) return invalid_policy("Invalid 'expiration' value.");
  FormPolicy policy{.expires_ms = *expires_ms};
  for (const json::value& condition : conditions->get_array()) TRY(add_condition(condition, policy));
  return policy;
}

/// Browsers use the last type of a list, so a prefix must hold for each item of Content-Type.
bool holds(const Condition& condition, std::string_view value) {
  if (!condition.is_prefix) return value == condition.value;
  if (!iequals(condition.field, "content-type")) return value.starts_with(condition.value);
  while (true) {
    const std::size_t comma = value.find(',');
    if (!trimmed(value.substr(0, comma)).starts_with(condition.value)) return false;
    if (comma == std::string_view::npos) return true;
    value.remove_prefix(comma + 1);
  }
}

/// An absent field counts as empty. The bucket is that of the URL, whatever a field says.
std::string_view value_of(const Condition& condition, const FormHead& form, std::string_view bucket) {
  if (iequals(condition.field, "bucket")) return bucket;
  const auto found =
      std::ranges::find_if(form.fields, [&](const auto& it) { return iequals(it.first, condition.field); });
  return found == form.fields.end() ? std::string_view() : std::string_view(found->second);
}

Result<> check_covered(const FormPolicy& policy, std::string_view field) {
  if (field.starts_with("x-ignore-") || std::ranges::find(kExemptFields, field) != kExemptFields.end()) return Unit{};
  if (std::ranges::any_of(policy.conditions, [field](const Condition& it) { return iequals(it.field, field); })) {
    return Unit{};
  }
  return denied("Extra input fields: " + std::string(field));
}

}  // namespace

Result<> LengthRange::check(std::uint64_t bytes) const {
  if (bytes > bytes_max) {
    return with_elements(error(Errc::entity_too_large),
                         {{"ProposedSize", std::to_string(bytes)}, {"MaxSizeAllowed", std::to_string(bytes_max)}});
  }
  if (bytes >= bytes_min) return Unit{};
  return with_elements(error(Errc::entity_too_small),
                       {{"ProposedSize", std::to_string(bytes)}, {"MinSizeAllowed", std::to_string(bytes_min)}});
}

Result<LengthRange> check_form_policy(const FormHead& form, std::string_view bucket, UnixMs now_ms) {
  TRY_LET(const FormPolicy policy, parse_policy(std::string(form.value("policy"))));
  if (now_ms > policy.expires_ms) return denied("Policy expired.");
  for (const Condition& condition : policy.conditions) {
    // The message omits the value, which may be a token or a key.
    if (!holds(condition, value_of(condition, form, bucket)))
      return denied("Policy Condition failed: $" + condition.field);
  }
  TRY(check_covered(policy, "bucket"));
  for (const auto& [name, value] : form.fields) TRY(check_covered(policy, name));
  return policy.lengths;
}

}  // namespace firn::gateway
