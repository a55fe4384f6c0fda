// AtomicFile keeps its contract on the real disk.

#include "engine/persist/atomic_file_contract.h"

#include <sys/resource.h>

#include <csignal>
#include <filesystem>

#include "server/env/real_env.h"
#include "server/env/temp_dir_test.h"

namespace norn::server {
namespace {

// A limit on the size of files needs no privilege. ci/process/voter_disk_test.py fills a real file system.
class RealDiskWorld : public persist::DiskWorld {
 public:
  RealDiskWorld() {
    std::filesystem::current_path(dir_.path());
    EXPECT_EQ(getrlimit(RLIMIT_FSIZE, &limit_before_), 0);
  }
  ~RealDiskWorld() override {
    std::filesystem::current_path(directory_before_);
    std::signal(SIGXFSZ, handler_before_);
  }

  void Run(std::function<void(env::Disk&)> claim) override {
    RealEnvOptions options;
    options.stack_bytes = size_t{256} * 1024;
    const int code = RealEnv(options).Run([&](env::Env& env) {
      claim(env.disk());
      env.Exit(0);
    });
    EXPECT_EQ(code, 0);
  }
  std::string WorkingDirectory() override { return dir_.path(); }
  void SetRoom(std::optional<uint64_t> bytes) override {
    const rlimit limit{bytes.value_or(limit_before_.rlim_cur), limit_before_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_FSIZE, &limit), 0);
  }

 private:
  const std::filesystem::path directory_before_ = std::filesystem::current_path();
  const sighandler_t handler_before_ = std::signal(SIGXFSZ, SIG_IGN);
  rlimit limit_before_ = {};
  TempDir dir_;
};

std::unique_ptr<persist::DiskWorld> MakeRealDiskWorld() {
  return std::make_unique<RealDiskWorld>();
}

}  // namespace
}  // namespace norn::server

namespace norn::persist {

INSTANTIATE_TEST_SUITE_P(Real, AtomicFileContract, ::testing::Values(&server::MakeRealDiskWorld));

}  // namespace norn::persist
