#include "scenarios/tools/campaign/campaign_words.h"

#include <algorithm>
#include <map>
#include <optional>

#include "engine/base/number.h"

namespace norn::scenarios {
namespace {

const std::map<std::string, double> kTimeUnits = {{"s", 1}, {"m", 60}, {"h", 3600}};

// "3/16": the fourth of 16 machines, as job arrays count them.
bool ParsePart(const std::string& text, CampaignArguments& campaign) {
  const size_t slash = std::min(text.find('/'), text.size());
  const std::optional<uint64_t> part = ParseUint64(text.substr(0, slash));
  const std::optional<uint64_t> parts = ParseUint64(text.substr(std::min(slash + 1, text.size())));
  if (!part || !parts || *part >= *parts) return false;
  campaign.part = *part;
  campaign.parts = *parts;
  return true;
}

}  // namespace

CLI::App* CampaignWords::AddTo(CLI::App& app, std::string& seeds, uint64_t& jobs,
                               std::string& plant) {
  CLI::App* many = app.add_subcommand(
      "campaign", "play many seeds of many scenarios; resumes after an interruption");
  many->add_option("FILE", campaign_.files, "scenario files, which take turns");
  many->add_option("--seeds", seeds, "FIRST..LAST, of each file");
  many->add_option("--out", campaign_.out, "the folder of its state, result.json and index.html")
      ->required();
  many->add_option("--jobs", jobs, "worker processes (default 1)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1024}));
  many->add_option("--for", campaign_.for_s, "end after this time: 90s, 30m, 8h (default: never)")
      ->transform(CLI::AsNumberWithUnit(kTimeUnits));
  many->add_option("--seed-limit", campaign_.seed_s_max,
                   "a seed that takes longer has failed (default 600s)")
      ->transform(CLI::AsNumberWithUnit(kTimeUnits));
  many->add_option("--pages", campaign_.pages, "pages for each group of failures (default 3)");
  many->add_flag(
      "--require-cover", campaign_.require_cover,
      "fail when a mark of engine/base/cover.h was never passed, or a kind of message or "
      "order never interrupted");
  many->add_flag("--fresh", campaign_.fresh, "discard the results in --out, and start again");
  many->add_option("--plant", plant, "as for run");
  many->add_option("--part", part_,
                   "play every COUNT-th seed only: NUMBER/COUNT, NUMBER from 0 on, as "
                   "SLURM_ARRAY_TASK_ID and JOB_COMPLETION_INDEX");
  many->add_option("--merge", merge_.folders,
                   "merge the --out folders of all parts into --out; with --seeds, missing "
                   "ones fail");
  many->add_option("--junit", campaign_.junit, "write the result as JUnit XML, too");
  return many;
}

std::string CampaignWords::Settle() {
  if (merges()) {
    return campaign_.files.empty() ? "" : "--merge reads from its folders which files they are of";
  }
  if (campaign_.files.empty()) return "campaign: which scenario files?";
  if (part_.empty() || ParsePart(part_, campaign_)) return "";
  return "--part takes NUMBER/COUNT, from 0/COUNT on";
}

MergeArguments CampaignWords::merge() const {
  MergeArguments merge = merge_;
  merge.out = campaign_.out;
  merge.junit = campaign_.junit;
  merge.require_cover = campaign_.require_cover;
  return merge;
}

}  // namespace norn::scenarios
