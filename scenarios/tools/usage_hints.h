#pragma once
// Suggests corrections after norn-sim has refused its command line.

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/suggestion.h"

namespace norn::scenarios {

// Prints a line to stderr for a misspelt verb, or for each misspelt option of a known one. `args` are without the program's name.
inline void SuggestCorrections(const CLI::App& app, const std::vector<std::string_view>& args) {
  if (args.empty()) return;
  std::vector<std::string_view> verbs;
  std::vector<std::string_view> options = {"help"};
  if (args[0].starts_with("--")) options.emplace_back("version");
  for (const CLI::App* const verb : app.get_subcommands([](const CLI::App*) { return true; })) {
    verbs.emplace_back(verb->get_name());
    if (verb->get_name() != args[0]) continue;
    for (const CLI::Option* const option : verb->get_options()) {
      options.insert(options.end(), option->get_lnames().begin(), option->get_lnames().end());
    }
  }
  if (const std::string_view verb = ClosestName(args[0], verbs); !verb.empty()) {
    fmt::print(stderr, "There is no verb '{}'. Did you mean '{}'?\n", args[0], verb);
  }
  for (const std::string_view arg : args) {
    if (!arg.starts_with("--")) continue;
    const std::string_view flag = arg.substr(0, arg.find('='));
    const std::string_view meant = ClosestName(flag.substr(2), options);
    if (meant.empty()) continue;
    fmt::print(stderr, "There is no option '{}'. Did you mean '--{}'?\n", flag, meant);
  }
}

}  // namespace norn::scenarios
