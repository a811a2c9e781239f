#include "firn/node/resources/cgroup_limits.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <fstream>
#include <string>

namespace firn::server {
namespace {

class Cgroups : public testing::Test {
 protected:
  Cgroups() {
    std::string pattern = testing::TempDir() + "firn-cgroup-XXXXXX";
    root_ = ::mkdtemp(pattern.data());
  }
  ~Cgroups() override { std::filesystem::remove_all(root_); }

  void write(const std::string& path, const std::string& content) {
    std::filesystem::create_directories((root_ / path).parent_path());
    std::ofstream(root_ / path) << content << "\n";
  }
  CgroupLimits limits() const { return read_cgroup_limits(root_); }

  std::filesystem::path root_;
};

TEST_F(Cgroups, SetNoLimitWhereThereAreNone) {
  EXPECT_EQ(limits().memory_bytes, kUnlimited);
  write("proc/self/cgroup", "0::/a");
  write("proc/self/mountinfo", "30 20 0:26 / /cg rw - cgroup2 cgroup2 rw");
  write("cg/a/memory.max", "max");
  write("cg/a/cpu.max", "max 100000");
  write("cg/a/pids.max", "max");
  EXPECT_EQ(limits().memory_bytes, kUnlimited);
  EXPECT_EQ(limits().cpus, kUnlimited);
  EXPECT_EQ(limits().free_tasks, kUnlimited);
}

TEST_F(Cgroups, GiveTheTightestLimitOfAV2GroupAndItsAncestors) {
  write("proc/self/cgroup", "0::/pods/pod:1/container");
  write("proc/self/mountinfo", "30 20 0:26 / /c\\040g rw shared:4 master:1 - cgroup2 cgroup2 rw,nsdelegate");
  write("c g/pods/memory.max", "536870912");
  write("c g/pods/pids.max", "1000");
  write("c g/pods/pids.current", "900");
  write("c g/pods/pod:1/cpu.max", "250000 100000");
  write("c g/pods/pod:1/container/memory.max", "1073741824");
  write("c g/pods/pod:1/container/pids.max", "256");
  write("c g/pods/other/memory.max", "4096");
  EXPECT_EQ(limits().memory_bytes, 512U << 20);
  EXPECT_EQ(limits().cpus, 3U);
  EXPECT_EQ(limits().free_tasks, 100U);
  write("c g/pods/pod:1/memory.high", "268435456");
  EXPECT_EQ(limits().memory_bytes, 256U << 20);
}

TEST_F(Cgroups, AreReadAtTheMountPointInACgroupNamespace) {
  write("proc/self/cgroup", "0::/");
  write("proc/self/mountinfo", "30 20 0:26 / /sys/fs/cgroup ro - cgroup2 cgroup rw");
  write("sys/fs/cgroup/memory.max", "536870912");
  write("sys/fs/cgroup/cpu.max", "10000 100000");
  EXPECT_EQ(limits().memory_bytes, 512U << 20);
  EXPECT_EQ(limits().cpus, 1U);
}

TEST_F(Cgroups, OfV1AreFoundWhereAContainerMountsOnlyItsOwn) {
  write("proc/self/cgroup",
        "5:cpuset:/docker/x\n4:memory:/docker/x\n3:cpu,cpuacct:/docker/x\n2:pids:/docker/x/in\n0::/");
  write("proc/self/mountinfo",
        "31 20 0:27 /docker/x /cg/memory ro - cgroup cgroup rw,memory\n"
        "32 20 0:28 /docker/x /cg/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
        "33 20 0:29 /docker/x /cg/pids ro - cgroup cgroup rw,pids\n"
        "34 20 0:27 /docker/y /other ro - cgroup cgroup rw,memory");
  write("cg/memory/memory.limit_in_bytes", "9223372036854771712");
  write("cg/memory/memory.stat", "cache 0\nhierarchical_memory_limit 536870912\ntotal_rss 1");
  write("cg/cpu,cpuacct/cpu.cfs_quota_us", "200000");
  write("cg/cpu,cpuacct/cpu.cfs_period_us", "100000");
  write("cg/pids/in/pids.max", "64");
  write("cg/pids/in/pids.current", "4");
  write("other/memory.limit_in_bytes", "4096");
  EXPECT_EQ(limits().memory_bytes, 512U << 20);
  EXPECT_EQ(limits().cpus, 2U);
  EXPECT_EQ(limits().free_tasks, 60U);
  write("cg/cpu,cpuacct/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(limits().cpus, kUnlimited);
}

}  // namespace
}  // namespace firn::server
