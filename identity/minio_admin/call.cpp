#include "call.h"

#include <algorithm>
#include <array>
#include <boost/json/serialize.hpp>
#include <ctime>
#include <utility>

#include "firn/base/ascii.h"
#include "firn/base/json_reader.h"
#include "firn/base/try.h"
#include "firn/ldap/names.h"

namespace firn::minio_admin {
namespace {

using identity::EntityKind;

constexpr std::array kFailures{&kNoSuchUser,    &kNoSuchGroup,    &kNoSuchPolicy, &kNoSuchAccessKey,
                               &kGroupNotEmpty, &kAlreadyApplied, &kPolicyInUse,  &kNoSuchServiceAccount,
                               &kKeyTaken,      &kNotAllowed};

/// A parsed value takes up to about 100 bytes beside its text.
constexpr std::ptrdiff_t kJsonValuesMax = 1'000'000;

Error wrong_type(std::string_view name, std::string_view type) {
  return invalid("\"" + std::string(name) + "\" must be " + std::string(type) + ".");
}

Error no_such(EntityKind kind, std::string_view name) {
  return fail(kind == EntityKind::user ? kNoSuchUser : kNoSuchGroup,
              "The " + std::string(name_of(kind)) + " " + std::string(name) + " does not exist.");
}

/// Null if `text` is not JSON.
Result<json::value> parse_value(std::string_view text) {
  if (std::ranges::count_if(text, [](char c) { return c == ',' || c == '[' || c == '{'; }) > kJsonValuesMax) {
    return invalid("The JSON has too many values.");
  }
  return parse_json(text);  // At most 32 levels deep.
}

/// Drops fractions of a second.
std::optional<UnixMs> parse_time(const std::string& text) {
  std::tm fields{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &fields);
  if (rest == nullptr) return std::nullopt;
  if (*rest == '.') {
    for (++rest; *rest >= '0' && *rest <= '9';) ++rest;
  }
  std::tm zone{};
  if (strptime(rest, "%z", &zone) != text.c_str() + text.size()) return std::nullopt;
  return (UnixMs{timegm(&fields)} - zone.tm_gmtoff) * 1000;
}

}  // namespace

std::string Call::parameter(std::string_view name) const {
  const std::string* value = http.parameter(name);
  return value == nullptr ? "" : *value;
}

std::vector<std::string> Call::parameters(std::string_view name) const {
  std::vector<std::string> values;
  for (const auto& [key, value] : http.parameters) {
    if (key == name) values.push_back(value);
  }
  return values;
}

bool Call::names_caller(const std::string& name) const {
  if (name.empty() || name == http.identity.access_key) return true;
  if (caller().subject != identity::Subject::user) return false;
  if (!is_ldap || !identity::is_ldap_id(caller().id)) return name == caller().name;
  const auto is_login = [&name](const auto& key) {
    return key.first == "ldap:username" && equal_ignoring_case(key.second, name);
  };
  return equal_ignoring_case(ldap::normal_dn(name).value_or(""), caller().name) ||
         std::ranges::any_of(caller().context, is_login);
}

const identity::Entity* Call::find(const identity::View& view, EntityKind kind, std::string_view name) const {
  return is_ldap ? identity::find_ldap_entity(view, kind, name) : find_entity(view, kind, name);
}

Result<identity::Entity> Call::require(const identity::View& view, EntityKind kind, std::string_view name) const {
  if (const identity::Entity* const entity = find(view, kind, name)) return *entity;
  return no_such(kind, name);
}

Error fail(const Failure& failure, std::string message) {
  return Error{Errc::invalid_request, std::string(failure.code), std::move(message)};
}

const Failure* failure_of(const Error& error) {
  const auto* found = std::ranges::find(kFailures, error.detail, &Failure::code);
  return found == kFailures.end() ? nullptr : *found;
}

Error invalid(std::string message) { return client_error(Errc::invalid_argument, std::move(message)); }

Result<json::object> parse_object(std::string_view text) {
  TRY_LET(json::value value, parse_value(text));
  if (!value.is_object()) return invalid("Expected a JSON object.");
  return std::move(value.get_object());
}

Result<json::array> parse_list(std::string_view text) {
  TRY_LET(json::value value, parse_value(text));
  if (!value.is_array()) return invalid("Expected a JSON array.");
  return std::move(value.get_array());
}

Result<std::string> text_at(const json::object& object, std::string_view name) {
  if (find_member(object, name) && !find_string(object, name)) return wrong_type(name, "a string");
  return std::string(text_in(object, name));
}

Result<bool> flag_at(const json::object& object, std::string_view name) {
  if (find_member(object, name) && !find_boolean(object, name).has_value()) return wrong_type(name, "true or false");
  return flag_in(object, name);
}

Result<std::uint64_t> number_at(const json::object& object, std::string_view name) {
  if (find_member(object, name) && find_integer<std::int64_t>(object, name).value_or(-1) < 0) {
    return wrong_type(name, "a number from 0 to 2^63 - 1");
  }
  return number_in(object, name);
}

Result<std::vector<std::string>> texts_at(const json::object& object, std::string_view name) {
  std::vector<std::string> texts;
  const json::value* value = find_member(object, name);
  if (value == nullptr) return texts;
  if (!value->is_array()) return wrong_type(name, "a list of strings");
  for (const json::value& item : value->get_array()) {
    if (!item.is_string()) return wrong_type(name, "a list of strings");
    texts.emplace_back(item.get_string());
  }
  return texts;
}

Result<std::optional<UnixMs>> expiry_at(const json::object& object, std::string_view name) {
  constexpr UnixMs kYearOne = -62'135'596'800'000;
  TRY_LET(const std::string text, text_at(object, name));
  if (text.empty()) return std::optional<UnixMs>();
  const std::optional<UnixMs> time = parse_time(text);
  if (!time) return wrong_type(name, "a time in RFC 3339 format");
  return std::optional<UnixMs>(*time == kYearOne ? 0 : *time);
}

Result<std::optional<std::string>> policy_at(const json::object& object, std::string_view name) {
  using Policy = std::optional<std::string>;
  const json::value* value = find_member(object, name);
  if (value == nullptr) return Policy();
  if (!value->is_object()) return wrong_type(name, "a policy");
  const json::value* statements = find_member(value->get_object(), "Statement");
  if (statements != nullptr && *statements != json::array()) {
    TRY_LET(policy::MinioDocument marked, policy::from_minio(json::serialize(*value), policy::Kind::identity));
    return Policy(std::move(marked.document));
  }
  const auto is_blank = [](const auto& field) { return field.value().is_null() || field.value() == ""; };
  const bool inherits = std::ranges::all_of(
      value->get_object(), [&](const auto& field) { return field.key() == "Statement" || is_blank(field); });
  // A policy without statements allows nothing, and AWS's grammar has no such form.
  return Policy(inherits ? ""
                         : R"({"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]})");
}

Result<json::object> policy_json(std::string_view document) {
  TRY_LET(json::object object, parse_object(document));
  const json::value* const id = object.if_contains("Id");
  if (id != nullptr && *id == json::string(policy::kMinioPolicyId)) object.erase("Id");
  return object;
}

json::array to_array(const std::vector<std::string>& texts) { return json::array(texts.begin(), texts.end()); }

std::string join_names(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return text;
}

std::vector<std::string> split_names(std::string_view names) {
  std::vector<std::string> list;
  while (!names.empty()) {
    std::string_view name = names.substr(0, names.find(','));
    names.remove_prefix(std::min(names.size(), name.size() + 1));
    while (name.starts_with(' ')) name.remove_prefix(1);
    while (name.ends_with(' ')) name.remove_suffix(1);
    if (!name.empty()) list.emplace_back(name);
  }
  return list;
}

const identity::Entity* find_entity(const identity::View& view, EntityKind kind, std::string_view name) {
  const identity::Entity* entity = view.entity(kind, the_account(), name);
  return entity != nullptr && entity->name == name ? entity : nullptr;
}

const identity::ManagedPolicy* find_policy(const identity::View& view, std::string_view name) {
  const identity::ManagedPolicy* policy = view.policy_by_name(the_account(), name);
  return policy != nullptr && policy->name == name ? policy : nullptr;
}

Result<identity::Entity> entity_named(const identity::View& view, EntityKind kind, std::string_view name) {
  if (const identity::Entity* entity = find_entity(view, kind, name)) return *entity;
  return no_such(kind, name);
}

Result<identity::ManagedPolicy> policy_named(const identity::View& view, std::string_view name) {
  if (const identity::ManagedPolicy* policy = find_policy(view, name)) return *policy;
  return fail(kNoSuchPolicy, "The policy " + std::string(name) + " does not exist.");
}

}  // namespace firn::minio_admin
