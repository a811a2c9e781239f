// Checks that the pages in docs/ match the operation table and the conformance lists.
#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "firn/minio/features.h"
#include "s3/operations.h"

namespace firn::gateway {
namespace {

const std::string kRepository = FIRN_REPOSITORY "/";
const std::string kDocument = kRepository + "docs/s3-compatibility.md";
const std::string kFailuresPage = kRepository + "docs/internals/s3-tests.md";

std::string read_file(const std::string& path) {
  std::ifstream in(path);
  EXPECT_TRUE(in) << path;
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

/// As a client would write it: "PUT /bucket/key?partNumber".
std::string request_of(const Operation& operation) {
  std::string text(boost::beast::http::to_string(operation.method));
  text += operation.scope == Scope::service ? " /" : operation.scope == Scope::bucket ? " /bucket" : " /bucket/key";
  if (!operation.subresource.empty()) text += "?" + std::string(operation.subresource);
  if (!operation.header.empty()) text += " with " + std::string(operation.header);
  return text;
}

std::string rendered_operations() {
  std::ostringstream out;
  std::size_t implemented = 0, unset = 0;
  for (const Operation& operation : operations()) {
    implemented += is_implemented(operation);
    unset += is_of_unset_setting(operation);
  }
  out << implemented << " of " << operations().size() << " operations are implemented. " << unset
      << " read or delete settings that no bucket has yet, and are answered as on AWS where there is none. The others "
         "answer `501 NotImplemented`.\n\n"
      << "| operation | request | IAM action | implemented |\n|---|---|---|---|\n";
  for (const Operation& operation : operations()) {
    out << "| " << operation.name << " | `" << request_of(operation) << "` | `" << operation.action << "` | "
        << (is_implemented(operation)        ? "yes"
            : is_of_unset_setting(operation) ? "there is none"
                                             : "–")
        << " |\n";
  }
  return out.str();
}

struct ListedTest {
  std::string name, reason;
};

/// The lines of one of the conformance run's lists: a name, white space, a reason.
std::vector<ListedTest> listed(const std::string& file) {
  std::istringstream lines(read_file(kRepository + "tests/conformance/" + file));
  std::vector<ListedTest> tests;
  for (std::string line; std::getline(lines, line);) {
    if (line.empty() || line.front() == '#') continue;
    const auto space = line.find(' ');
    tests.push_back({line.substr(0, space), line.substr(line.find_first_not_of(' ', space))});
  }
  return tests;
}

std::string rendered_conformance() {
  std::ostringstream out;
  const auto failures = listed("s3-tests-failures.txt");
  out << "These " << failures.size() << " tests fail:\n\n| test | why |\n|---|---|\n";
  for (const auto& [name, reason] : failures) out << "| `" << name << "` | " << reason << " |\n";
  std::map<std::string, std::size_t> reasons;
  for (const auto& [name, reason] : listed("s3-tests-excluded.txt")) ++reasons[reason];
  out << "\nThese are left out, by name in `tests/conformance/s3-tests-excluded.txt`:\n\n| tests | why |\n|---|---|\n";
  for (const auto& [reason, count] : reasons) out << "| " << count << " | " << reason << " |\n";
  return out.str();
}

std::string rendered_features(minio::Place place) {
  const bool is_variable = place == minio::Place::variable;
  const std::array treatments{"served", "harmless", is_variable ? "ignored, with a warning" : "501",
                              "stops a first start"};
  std::ostringstream out;
  out << "| Names | Treatment | Notes |\n|---|---|---|\n";
  for (const minio::Feature& row : minio::features()) {
    if (row.place != place) continue;
    std::istringstream names{std::string(row.names)};
    out << '|';
    for (std::string name; names >> name;) out << " `" << name << '`';
    out << " | " << treatments.at(static_cast<std::size_t>(row.treatment)) << " | " << row.note << " |\n";
  }
  return out.str();
}

/// Compares the part between two comments with what it should be, or writes it.
void check_part(const std::string& name, const std::string& rendered, const std::string& page = kDocument) {
  const std::string begin = "<!-- " + name + ": written by s3_compatibility_test -->\n";
  const std::string end = "<!-- end of " + name + " -->\n";
  std::string document = read_file(page);
  const auto from = document.find(begin);
  const auto to = document.find(end);
  ASSERT_NE(from, std::string::npos) << begin;
  ASSERT_NE(to, std::string::npos) << end;
  const std::size_t at = from + begin.size();
  if (std::getenv("FIRN_WRITE_DOCS")) {
    document.replace(at, to - at, rendered);
    std::ofstream(page) << document;
    return;
  }
  EXPECT_EQ(document.substr(at, to - at), rendered) << "run this test with FIRN_WRITE_DOCS=1 to write it anew";
}

TEST(Compatibility, IsDocumentedAsTheTableHasIt) { check_part("operations", rendered_operations()); }

TEST(MinioFeatures, AreDocumentedAsTheTableHasThem) {
  const std::string page = kRepository + "docs/operations/minio-reference.md";
  check_part("headers", rendered_features(minio::Place::header), page);
  check_part("parameters", rendered_features(minio::Place::parameter), page);
  check_part("variables", rendered_features(minio::Place::variable), page);
}

TEST(Conformance, IsDocumentedAsTheListsHaveIt) { check_part("conformance", rendered_conformance(), kFailuresPage); }

}  // namespace
}  // namespace firn::gateway
