#include <fmt/format.h>

#include <string>

#include "firn/base/numbers.h"
#include "firn/base/try.h"
#include "firn/config/quantities.h"
#include "identity_commands.h"
#include "json_fields.h"
#include "request.h"
#include "text.h"

namespace firn::cli {
namespace {

constexpr Option kLimitedBucket{"BUCKET", Option::Kind::text, "", "The bucket."};
constexpr Option kLimitedUser{"--user", Option::Kind::text, "USER", "A user, in place of a bucket."};
constexpr Option kLimitedGroup{"--group", Option::Kind::text, "GROUP", "A group, whose members share the limit."};
constexpr Option kLimitClearOptions[]{kLimitedBucket, kLimitedUser, kLimitedGroup, kAccountOption};
constexpr Option kLimitSetOptions[]{
    kLimitedBucket,
    kLimitedUser,
    kLimitedGroup,
    limiting({"--requests", Option::Kind::text, "N", "Requests a second. 0: no limit."}),
    limiting(
        {"--bytes", Option::Kind::text, "SIZE", "Bytes a second in both directions, such as 100MiB. 0: no limit."}),
    kAccountOption};

Result<std::string> limit_path(const Arguments& arguments) {
  const std::string &bucket = arguments.text("BUCKET"), &user = arguments.text("--user"),
                    &group = arguments.text("--group");
  if (int{!bucket.empty()} + int{!user.empty()} + int{!group.empty()} != 1) {
    return usage("name one BUCKET, --user or --group");
  }
  if (!bucket.empty()) return path_of_name("limits/buckets", bucket);
  return user.empty() ? path_of_name("limits/groups", group) : path_of_name("limits/users", user);
}

Result<boost::json::object> request_limit_set(const Arguments& arguments, const Environment& environment) {
  TRY_LET(const std::string path, limit_path(arguments));
  AdminClient::Parameters parameters = account_parameter(arguments);
  const std::string &requests = arguments.text("--requests"), &bytes = arguments.text("--bytes");
  if (requests.empty() && bytes.empty()) return usage("give --requests, --bytes or both");
  if (!requests.empty()) {
    if (!parse_number(requests)) return usage("--requests must be a whole number, such as 500");
    parameters.emplace_back("requests", requests);
  }
  if (!bytes.empty()) {
    const auto size = config::parse_size(bytes);
    if (!size) return usage("--bytes must be a size, such as 100MiB");
    parameters.emplace_back("bytes", std::to_string(*size));
  }
  return call(arguments, environment, "PUT", path, std::move(parameters));
}

Result<boost::json::object> request_limit_clear(const Arguments& arguments, const Environment& environment) {
  return call_in_account(arguments, environment, "DELETE", limit_path(arguments));
}

Result<boost::json::object> request_limit_list(const Arguments& arguments, const Environment& environment) {
  return call(arguments, environment, "GET", "limits");
}

Report render_limit(const boost::json::object& limit, const Arguments&) {
  const std::uint64_t requests = number_in(limit, "requests_per_second"), bytes = number_in(limit, "bytes_per_second");
  std::string rates = requests == 0 ? "" : format_count(requests, "request");
  if (bytes != 0) rates += (rates.empty() ? "" : " and ") + format_bytes(bytes);
  return {fmt::format("The {} {} {}.\n", text_at(limit, "kind"), text_at(limit, "name"),
                      rates.empty() ? "has no limit" : "is limited to " + rates + " a second")};
}

Report render_limits(const boost::json::object& result, const Arguments&) {
  if (rows_in(result, "limits").empty()) return {"No bucket, group or user has a limit.\n"};
  Table table({"KIND", "NAME", "REQUESTS/S", "BYTES/S", "ACCOUNT"}, {2, 3});
  for (const boost::json::value& each : rows_in(result, "limits")) {
    const boost::json::object& row = each.as_object();
    const std::uint64_t requests = number_in(row, "requests_per_second"), bytes = number_in(row, "bytes_per_second");
    table.add({text_at(row, "kind"), text_at(row, "name"), requests == 0 ? "-" : std::to_string(requests),
               bytes == 0 ? "-" : format_bytes(bytes), text_at(row, "account")});
  }
  return {table.text()};
}

constexpr Command kLimitCommands[]{
    {"limit", "Limit the load of buckets, users and groups."},
    {"limit set", "Limit the requests and bytes a second.", kLimitSetOptions, request_limit_set, render_limit,
     "The limit holds for the whole cluster. A rate that you leave out stays as it is. Excess requests wait for up to "
     "8 "
     "seconds, and then receive SlowDown."},
    {"limit list", "List all limits.", {}, request_limit_list, render_limits},
    {"limit clear", "Remove a limit.", kLimitClearOptions, request_limit_clear, render_limit},
};

}  // namespace

std::span<const Command> limit_commands() { return kLimitCommands; }

}  // namespace firn::cli
