#include "server/process/leftovers.h"

#include <filesystem>
#include <regex>
#include <set>
#include <string>
#include <system_error>
#include <vector>

namespace norn::server {
namespace {

namespace fs = std::filesystem;

// Of saves, of copies from a primary, of rewrites of the log and of repairs.
const std::regex& UnfinishedName() {
  static const std::regex kName(
      R"(temp-(\d+|previous-\d+|repl-\d+(-\d+)?|repair)\.rdb|temp-(rewriteaof-bg-\d+|repair)\.aof)");
  return kName;
}

std::vector<fs::path> FindUnfinished(const fs::path& folder) {
  std::vector<fs::path> found;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    std::error_code ignored;
    const bool is_file = at->symlink_status(ignored).type() == fs::file_type::regular;
    if (is_file && std::regex_match(at->path().filename().string(), UnfinishedName())) {
      found.push_back(at->path());
    }
  }
  return found;
}

// Another server may keep its files in the same folder. What belongs to other users cannot be looked at, and they cannot write here.
std::set<fs::path> OpenFiles() {
  std::set<fs::path> open;
  std::error_code error;
  for (fs::directory_iterator process("/proc", error), end; !error && process != end;
       process.increment(error)) {
    std::error_code hidden;
    for (fs::directory_iterator file(process->path() / "fd", hidden), last; !hidden && file != last;
         file.increment(hidden)) {
      std::error_code closed;
      open.insert(fs::read_symlink(file->path(), closed));
    }
  }
  return open;
}

}  // namespace

void RemoveLeftovers(const config::Options& options, env::Logger& log) {
  std::vector<fs::path> found = FindUnfinished(".");
  for (const fs::path& path : FindUnfinished(options.appenddirname)) found.push_back(path);
  if (found.empty()) return;
  const std::set<fs::path> open = OpenFiles();
  for (const fs::path& path : found) {
    std::error_code error;
    if (open.contains(fs::canonical(path, error)) || error) continue;
    const uintmax_t bytes = fs::file_size(path, error);
    if (fs::remove(path, error)) {
      log.Notice("Removed {}, which a server that was killed had not finished: {} bytes",
                 path.lexically_normal().string(), bytes);
    } else {
      log.Warning("Can't remove the unfinished file {}: {}", path.lexically_normal().string(),
                  error.message());
    }
  }
}

}  // namespace norn::server
