#include "scenarios/testbed/trace/recordings/recorded_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <system_error>
#include <utility>

namespace norn::scenarios {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> FilesIn(const fs::path& folder, std::error_code& error) {
  std::vector<fs::path> files;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (at->path().extension() == ".rec") files.push_back(at->path());
  }
  std::ranges::sort(files);
  return files;
}

fs::path PlaceOf(const std::string& path) {
  std::error_code error;
  const fs::path within = fs::path(path) / "flight";
  return fs::is_directory(within, error) ? within : fs::path(path);
}

}  // namespace

std::optional<RecordedFolder> FindRecordings(const std::string& path) {
  std::error_code error;
  const fs::path place = PlaceOf(path);
  if (!fs::is_directory(place, error) || FilesIn(place, error).empty()) return std::nullopt;
  fs::path folder = fs::absolute(place, error).lexically_normal();
  if (folder.filename().empty()) folder = folder.parent_path();
  if (folder.filename() == "flight") folder = folder.parent_path();
  return RecordedFolder{.name = folder.filename().string(), .path = place.string()};
}

absl::StatusOr<std::vector<RecordedFile>> LoadRecordings(const std::string& path) {
  std::error_code error;
  const std::vector<fs::path> paths = FilesIn(PlaceOf(path), error);
  if (error) return absl::NotFoundError(fmt::format("{}: {}", path, error.message()));
  if (paths.empty()) return absl::NotFoundError(fmt::format("{}: no recordings (*.rec)", path));
  std::vector<RecordedFile> files;
  for (const fs::path& file : paths) {
    std::ifstream in(file, std::ios::binary);
    std::string bytes{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
    if (!in.is_open() || in.bad()) {
      return absl::NotFoundError(fmt::format("{}: cannot be read", file.string()));
    }
    files.push_back({.path = file.string(), .bytes = std::move(bytes)});
  }
  return files;
}

}  // namespace norn::scenarios
