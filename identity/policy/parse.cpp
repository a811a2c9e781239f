#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json/parser.hpp>
#include <boost/json/value.hpp>
#include <charconv>
#include <initializer_list>
#include <set>

#include "firn/base/ascii.h"
#include "firn/base/try.h"
#include "s3_actions.h"
#include "statement.h"

namespace firn::policy {
namespace {

namespace json = boost::json;

/// The deepest valid document: policy, statements, statement, conditions, operator, values.
constexpr std::size_t kDepthMax = 6;
constexpr std::size_t kArnFields = 6;
/// Ceph's clients leave the account of a principal empty. It then means the server's own account.
constexpr std::string_view kDefaultAccount = "000000000000";

struct Grammar {
  Kind kind = Kind::identity;
  std::string_view bucket;
  bool variables = false;
  Dialect dialect = Dialect::aws;

  /// IAM and S3 word the same error differently.
  Error error(std::string_view iam, std::string_view s3) const {
    return client_error(Errc::malformed_policy, std::string(kind == Kind::bucket ? s3 : iam));
  }
  Error error(std::string_view both) const { return error(both, both); }
  Error syntax(std::string_view s3) const { return error("Syntax errors in policy. " + std::string(s3), s3); }
};

std::size_t members_in_text(std::string_view text) {
  std::size_t members = 0;
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\\') {
      ++i;
    } else if (text[i] == '"') {
      quoted = !quoted;
    } else if (text[i] == ':' && !quoted) {
      ++members;
    }
  }
  return members;
}

std::size_t members_in(const json::value& value) {
  std::size_t members = 0;
  if (const json::object* object = value.if_object()) {
    for (const auto& member : *object) members += 1 + members_in(member.value());
  } else if (const json::array* array = value.if_array()) {
    for (const json::value& element : *array) members += members_in(element);
  }
  return members;
}

/// Adds the place of a mistake to its message.
Error at_place(const Error& failure, std::string_view place) {
  const std::string_view message = trimmed(failure.message, ".");
  return client_error(failure.code, fmt::format("{} ({}).", message, place));
}

/// Columns count bytes.
std::string line_and_column(std::string_view before) {
  return fmt::format("line {}, column {}", std::ranges::count(before, '\n') + 1,
                     before.size() - (before.rfind('\n') + 1) + 1);
}

Result<json::object> parse_document(std::string_view text, const Grammar& grammar) {
  if (text.size() > kDocumentBytesMax) return grammar.error("Policy exceeds the maximum allowed document size.");
  json::parse_options options;
  options.max_depth = kDepthMax;
  boost::system::error_code failure;
  json::parser parser({}, options);
  const std::size_t read = parser.write(text.data(), text.size(), failure);
  const Error not_json = grammar.syntax("Policies must be valid JSON and the first byte must be '{'");
  if (failure) return at_place(not_json, failure.message() + " at " + line_and_column(text.substr(0, read)));
  json::value document = parser.release();
  if (!document.is_object()) return not_json;
  // The parser keeps the last of two equal keys, which could hide a Deny from a reader.
  if (members_in(document) != members_in_text(text)) return grammar.syntax("Policy has duplicate keys");
  return std::move(document.get_object());
}

Result<> check_fields(const json::object& object, std::initializer_list<std::string_view> known,
                      const Grammar& grammar) {
  for (const auto& member : object) {
    const std::string_view name = member.key();
    if (std::ranges::find(known, name) == known.end()) return grammar.syntax("Unknown field " + std::string(name));
  }
  return {};
}

std::span<const json::value> one_or_many(const json::value& value) {
  if (const json::array* array = value.if_array()) return {array->data(), array->size()};
  return {&value, 1};
}

/// Empty unless the value is a string or a list of strings.
std::vector<std::string_view> texts_of(const json::value& value) {
  std::vector<std::string_view> texts;
  for (const json::value& element : one_or_many(value)) {
    if (!element.is_string()) return {};
    texts.emplace_back(element.get_string());
  }
  return texts;
}

/// An element such as Action, or its negation NotAction.
struct Element {
  const json::value* value = nullptr;
  bool negated = false;
};

Result<Element> element_of(const json::object& statement, const std::string& name, const Grammar& grammar) {
  const json::value* plain = statement.if_contains(name);
  const json::value* negated = statement.if_contains("Not" + name);
  if (plain != nullptr && negated != nullptr) {
    return grammar.syntax("Statement cannot have both " + name + " and Not" + name);
  }
  return Element{plain != nullptr ? plain : negated, negated != nullptr};
}

/// At most six. The last keeps its colons, and so does a variable.
std::vector<std::string_view> fields_of(std::string_view arn) {
  std::vector<std::string_view> fields;
  for (std::size_t i = 0; i < arn.size() && fields.size() + 1 < kArnFields;) {
    if (arn[i] == ':') {
      fields.push_back(arn.substr(0, i));
      arn.remove_prefix(i + 1);
      i = 0;
    } else {
      i = arn.substr(i).starts_with("${") ? arn.find('}', i) : i + 1;
    }
  }
  fields.push_back(arn);
  return fields;
}

bool is_account(std::string_view text) {
  return text.size() == kDefaultAccount.size() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

bool add_principal_arn(std::string_view type, std::string_view text, Principals& principals) {
  const std::vector<std::string_view> fields = fields_of(text);
  if (fields.size() != kArnFields || fields[0] != "arn" || fields[1] != "aws" || !fields[3].empty()) return false;
  const std::string account(fields[4].empty() ? kDefaultAccount : fields[4]);
  const std::string_view service = fields[2], name = fields[5];
  if (!is_account(account) || name.ends_with('/')) return false;
  std::string arn = "arn:aws:" + std::string(service) + "::" + account + ":" + std::string(name);
  if (type == "Federated") {
    principals.providers.push_back(std::move(arn));
    return service == "iam" && (name.starts_with("oidc-provider/") || name.starts_with("saml-provider/"));
  }
  if (service == "iam" && name == "root") {
    principals.accounts.push_back(account);
    return true;
  }
  principals.arns.push_back(std::move(arn));
  if (service == "iam") return name.starts_with("user/") || name.starts_with("role/");
  return service == "sts" && (name.starts_with("assumed-role/") || name.starts_with("federated-user/"));
}

bool add_principal(std::string_view type, std::string_view text, Principals& principals) {
  if (type == "AWS" && text == "*") {
    principals.everyone = true;
    return true;
  }
  if (text.empty() || text.find_first_of("*?") != std::string_view::npos) return false;
  if (type == "CanonicalUser") {
    principals.canonical_ids.emplace_back(text);
  } else if (type == "AWS" && is_account(text)) {
    principals.accounts.emplace_back(text);
  } else if (type == "Federated" && !text.starts_with("arn:")) {
    principals.providers.emplace_back(text);
  } else if (type == "AWS" || type == "Federated") {
    return add_principal_arn(type, text, principals);
  } else {
    return type == "Service";
  }
  return true;
}

Result<> parse_principals(const json::object& object, const Grammar& grammar, Statement& statement) {
  TRY_LET(const Element element, element_of(object, "Principal", grammar));
  if (grammar.kind == Kind::identity) {
    if (element.value != nullptr) return grammar.error("Policy document should not specify a principal.");
    return {};
  }
  if (element.value == nullptr) return grammar.error("Missing required field Principal");
  if (element.negated && (grammar.kind == Kind::trust || statement.effect == Effect::allow)) {
    return grammar.error("Has prohibited field NotPrincipal", "NotPrincipal cannot be used with the effect Allow");
  }
  Principals& principals = statement.principals;
  principals.negated = element.negated;
  if (const json::string* text = element.value->if_string(); text != nullptr && *text == "*") {
    principals.everyone = true;
    return {};
  }
  const json::object* types = element.value->if_object();
  if (types == nullptr || types->empty()) return grammar.error("Invalid principal in policy");
  for (const auto& member : *types) {
    const std::vector<std::string_view> names = texts_of(member.value());
    const auto add = [&](std::string_view name) { return add_principal(member.key(), name, principals); };
    if (names.empty() || !std::ranges::all_of(names, add)) return grammar.error("Invalid principal in policy");
  }
  return {};
}

bool is_action(std::string_view lower) {
  if (lower == "*") return true;
  const std::size_t colon = lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-");
  if (colon == 0 || colon == std::string_view::npos || lower[colon] != ':' || colon + 1 == lower.size()) return false;
  return lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_*?", colon + 1) == std::string_view::npos;
}

bool applies_to(Kind kind, std::string_view lower, const Pattern& action) {
  if (kind == Kind::identity || lower == "*") return true;
  if (kind == Kind::trust) return lower.starts_with("sts:");
  return lower.starts_with("s3tables:") || std::ranges::any_of(kS3Actions, [&](std::string_view known) {
           return matches(action.symbols(), lower_case(known));
         });
}

Result<> parse_actions(const json::object& object, const Grammar& grammar, Statement& statement) {
  TRY_LET(const Element element, element_of(object, "Action", grammar));
  const auto names = element.value != nullptr ? texts_of(*element.value) : std::vector<std::string_view>();
  if (names.empty()) return grammar.error("Policy statement must contain actions.", "Missing required field Action");
  statement.not_action = element.negated;
  for (const std::string_view name : names) {
    const std::string lower = lower_case(name);
    if (!is_action(lower)) {
      return grammar.error(
          "Actions/Conditions must be prefaced by a vendor, e.g., iam, sdb, ec2, etc. Invalid action: " +
              std::string(name),
          "Policy has invalid action: " + std::string(name));
    }
    statement.actions.push_back(*Pattern::parse(lower, {.wildcards = true}));
    if (!applies_to(grammar.kind, lower, statement.actions.back())) {
      return grammar.error("AssumeRole policy may only specify STS AssumeRole actions.",
                           "Policy has invalid action: " + std::string(name));
    }
    if (grammar.dialect == Dialect::minio && lower == "s3:getobjectversion") {
      statement.actions.push_back(Pattern::parse("s3:getobject", {}).value_or(Pattern()));
    }
  }
  return {};
}

bool has_only_services(const Statement& statement, std::initializer_list<std::string_view> services) {
  return !statement.not_action && std::ranges::all_of(statement.actions, [&](const Pattern& action) {
    const std::string prefix = action.literal_prefix();
    return std::ranges::any_of(services, [&](std::string_view service) { return prefix.starts_with(service); });
  });
}

/// Whether the pattern can match the bucket, one of its objects or one of its tables.
bool reaches_bucket(const Pattern& pattern, std::string_view bucket) {
  const std::string prefix = pattern.literal_prefix();
  return std::ranges::any_of(std::array{"arn:aws:s3:::", "arn:aws:s3tables:::bucket/"}, [&](const char* head) {
    const std::string arn = head + std::string(bucket);
    return prefix.starts_with(arn + "/") || matches_arn(pattern.symbols(), arn) ||
           matches_arn(pattern.symbols(), arn + "/", Extent::some_below);
  });
}

Result<Pattern> parse_resource(std::string_view text, const Grammar& grammar) {
  if (text == "*") return *Pattern::parse(text, {.wildcards = true});
  const auto invalid = [&](std::string_view why) {
    return grammar.error("Resource " + std::string(text) + std::string(why), "Policy has invalid resource");
  };
  std::vector<std::string_view> fields = fields_of(text);
  if (fields.size() < 2 || fields[0] != "arn") return invalid(" must be in ARN format or \"*\".");
  if (fields[1] != "aws" && fields[1] != "*" && fields[1] != "minio") return invalid(" has an invalid partition.");
  std::string complete(text);
  for (; fields.size() < kArnFields; fields.emplace_back("*")) complete += ":*";  // As IAM does.
  // The ARNs of buckets and tables have no region or account, so a Deny that named one would never apply.
  const auto is_blank = [](std::string_view field) { return field.empty() || field == "*"; };
  const bool in_bucket = fields[2] == "s3tables" || (fields[2] == "s3" && !fields[5].starts_with("accesspoint/"));
  if (in_bucket && !is_blank(fields[3])) return invalid(" can not contain region information.");
  if (in_bucket && !is_blank(fields[4])) return invalid(" cannot contain an account id.");
  std::optional<Pattern> pattern = Pattern::parse(complete, {.wildcards = true, .variables = grammar.variables});
  if (!pattern) return invalid(" has a malformed policy variable.");
  if (grammar.kind == Kind::bucket && !reaches_bucket(*pattern, grammar.bucket)) return invalid("");
  return std::move(*pattern);
}

Result<> parse_resources(const json::object& object, const Grammar& grammar, Statement& statement) {
  TRY_LET(const Element element, element_of(object, "Resource", grammar));
  std::vector<std::string_view> names;
  const bool needs_no_resource = has_only_services(statement, {"admin:", "firn:", "kms:", "sts:"});
  const bool is_ignored = needs_no_resource && grammar.dialect == Dialect::minio;
  if (element.value != nullptr && !is_ignored) {
    if (grammar.kind == Kind::trust) return grammar.error("Has prohibited field Resource");
    names = texts_of(*element.value);
  } else if (grammar.kind == Kind::trust || needs_no_resource) {
    names = {"*"};  // MinIO's policies name no resource for these services.
  }
  if (names.empty()) {
    return grammar.error("Policy statement must contain resources.", "Missing required field Resource");
  }
  statement.not_resource = element.negated && !is_ignored;
  const bool administers = has_only_services(statement, {"admin:", "firn:"});
  for (const std::string_view name : names) {
    // MinIO's policies write the whole server in this way.
    TRY_LET(Pattern pattern, parse_resource(administers && name == "arn:aws:s3:::*" ? "*" : name, grammar));
    statement.resources.push_back(std::move(pattern));
  }
  return {};
}

std::optional<std::string> scalar_text(const json::value& value) {
  if (value.is_string()) return std::string(value.get_string());
  if (value.is_bool()) return value.get_bool() ? "true" : "false";
  if (value.is_int64()) return std::to_string(value.get_int64());
  if (value.is_uint64()) return std::to_string(value.get_uint64());
  if (!value.is_double()) return std::nullopt;
  std::array<char, 32> digits{};
  return std::string(digits.data(),
                     std::to_chars(digits.data(), digits.data() + digits.size(), value.get_double()).ptr);
}

Result<> parse_conditions(const json::value& element, const Grammar& grammar, Statement& statement) {
  if (!element.is_object()) return grammar.syntax("Invalid Condition");
  for (const auto& block : element.get_object()) {
    const std::string name(block.key());
    if (!Condition::is_operator(name)) return grammar.error("Invalid Condition type : " + name);
    if (!block.value().is_object()) return grammar.syntax("Invalid Condition");
    for (const auto& member : block.value().get_object()) {
      std::vector<std::string> values;
      for (const json::value& value : one_or_many(member.value())) {
        std::optional<std::string> text = scalar_text(value);
        if (!text) return grammar.syntax("Invalid Condition");
        values.push_back(std::move(*text));
      }
      TRY_LET(Condition condition, Condition::parse(name, member.key(), values, grammar.variables, grammar.dialect));
      statement.conditions.push_back(std::move(condition));
    }
  }
  return {};
}

Result<Statement> parse_statement(const json::value& value, const Grammar& grammar) {
  if (!value.is_object()) return grammar.syntax("Statement is not well formed");
  const json::object& object = value.get_object();
  TRY(check_fields(
      object,
      {"Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition"},
      grammar));
  Statement statement;
  if (const json::value* sid = object.if_contains("Sid")) {
    if (!sid->is_string()) return grammar.syntax("Invalid Sid");
    statement.sid = sid->get_string();
  }
  const json::value* effect = object.if_contains("Effect");
  if (effect == nullptr || !effect->is_string()) return grammar.syntax("Missing required field Effect");
  const std::string_view name = effect->get_string();
  if (name != "Allow" && name != "Deny") return grammar.syntax("Invalid effect: " + std::string(name));
  statement.effect = name == "Allow" ? Effect::allow : Effect::deny;
  TRY(parse_principals(object, grammar, statement));
  TRY(parse_actions(object, grammar, statement));
  TRY(parse_resources(object, grammar, statement));
  if (const json::value* conditions = object.if_contains("Condition")) {
    TRY(parse_conditions(*conditions, grammar, statement));
  }
  return statement;
}

}  // namespace

Result<json::object> parse_policy_json(std::string_view json, Kind kind) {
  return parse_document(json, {.kind = kind});
}

Result<Statements> parse_statements(std::string_view text, Kind kind, std::string_view bucket) {
  Grammar grammar{.kind = kind, .bucket = bucket};
  TRY_LET(const json::object document, parse_document(text, grammar));
  TRY(check_fields(document, {"Version", "Id", "ID", "Statement"}, grammar));  // MinIO writes "ID".
  for (const auto& member : document) {
    if (member.key() != "Statement" && !member.value().is_string()) return grammar.syntax("Invalid policy syntax.");
  }
  const json::value* const id = document.if_contains("Id");
  if (kind != Kind::trust && id != nullptr && id->get_string() == kMinioPolicyId) grammar.dialect = Dialect::minio;
  if (const json::value* version = document.if_contains("Version")) {
    const std::string_view date = version->get_string();
    grammar.variables = date == "2012-10-17";
    if (!grammar.variables && date != "2008-10-17" && !date.empty()) {  // MinIO writes an absent version as "".
      return grammar.syntax("The policy must contain a valid version string");
    }
  }
  const json::value* list = document.if_contains("Statement");
  if (list == nullptr) return grammar.syntax("Missing required field Statement");
  std::vector<Statement> statements;
  statements.reserve(one_or_many(*list).size());
  std::set<std::string> sids;
  for (const json::value& value : one_or_many(*list)) {
    Result<Statement> statement = parse_statement(value, grammar);
    if (statement && kind != Kind::bucket && !statement->sid.empty() && !sids.insert(statement->sid).second) {
      statement = grammar.error("Statement IDs (SID) in a single policy must be unique.");
    }
    if (!statement) return at_place(statement.error(), fmt::format("statement {}", statements.size() + 1));
    statements.push_back(*std::move(statement));
  }
  if (statements.empty()) return grammar.syntax("Could not parse the policy: Statement is empty!");
  return Statements{grammar.dialect, std::move(statements), id != nullptr && id->get_string() == kResourcePolicyId};
}

}  // namespace firn::policy
