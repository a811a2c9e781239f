#pragma once

#include <boost/json/object.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firn/base/clock.h"
#include "firn/cluster/membership/node_report.h"
#include "health/codes.h"

namespace firn::server::health {

using Problem = HealthProblem;

inline bool is_same(const Problem& left, const Problem& right) {
  return left.code == right.code && left.subject == right.subject;
}

boost::json::object to_json(const Problem& problem);

/// The problems that one run of a check has found.
class Findings {
 public:
  /// Further problems of a code are summed up in one entry without a subject.
  static constexpr std::size_t kListedMax = 50;

  /// `message` is one sentence; its full stop is added. Without `since_ms`, the problem began when it was first found.
  void add(Code code, std::string subject, std::string message, std::optional<UnixMs> since_ms = {});
  /// For a problem that the usual remedy of its code does not end.
  void add_with_remedy(Code code, std::string subject, std::string message, std::string remedy);
  /// Problems that are also in `earlier` keep their start.
  std::vector<Problem> take(const std::vector<Problem>& earlier);

 private:
  std::vector<Problem> problems_;
  std::map<const CodeRow*, std::size_t> counts_;
};

/// "1 object", "2 objects".
std::string count_of(std::uint64_t count, std::string_view noun);

}  // namespace firn::server::health
