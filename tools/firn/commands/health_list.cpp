#include "commands/health_list.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "firn/base/time_formats.h"
#include "json_fields.h"
#include "text.h"

namespace firn::cli {
namespace {

bool is_shown(const boost::json::value& problem) {
  return !problem.as_object().contains("caused_by") || text_at(problem.as_object(), "severity") == "critical";
}

std::string consequences_line(const boost::json::object& cause, const boost::json::array& problems) {
  std::vector<std::string> codes;
  for (const auto& each : problems) {
    const auto named = object_at(each.as_object(), "caused_by");
    if (text_at(named, "code") != text_at(cause, "code") || text_at(named, "subject") != text_at(cause, "subject")) {
      continue;
    }
    const std::string code = text_at(each.as_object(), "code");
    if (std::ranges::count(codes, code) == 0) codes.push_back(code);
  }
  return codes.empty() ? "" : fmt::format("{:10}It causes {}.\n", "", fmt::join(codes, ", "));
}

}  // namespace

std::string health_line(const boost::json::object& status) {
  if (!status.contains("problems")) return {};
  const auto shown = static_cast<std::uint64_t>(std::ranges::count_if(array_at(status, "problems"), is_shown));
  return "health    " + (shown == 0 ? "no problems" : format_count(shown, "problem")) + "\n";
}

std::string notices_block(const boost::json::array& notices) {
  std::string text;
  for (const auto& each : notices) {
    const auto& notice = each.as_object();
    text += fmt::format("{:<10}{}\n{:10}{}\n{:10}{}\n\n", "NOTICE", text_at(notice, "code"), "",
                        text_at(notice, "message"), "", text_at(notice, "remedy"));
  }
  return text;
}

std::string problems_block(const boost::json::array& problems) {
  std::string text;
  for (const auto& each : problems) {
    if (!is_shown(each)) continue;
    const auto& problem = each.as_object();
    const auto since = parse_rfc3339(text_at(problem, "since"));
    const std::string cause = text_at(object_at(problem, "caused_by"), "code");
    text +=
        fmt::format("{:<10}{}{}, since {}\n{:10}{}\n{}{:10}{}\n",
                    text_at(problem, "severity") == "critical" ? "CRITICAL" : "WARNING", text_at(problem, "code"),
                    cause.empty() ? "" : ", caused by " + cause, since ? readable_utc(*since) : "-", "",
                    text_at(problem, "message"), consequences_line(problem, problems), "", text_at(problem, "remedy"));
  }
  return text.empty() ? text : text + "\n";
}

}  // namespace firn::cli
