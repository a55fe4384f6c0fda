// What a replaced file stays beside its bytes; the rest of the disk's contract is in env_contract_test.cc.

#include "server/env/real_disk.h"

#include <gtest/gtest.h>

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "server/env/real_env.h"
#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

std::string ReadAll(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), {}};
}

absl::Status Replace(const std::string& path, const std::string& data) {
  RealEnvOptions options;
  options.stack_bytes = 256 * 1024;
  RealEnv env(options);
  absl::Status status;
  env.Run([&](env::Env& world) {
    status = world.disk().Replace(path, data);
    world.Exit(0);
  });
  return status;
}

TEST(RealDisk, AReplacedFileKeepsModeAndOwner) {
  TempDir dir;
  const std::string path = dir / "file";
  std::ofstream(path) << "old";
  ASSERT_EQ(chmod(path.c_str(), 0640), 0);
  const bool root = geteuid() == 0;
  if (root) {
    ASSERT_EQ(chown(path.c_str(), 1, 2), 0);
  }
  ASSERT_TRUE(Replace(path, "new").ok());
  struct stat info;
  ASSERT_EQ(stat(path.c_str(), &info), 0);
  EXPECT_EQ(ReadAll(path), "new");
  EXPECT_EQ(info.st_mode & 07777, 0640u);
  EXPECT_EQ(info.st_uid, root ? 1 : geteuid());
  EXPECT_EQ(info.st_gid, root ? 2 : getegid());
}

TEST(RealDisk, AReplacedLinkStaysOne) {
  TempDir dir;
  ASSERT_TRUE(std::filesystem::create_directory(dir / "there"));
  std::ofstream(dir / "there/file") << "old";
  std::filesystem::create_symlink("there/file", dir / "link");
  ASSERT_TRUE(Replace(dir / "link", "new").ok());
  EXPECT_TRUE(std::filesystem::is_symlink(dir / "link"));
  EXPECT_EQ(ReadAll(dir / "there/file"), "new");
  std::filesystem::remove(dir / "there/file");
  EXPECT_TRUE(absl::IsNotFound(Replace(dir / "link", "newer"))) << "a link to nowhere";
}

}  // namespace
}  // namespace norn::server
