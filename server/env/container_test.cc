#include "server/env/container.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <filesystem>
#include <fstream>

#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

class Cgroups : public testing::Test {
 protected:
  void Write(std::string_view path, std::string_view text) {
    std::filesystem::create_directories(std::filesystem::path(root_ / path).parent_path());
    std::ofstream(root_ / path) << text << "\n";
  }
  void MountV2(std::string_view group) {
    Write("proc/self/cgroup", "0::" + std::string(group));
    Write("proc/self/mountinfo",
          "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
          "30 22 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate");
  }
  CgroupLimits Read() const { return ReadCgroupLimits(root_.path()); }

  TempDir root_;
};

TEST_F(Cgroups, WithoutFilesThereIsNoLimit) {
  EXPECT_EQ(Read().cpus, std::nullopt);
  EXPECT_EQ(Read().memory_bytes, std::nullopt);
}

TEST_F(Cgroups, AContainerSeesItsGroupAtTheTop) {
  MountV2("/");
  Write("sys/fs/cgroup/cpu.max", "150000 100000");
  Write("sys/fs/cgroup/memory.max", "536870912");
  EXPECT_EQ(Read().cpus, 2u);
  EXPECT_EQ(Read().memory_bytes, 536870912u);
}

TEST_F(Cgroups, TheLowestLimitOnTheWayUpCounts) {
  MountV2("/pods/a:b/server");
  Write("sys/fs/cgroup/pods/a:b/server/cpu.max", "max 100000");
  Write("sys/fs/cgroup/pods/a:b/server/memory.max", "1000");
  Write("sys/fs/cgroup/pods/a:b/cpu.max", "30000 10000");
  Write("sys/fs/cgroup/pods/a:b/memory.max", "max");
  Write("sys/fs/cgroup/pods/cpu.max", "800000 100000");
  Write("sys/fs/cgroup/pods/memory.max", "2000");
  Write("sys/fs/cgroup/pods/other/cpu.max", "1000 100000");
  EXPECT_EQ(Read().cpus, 3u);
  EXPECT_EQ(Read().memory_bytes, 1000u);
}

TEST_F(Cgroups, TheKernelKillsAtMemoryMaxThoughItThrottlesEarlier) {
  MountV2("/system/norn");
  Write("sys/fs/cgroup/system/norn/memory.high", "1000");
  EXPECT_EQ(Read().kill_bytes, std::nullopt);
  Write("sys/fs/cgroup/system/memory.max", "2000");
  Write("sys/fs/cgroup/system/memory.swap.max", "0");
  EXPECT_EQ(Read().memory_bytes, 1000u);
  EXPECT_EQ(Read().kill_bytes, 2000u);
}

TEST_F(Cgroups, TheThrottlingThresholdIsALimit) {
  MountV2("/system/norn");
  Write("sys/fs/cgroup/system/norn/memory.max", "2000");
  Write("sys/fs/cgroup/system/norn/memory.high", "max");
  Write("sys/fs/cgroup/system/memory.high", "1500");
  EXPECT_EQ(Read().memory_bytes, 1500U);
  EXPECT_TRUE(Read().memory_directory.ends_with("/system"));
  EXPECT_TRUE(Read().charges_sockets);
}

TEST_F(Cgroups, TheKernelsMemoryCountsWithoutItsCaches) {
  Write("memory.stat",
        "anon 9000\nfile 8000\nkernel_stack 1\npagetables 20\nsock 7\nshmem 4000\nslab_reclaimable "
        "50000\nslab_unreclaimable 300");
  EXPECT_EQ(ReadKernelMemoryOf(root_.path()).socket_bytes, 7U);
  EXPECT_EQ(ReadKernelMemoryOf(root_.path()).other_bytes, 4321U);
}

TEST_F(Cgroups, Version1HasATreeForEachControllerOfWhichAPartMayBeMounted) {
  Write("proc/self/cgroup", "5:cpuset:/x\n4:cpu,cpuacct:/docker/1/in\n3:memory:/docker/1\n0::/");
  Write("proc/self/mountinfo",
        "30 22 0:26 / /cg/cpuset rw - cgroup cgroup rw,cpuset\n"
        "31 22 0:27 /docker/1 /cg/cpu\\040time rw - cgroup cgroup rw,cpu,cpuacct\n"
        "32 22 0:27 /docker/12 /cg/other rw - cgroup cgroup rw,cpu,cpuacct\n"
        "33 22 0:28 /docker/1 /cg/memory rw - cgroup cgroup rw,memory");
  for (const std::string folder : {"cg/cpu time/in", "cg/cpu time", "cg/other", "cg/cpuset"}) {
    Write(folder + "/cpu.cfs_period_us", "100000");
    Write(folder + "/cpu.cfs_quota_us", "50000");
  }
  Write("cg/cpu time/in/cpu.cfs_quota_us", "-1");
  Write("cg/cpu time/cpu.cfs_quota_us", "400000");
  Write("cg/memory/memory.limit_in_bytes", "9223372036854771712");
  Write("cg/memory/memory.stat", "cache 5\nhierarchical_memory_limit 4096");
  EXPECT_EQ(Read().cpus, 4u);
  EXPECT_EQ(Read().memory_bytes, 4096u);
}

TEST_F(Cgroups, WhatCannotBeReadIsNoLimit) {
  MountV2("/a");
  Write("sys/fs/cgroup/a/cpu.max", "5000 0");
  Write("sys/fs/cgroup/cpu.max", "5000");
  Write("sys/fs/cgroup/a/memory.max", "");
  EXPECT_EQ(Read().cpus, std::nullopt);
  EXPECT_EQ(Read().memory_bytes, std::nullopt);
}

TEST_F(Cgroups, TheLimitsOfAnotherNamespaceDoNotCount) {
  MountV2("/../a");
  Write("sys/fs/cgroup/memory.max", "1000");
  EXPECT_EQ(Read().memory_bytes, std::nullopt);
}

TEST(UsableCpus, FollowTheAffinity) {
  cpu_set_t before;
  ASSERT_EQ(sched_getaffinity(0, sizeof(before), &before), 0);
  cpu_set_t one;
  CPU_ZERO(&one);
  CPU_SET(sched_getcpu(), &one);
  ASSERT_EQ(sched_setaffinity(0, sizeof(one), &one), 0);
  EXPECT_EQ(UsableCpus(), 1u);
  ASSERT_EQ(sched_setaffinity(0, sizeof(before), &before), 0);
}

}  // namespace
}  // namespace norn::server
