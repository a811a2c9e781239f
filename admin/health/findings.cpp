#include "health/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "firn/base/time_formats.h"

namespace firn::server::health {
namespace {

/// Messages quote the responses of other systems.
constexpr std::size_t kMessageBytesMax = 600;

Problem make_problem(const CodeRow& code, std::string subject, std::string message, UnixMs since_ms) {
  if (message.size() > kMessageBytesMax) {
    std::size_t end = kMessageBytesMax;
    while (end > 0 && (static_cast<unsigned char>(message[end]) & 0xC0U) == 0x80U) --end;  // Inside a UTF-8 character.
    message.resize(end);
  }
  if (!message.ends_with('.')) message += '.';
  std::string remedy = fmt::format(fmt::runtime(code.remedy), subject.empty() ? "NAME" : subject);
  return {std::string(code.name), std::string(code.severity), std::move(subject),
          std::move(message),     std::move(remedy),          since_ms};
}

}  // namespace

boost::json::object to_json(const Problem& problem) {
  return {{"code", problem.code},       {"severity", problem.severity}, {"since", rfc3339(problem.since_ms)},
          {"subject", problem.subject}, {"message", problem.message},   {"remedy", problem.remedy}};
}

void Findings::add(Code code, std::string subject, std::string message, std::optional<UnixMs> since_ms) {
  if (++counts_[&code.row()] > kListedMax) return;
  const UnixMs start_ms = since_ms.value_or(system_clock_source().now_unix_ms());
  problems_.push_back(make_problem(code.row(), std::move(subject), std::move(message), start_ms));
}

void Findings::add_with_remedy(Code code, std::string subject, std::string message, std::string remedy) {
  const std::size_t before = problems_.size();
  add(code, std::move(subject), std::move(message));
  if (problems_.size() > before) problems_.back().remedy = std::move(remedy);
}

std::vector<Problem> Findings::take(const std::vector<Problem>& earlier) {
  for (const auto& [code, count] : std::exchange(counts_, {})) {
    if (count <= kListedMax) continue;
    problems_.push_back(make_problem(*code, "", fmt::format("Problems of this kind not listed: {}", count - kListedMax),
                                     system_clock_source().now_unix_ms()));
  }
  for (Problem& problem : problems_) {
    const auto same = std::ranges::find_if(earlier, [&](const Problem& each) { return is_same(each, problem); });
    if (same != earlier.end()) problem.since_ms = std::min(problem.since_ms, same->since_ms);
  }
  return std::exchange(problems_, {});
}

std::string count_of(std::uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace firn::server::health
