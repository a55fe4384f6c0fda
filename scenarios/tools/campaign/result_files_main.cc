#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "scenarios/tools/campaign/campaign_junit.h"
#include "scenarios/tools/campaign/result_files.h"

namespace norn::scenarios {

namespace fs = std::filesystem;

std::string ReadWhole(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

bool WriteWhole(const std::string& path, const std::string& text) {
  const std::string temp = path + ".new";
  std::ofstream out(temp, std::ios::binary);
  out << text;
  out.close();
  std::error_code error;
  if (out) fs::rename(temp, path, error);
  return static_cast<bool>(out) && !error;
}

bool WriteResults(const CampaignSummary& summary, const CampaignSession& session,
                  const std::string& folder) {
  const fs::path out = folder;
  return WriteWhole((out / "result.json").string(), CampaignJson(summary, session)) &&
         WriteWhole((out / "index.html").string(), CampaignPage(summary, session));
}

int Conclude(const CampaignSummary& summary, const CampaignSession& session,
             const Conclusion& wanted) {
  const fs::path out = wanted.folder;
  fmt::print("{}", CampaignText(summary, session,
                                wanted.require_cover || summary.all.runs >= kSeedsOfRecord));
  if (!WriteResults(summary, session, wanted.folder)) {
    fmt::print(stderr, "norn-sim: {}: result.json or index.html cannot be written\n",
               wanted.folder);
    return 2;
  }
  fmt::print("result: {}, {}\n", (out / "result.json").string(), (out / "index.html").string());
  if (!wanted.junit.empty() && !WriteWhole(wanted.junit, CampaignJunit(summary, session))) {
    fmt::print(stderr, "norn-sim: {}: cannot be written\n", wanted.junit);
    return 2;
  }
  const bool failed = summary.failed() > 0 || !summary.idlers.empty();
  const bool uncovered =
      wanted.require_cover && (!summary.never.empty() || !summary.uninterrupted.empty());
  return failed || uncovered ? 1 : 0;
}

}  // namespace norn::scenarios
