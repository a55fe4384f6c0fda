#pragma once
// `norn-sim help`, and the short list of verbs that `norn-sim --help` shows.

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {

class VerbHelp {
 public:
  // Hides all verbs from --help but those for users. Requires: `app` has all its verbs, and outlives this.
  explicit VerbHelp(CLI::App& app)
      : app_(app),
        verbs_(app.get_subcommands([](CLI::App* verb) { return !verb->get_group().empty(); })) {
    constexpr std::string_view kForUsers[] = {"whatif", "run", "explore", "serve", "explain"};
    for (CLI::App* const verb : verbs_)
      verb->group(std::ranges::count(kForUsers, verb->get_name()) > 0 ? "Verbs" : "");
    app.footer(
        "norn-sim help VERB: the options of a verb (as norn-sim VERB --help)\n"
        "norn-sim help scenario: every key of a scenario file\n"
        "norn-sim help all: the other verbs too");
  }

  // False: there is no such topic, which was told.
  bool Print(const std::string& topic) const {
    std::string names;
    for (CLI::App* const verb : verbs_) {
      if (topic == "all" && verb->get_group().empty()) verb->group("Other verbs");
      names += verb->get_name() + ", ";
    }
    const auto named =
        app_.get_subcommands([&topic](CLI::App* verb) { return verb->get_name() == topic; });
    if (topic.empty() || topic == "all") {
      // App::help would tell of `help` only: that is the subcommand that was parsed.
      fmt::print("{}", app_.get_formatter()->make_help(&app_, app_.get_name(),
                                                       CLI::AppFormatMode::Normal));
    } else if (topic == "scenario") {
      fmt::print("{}", ScenarioHelp());
    } else if (!named.empty()) {
      fmt::print("{}", named[0]->help(app_.get_name()));
    } else {
      fmt::print(stderr,
                 "norn-sim: help {}: there is no such verb (there are {}and the topics all and "
                 "scenario)\n",
                 topic, names);
      return false;
    }
    return true;
  }

 private:
  CLI::App& app_;
  const std::vector<CLI::App*> verbs_;
};

}  // namespace norn::scenarios
