// The `main` of every test binary. `--sources=A,B` selects the tests that those files define, by their paths in the
// repository: ctest runs one binary as several entries. A --gtest_filter takes precedence.
#include <gmock/gmock.h>

#include <cstdio>
#include <string>
#include <string_view>

namespace {

/// A filter that names each test of the comma-separated `sources`.
std::string filter_of(std::string_view sources) {
  const std::string wanted = "," + std::string(sources) + ",";
  const testing::UnitTest& all = *testing::UnitTest::GetInstance();
  std::string filter;
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      if (wanted.find("," + std::string(test.file()) + ",") == std::string::npos) continue;
      filter += std::string(suite.name()) + "." + test.name() + ":";
    }
  }
  return filter;
}

}  // namespace

int main(int count, char** arguments) {
  constexpr std::string_view kOption = "--sources=";
  testing::InitGoogleMock(&count, arguments);
  for (int i = 1; i < count; ++i) {
    const std::string_view argument = arguments[i];
    if (!argument.starts_with(kOption) || GTEST_FLAG_GET(filter) != "*") continue;
    const std::string filter = filter_of(argument.substr(kOption.size()));
    if (filter.empty()) {
      std::fprintf(stderr, "%s selects no test\n", arguments[i]);
      return 1;
    }
    GTEST_FLAG_SET(filter, filter);
  }
  return RUN_ALL_TESTS();
}
