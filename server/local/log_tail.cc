#include "server/local/log_tail.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <utility>

namespace norn::server::local {
namespace {

constexpr uint64_t kNodeLogBytesMax = uint64_t{16} << 20;
// Warnings of every stop.
constexpr std::string_view kUsualWarnings[] = {"User requested shutdown",
                                               "norn is now ready to exit"};

uint64_t SizeOfLog(const std::string& path) {
  struct stat facts = {};
  return ::stat(path.c_str(), &facts) == 0 ? static_cast<uint64_t>(facts.st_size) : 0;
}

}  // namespace

std::optional<NodeLine> LineToRepeat(std::string_view line) {
  constexpr int kWordsBeforeLevel = 5;  // process and role, day, month, year, time
  if (line.empty() || line.find(":signal-handler (") != std::string_view::npos) return std::nullopt;
  std::string_view rest = line;
  for (int i = 0; i < kWordsBeforeLevel; ++i) {
    const size_t blank = rest.find(' ');
    rest = blank == std::string_view::npos ? "" : rest.substr(blank + 1);
  }
  const bool has_form = line[0] >= '1' && line[0] <= '9' && rest.size() >= 2 && rest[1] == ' ' &&
                        std::string_view(".-*#").find(rest[0]) != std::string_view::npos;
  if (!has_form) return NodeLine{env::LogLevel::kWarning, std::string(line)};
  const std::string_view message = rest.substr(2);
  if (rest[0] == '*' && message.starts_with("Elastic: ")) {
    return NodeLine{env::LogLevel::kNotice, std::string(message)};
  }
  const auto begins = [&](std::string_view usual) { return message.starts_with(usual); };
  if (rest[0] != '#' || std::ranges::any_of(kUsualWarnings, begins)) return std::nullopt;
  return NodeLine{env::LogLevel::kWarning, std::string(message)};
}

LogTail::LogTail(std::string path) : path_(std::move(path)), offset_(SizeOfLog(path_)) {}

std::vector<NodeLine> LogTail::Read() {
  std::vector<NodeLine> lines;
  const uint64_t size = SizeOfLog(path_);
  if (size < offset_) offset_ = 0;  // another program has rotated it
  if (size == offset_) return lines;
  // The node opens its log for each line.
  const std::string older = path_ + ".1";
  const bool moved = size >= kNodeLogBytesMax && std::rename(path_.c_str(), older.c_str()) == 0;
  ReadFrom(moved ? older : path_, &lines);
  if (moved) offset_ = 0;
  return lines;
}

void LogTail::ReadFrom(const std::string& path, std::vector<NodeLine>* lines) {
  std::ifstream in(path, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(offset_));
  for (std::string line; std::getline(in, line) && !in.eof();) {
    offset_ += line.size() + 1;
    if (std::optional<NodeLine> picked = LineToRepeat(line)) lines->push_back(*std::move(picked));
  }
}

}  // namespace norn::server::local
