#include "offline/restore_mark.h"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "firn/node/drives/drives.h"
#include "temp_directory.h"

namespace firn::server {
namespace {

namespace fs = std::filesystem;

class RestoreOfThreeDrives : public ::testing::Test {
 protected:
  RestoreOfThreeDrives() {
    for (int i = 1; i <= 3; ++i) drives_.push_back(root_ / ("drive" + std::to_string(i)));
  }

  static void write_metadata(const fs::path& drive) {
    fs::create_directories(drive / "meta");
    std::ofstream(drive / "meta" / "logset") << "whole";
  }

  const test::TempDirectory directory_;
  const fs::path root_ = directory_.path();
  std::vector<fs::path> drives_;
};

TEST_F(RestoreOfThreeDrives, IsCutShortUntilAllOfItIsThere) {
  const RestoreMark mark(drives_);
  EXPECT_TRUE(mark.refuse());
  ASSERT_TRUE(mark.set());
  EXPECT_EQ(mark.refuse().code(), Errc::invalid_argument);
  for (const auto& drive : drives_) {
    write_metadata(drive);
    EXPECT_TRUE(mark.stands());
  }
  ASSERT_TRUE(mark.remove());
  EXPECT_TRUE(mark.refuse());
}

TEST_F(RestoreOfThreeDrives, IsDoneOnceOneMarkIsGone) {
  ASSERT_TRUE(RestoreMark(drives_).set());
  for (const auto& drive : drives_) write_metadata(drive);
  ASSERT_TRUE(RestoreMark({drives_[1]}).remove());
  EXPECT_FALSE(RestoreMark(drives_).stands());
}

}  // namespace
}  // namespace firn::server
