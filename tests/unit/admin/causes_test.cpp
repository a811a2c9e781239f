#include "health/causes.h"

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>

namespace firn::server::health {
namespace {

Problem listed_problem(Code code, const std::string& subject) {
  const std::string name(code.row().name);
  return {name, std::string(code.row().severity), subject, "", "mend " + name + " " + subject};
}

std::vector<std::string> explained_lines(const std::vector<Problem>& problems, const Circumstances& circumstances) {
  std::vector<std::string> lines;
  for (const auto& row : explain(problems, circumstances)) {
    lines.push_back(std::string(row.at("code").as_string()) + ": " + std::string(row.at("remedy").as_string()));
  }
  return lines;
}

TEST(Causes, AConsequenceGetsTheRemedyOfTheFirstCauseInItsChain) {
  const std::vector problems{listed_problem("objects_unreadable", ""), listed_problem("node_stale", "2"),
                             listed_problem("drive_out", "3"), listed_problem("drive_out", "5"),
                             listed_problem("clock_skew", "1")};
  Circumstances circumstances{"1", {{"3", "2"}, {"5", "3"}}, true};
  EXPECT_EQ(explained_lines(problems, circumstances),
            (std::vector<std::string>{"objects_unreadable: mend node_stale 2", "node_stale: mend node_stale 2",
                                      "drive_out: mend drive_out 5", "clock_skew: mend clock_skew 1",
                                      "drive_out: mend node_stale 2"}));
  circumstances.unreadable_objects_can_return = false;
  EXPECT_EQ(explained_lines(problems, circumstances).front(), "objects_unreadable: mend objects_unreadable ");
}

/// A circle of rules would never end, and a list of consequences alone would look healthy.
TEST(Causes, EveryPairOfEntriesLeavesOneAsACause) {
  std::vector<Problem> all;
  for (const CodeRow& code : kCodes) {
    for (const char* const subject : {"", "1"}) all.push_back({std::string(code.name), "warning", subject, "", ""});
  }
  for (const char* const node : {"", "1"}) {
    const Circumstances circumstances{node, {{"1", node}}, true, true};
    EXPECT_EQ(explain(all, circumstances).size(), all.size());
    for (const Problem& one : all) {
      for (const Problem& other : all) {
        const auto rows = explain({one, other}, circumstances);
        ASSERT_FALSE(rows.front().as_object().contains("caused_by")) << boost::json::serialize(rows);
      }
    }
  }
}

}  // namespace
}  // namespace firn::server::health
