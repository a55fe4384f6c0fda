#pragma once
// `norn-sim serve`: a simulated cluster on ports of this machine.

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/tools/serve/sweep_suite.h"

namespace norn::scenarios {

class ServeCommand {
 public:
  // The scenario of a file, or nothing, which was told then.
  using Load = std::function<std::optional<Scenario>(const std::string& path)>;

  // Adds the subcommand. This must outlive the parsing.
  CLI::App* AddTo(CLI::App& app);
  // Serves until it is told to end. The exit code: 0, 1 (no cluster came to be), 2 (wrong usage), or that of the program that it ran.
  int Run(const Load& load);

 private:
  void AddSweep(CLI::App& serve);
  bool Given(const char* option) const { return verb_->count(option) > 0; }
  int Serve(Offer offer) const;
  int Sweep(Offer offer);
  suite::SweepTarget TargetFor(const suite::ServeSetup& setup) const;
  // The scenario, with what the command line says. InvalidArgument: what is wrong.
  absl::StatusOr<suite::ServeSetup> SetupFor(Offer offer) const;
  // "": done; else what is wrong.
  std::string SettleForm(suite::ServeSetup& setup) const;
  std::string SettleOptions(suite::ServeSetup& setup) const;

  const CLI::App* verb_ = nullptr;
  std::string file_;
  std::string offer_ = "cluster";
  std::optional<int64_t> shards_, replicas_, zones_, timeout_ms_;
  std::optional<uint64_t> seed_;
  std::vector<std::string> options_;
  std::string program_, driver_, fault_, fault_time_;
  bool sweep_ = false;
  suite::ServeSetup setup_;
  suite::SuiteOptions suite_;
};

}  // namespace norn::scenarios
