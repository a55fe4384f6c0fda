#pragma once
// `norn-sim whatif`: its arguments, files and processes.

#include <CLI/CLI.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "scenarios/tools/whatif/deployment.h"
#include "scenarios/tools/whatif/study.h"

namespace norn::scenarios {

class WhatIfCommand {
 public:
  // Adds the subcommand. This and `seeds` must outlive the parsing.
  CLI::App* AddTo(CLI::App& app, std::string& seeds);
  // The exit code: 0; 1: a bound or the baseline is exceeded, or a run gave no figures; 2: wrong usage, or a bad file.
  int Run(uint64_t first_seed, uint64_t last_seed) const;

 private:
  void AddConditions(CLI::App& verb);
  void AddDeployment(CLI::App& verb);
  absl::StatusOr<Setting> ReadSetting() const;
  absl::StatusOr<DataModel> ReadData() const;
  // One for each server; Valkey's comes first.
  absl::StatusOr<std::vector<Study>> Prepare(uint64_t first_seed, uint64_t last_seed) const;
  absl::StatusOr<Bounds> ReadBounds(const Study& study) const;
  bool WriteRuns(const Study& study, const std::string& folder) const;
  absl::Status WriteFiles(const std::vector<Study>& studies) const;

  DeploymentFlags deployment_;
  std::string baseline_, junit_, report_, max_outage_;
  std::string latency_ = "500us";
  std::string data_size_, bandwidth_, load_speed_;
  std::vector<std::string> faults_;
  std::optional<int64_t> max_lost_;
  int64_t tolerance_percent_ = Bounds().tolerance_percent;
  int64_t writes_per_second_ = Setting().writes_per_second;
  uint64_t jobs_ = 0;  // one for each core
  bool json_ = false;
  bool no_advice_ = false;
};

}  // namespace norn::scenarios
