#pragma once
// `norn-sim serve`: a simulated cluster on ports of this machine.

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/tools/serve/served_form.h"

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
  // What came of serving once.
  struct Outcome {
    int code = 0;  // the exit code, traps aside
    bool timed_out = false;
    std::vector<std::string> commands = {};    // Relay::commands
    std::vector<std::string> idle_traps = {};  // Relay::TrapFailures
  };

  void AddSweep(CLI::App& serve);
  // `fault`: as "3:drop-reply", or "". `repeats`: it is a run of a sweep after the first, which is silent and has a time limit.
  Outcome Serve(const std::string& fault, bool repeats);
  int Sweep();
  // The command line that repeats one run of the sweep.
  std::string RepeatLine(const std::string& fault) const;
  bool Settle(const Load& load);
  // "": done; else what is wrong.
  std::string SettleForm();
  std::string SettleOptions();
  // Prints where it listens; returns the same as variables for a program.
  std::vector<std::string> Announce(const std::vector<uint16_t>& ports, uint16_t control,
                                    uint64_t seed) const;

  std::string file_;
  uint16_t port_ = 7000;
  std::optional<uint16_t> control_;
  std::optional<int64_t> shards_, replicas_, zones_, timeout_ms_;
  std::optional<uint64_t> seed_;
  std::vector<std::string> options_;
  std::string program_, fault_;
  bool sweep_ = false;
  int64_t sweep_timeout_s_ = 30;
  const CLI::App* verb_ = nullptr;
  std::string offer_ = "cluster";
  ServedForm form_;
  double speed_ = 1;
  bool json_ = false;
  bool parent_ = false;
  Scenario scenario_;
};

}  // namespace norn::scenarios
