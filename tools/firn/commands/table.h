#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "admin_client.h"
#include "command.h"

// Shared by the commands of `firn table`.

namespace firn::cli {

inline constexpr Option kTableArgument{
    "TABLE", Option::Kind::text, "",
    "WAREHOUSE/NAMESPACE.TABLE, or CATALOG/NAMESPACE.TABLE. Put a backslash before a dot within a name.", true};

/// Adds `--some-flag VALUE` as the parameter some_flag, if it was given.
void add_parameter(AdminClient::Parameters& parameters, const Arguments& arguments, std::string_view flag);

/// Requests a job, and waits for its result.
Result<boost::json::object> await_table_job(const AdminClient& server, const std::string& table, const std::string& job,
                                            AdminClient::Parameters parameters);

/// "in 5 minutes", "2 hours ago".
std::string format_relative(std::uint64_t unix_ms, std::uint64_t now_ms);
/// One indented line for each member. Names that end in "bytes" are shown as sizes.
std::string format_members(const boost::json::object& members);
/// The settings of a policy, with their sources.
std::string format_policy(const boost::json::object& policy);
/// The parts of the field `space` of a table or a bucket, with their labels.
inline constexpr std::pair<std::string_view, std::string_view> kSpaceLabels[]{
    {"live_bytes", "live data"},     {"history_bytes", "history"},     {"metadata_bytes", "metadata files"},
    {"trash_bytes", "trash"},        {"other_bytes", "other objects"}, {"noncurrent_bytes", "old versions"},
    {"upload_bytes", "open uploads"}};
/// "12 files, 3.4 MiB".
std::string format_trash(const boost::json::object& trash);
/// "40 of 200 files". Empty if the job has not reported any progress.
std::string format_progress(const boost::json::object& running);

}  // namespace firn::cli
