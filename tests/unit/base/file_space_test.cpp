#include "firn/base/file_space.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "temp_directory.h"

namespace firn {
namespace {

constexpr std::uint64_t kRangeBytes = 3 << 20;

class FillHoles : public testing::Test {
 protected:
  void SetUp() override { ASSERT_GE(file_ = ::open(path_.c_str(), O_RDWR | O_CREAT, 0600), 0); }
  void TearDown() override { ::close(file_); }

  test::TempDirectory directory_;
  std::filesystem::path path_ = directory_.path() / "file";
  int file_ = -1;
};

TEST_F(FillHoles, AllocatesTheRangeAndKeepsTheContent) {
  std::string expected(kRangeBytes, '\0');
  // The first page, a page boundary, and a file that ends inside a page.
  for (const off_t offset : {0, (1 << 20) - 2, (2 << 20) + 100}) {
    ASSERT_EQ(::pwrite(file_, "data", 4, offset), 4);
    expected.replace(static_cast<std::size_t>(offset), 4, "data");
  }
  int direct = ::open(path_.c_str(), O_RDWR | O_DIRECT);
  if (direct < 0) direct = ::dup(file_);
  EXPECT_EQ(fill_holes(direct, {0, kRangeBytes}), 0);
  ::close(direct);

  struct stat status{};
  ASSERT_EQ(::fstat(file_, &status), 0);
  EXPECT_GE(static_cast<std::uint64_t>(status.st_blocks) * 512, kRangeBytes);
  std::string found(kRangeBytes, 'x');
  ASSERT_EQ(::pread(file_, found.data(), found.size(), 0), static_cast<ssize_t>(kRangeBytes));
  EXPECT_TRUE(found == expected);
}

TEST_F(FillHoles, ReturnsTheErrorOfAWrite) {
  const int read_only = ::open(path_.c_str(), O_RDONLY);
  EXPECT_EQ(fill_holes(read_only, {0, kRangeBytes}), EBADF);
  ::close(read_only);
}

}  // namespace
}  // namespace firn
