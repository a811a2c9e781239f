#include "identity_commands.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <fstream>
#include <sstream>
#include <utility>

#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "firn/config/text_file.h"
#include "firn/gateway/admin.h"
#include "firn/objects/names.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

namespace json = boost::json;

std::string format_value(const json::value& value) {
  if (value.is_string()) return printable(value.get_string());
  if (value.is_bool()) return value.get_bool() ? "yes" : "no";
  std::string text;
  if (value.is_array()) {
    for (const json::value& item : value.get_array()) text += (text.empty() ? "" : ", ") + format_value(item);
  } else if (value.is_object()) {
    for (const auto& member : value.get_object()) text += (text.empty() ? "" : ", ") + printable(member.key());
  } else if (value.is_number()) {
    text = json::serialize(value);
  }
  return text;
}

std::string format_field(const json::object& record, std::string_view member) {
  std::string text;
  if (member.ends_with("_unix_ms")) {
    const auto seconds = static_cast<std::time_t>(number_in(record, member) / 1000);
    if (seconds != 0) text = fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(seconds));
  } else if (const json::value* value = record.if_contains(member)) {
    text = format_value(*value);
  }
  return text.empty() ? "-" : text;
}

}  // namespace

Result<std::string> path_of_name(std::string_view collection, const std::string& name) {
  if (name.empty() || name.find('/') != std::string::npos) return usage("a name must not be empty or contain '/'");
  return std::string(collection) + "/" + name;
}

AdminClient::Parameters account_parameter(const Arguments& arguments) {
  const std::string& account = arguments.text("--account");
  return account.empty() ? AdminClient::Parameters() : AdminClient::Parameters{{"account", account}};
}

Result<json::object> call_in_account(const Arguments& arguments, const Environment& environment,
                                     const std::string& method, const Result<std::string>& path,
                                     const json::object& body) {
  if (!path) return path.error();
  TRY_LET(const AdminClient server, connect(arguments, environment));
  return server.call(method, *path, account_parameter(arguments), body.empty() ? "" : json::serialize(body));
}

Result<std::string> read_request_file(const std::string& file) {
  std::ifstream stream(file, std::ios::binary);
  std::string text(gateway::kAdminBodyBytesMax + 1, '\0');
  stream.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(stream.gcount()));
  if (text.empty() || stream.bad()) return usage(file + " is empty or unreadable");
  if (text.size() > gateway::kAdminBodyBytesMax) {
    return usage(file + " is larger than " + format_bytes(gateway::kAdminBodyBytesMax));
  }
  return text;
}

Result<std::string> read_request_text(const std::string& file) {
  TRY_LET(const std::string bytes, read_request_file(file));
  Result<std::string> text = config::decode_text(bytes);
  if (!text) return usage(file + ": " + text.error().message);
  if (!objects::is_utf8(*text)) return usage(file + " is not UTF-8 or UTF-16 text. Save it as UTF-8.");
  return text;
}

Result<std::uint64_t> seconds_of(const Arguments& arguments, std::string_view option) {
  const auto seconds = config::parse_duration(arguments.text(option));
  if (!seconds || *seconds == 0) return usage(std::string(option) + " must be a duration such as 12h or 90d");
  return *seconds;
}

json::array to_array(const std::vector<std::string>& texts) { return json::array(texts.begin(), texts.end()); }

std::string format_rows(const json::object& result, std::string_view member, std::span<const Field> columns) {
  const json::array rows = array_at(result, member);
  if (rows.empty()) return fmt::format("There are no {}.\n", member);
  std::vector<std::string> head;
  for (const Field& column : columns) head.emplace_back(column.label);
  Table table(std::move(head));
  for (const json::value& row : rows) {
    std::vector<std::string> cells;
    for (const Field& column : columns) cells.push_back(format_field(row.as_object(), column.member));
    table.add(std::move(cells));
  }
  return table.text();
}

std::string format_record(const json::object& record, std::span<const Field> lines) {
  std::string text;
  for (const auto& [label, member] : lines) {
    if (record.contains(member)) text += fmt::format("{:<17}{}\n", label, format_field(record, member));
  }
  return text;
}

std::string format_warnings(const json::object& result) {
  std::string text;
  for (const json::value& warning : array_at(result, "warnings")) text += "Warning: " + format_value(warning) + "\n";
  return text;
}

std::string format_keys(const json::object& result) {
  constexpr Field kColumns[]{{"ACCESS KEY", "access_key"},  {"USER", "user"},
                             {"ENABLED", "enabled"},        {"SERVICE ACCOUNT", "service_account"},
                             {"POLICY", "has_policy"},      {"EXPIRES", "expires_unix_ms"},
                             {"DESCRIPTION", "description"}};
  return format_rows(result, "keys", kColumns);
}

std::string format_document(const json::object& record, std::string_view member) {
  const json::value* document = record.if_contains(member);
  if (document == nullptr || document->as_string().empty()) return {};
  std::istringstream lines{std::string(document->as_string())};
  std::string text = "\n";
  for (std::string line; std::getline(lines, line);) {
    // JSON has these only as white space.
    std::erase(line, '\r');
    std::ranges::replace(line, '\t', ' ');
    text += printable(line) + "\n";
  }
  return text;
}

std::string format_new_key(const json::object& result) {
  if (!result.contains("secret_key")) return {};
  return fmt::format("Access key: {}\nSecret key: {}\nThe secret key is shown only once.\n",
                     text_at(result, "access_key"), text_at(result, "secret_key"));
}

}  // namespace firn::cli
