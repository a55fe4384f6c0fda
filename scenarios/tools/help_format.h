#pragma once
// Formats the flags in norn-sim's help texts. CLI11's own format shows its types and validators, as in "UINT:INT in [1 - 26] Excludes:".
// ci/process/reference/sim_help.py parses this format.

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

class HelpFormat : public CLI::Formatter {
 public:
  // Returns the placeholder for the flag's value.
  std::string make_option_opts(const CLI::Option* option) const override {
    if (option->get_type_name().empty()) return "";
    const std::string_view repeats = option->get_expected_max() > kFixedValuesMax ? " ..." : "";
    if (option->get_positional()) return std::string(repeats);
    return fmt::format(" {}{}", ValueName(option->get_type_name()), repeats);
  }

  // Returns the description, and the flag's constraints on a line below it.
  std::string make_option_desc(const CLI::Option* option) const override {
    const std::string type = option->get_type_name();
    std::vector<std::string> notes;
    if (option->get_required()) notes.emplace_back("required");
    if (const std::string choices = Between(type, "{", "}"); !choices.empty()) {
      notes.push_back("one of " + absl::StrReplaceAll(choices, {{",", ", "}}));
    }
    if (const std::string range = Between(type, " in [", "]"); !range.empty()) {
      notes.push_back("from " + absl::StrReplaceAll(range, {{" - ", " to "}}));
    }
    if (!option->get_needs().empty()) notes.push_back("needs " + Names(option->get_needs()));
    if (!option->get_excludes().empty()) {
      notes.push_back("not with " + Names(option->get_excludes()));
    }
    if (notes.empty()) return option->get_description();
    return fmt::format("{}\n[{}]", option->get_description(), fmt::join(notes, "; "));
  }

 private:
  // CLI11 gives a flag with any number of values a huge maximum.
  static constexpr int kFixedValuesMax = 1000;

  static std::string_view ValueName(std::string_view type) {
    if (type.starts_with("TIME") || type.find("[UNIT]") != std::string_view::npos) return "TIME";
    if (type.starts_with("INT") || type.starts_with("UINT")) return "N";
    return type.starts_with("FLOAT") ? "NUMBER" : "VALUE";
  }

  static std::string Between(const std::string& text, std::string_view open,
                             std::string_view close) {
    const size_t at = text.find(open);
    if (at == std::string::npos) return "";
    const size_t begin = at + open.size();
    return text.substr(begin, text.find(close, begin) - begin);
  }

  static std::string Names(const std::set<CLI::Option*>& options) {
    std::vector<std::string> names;
    names.reserve(options.size());
    for (const CLI::Option* const option : options) names.push_back(option->get_name());
    std::ranges::sort(names);
    return fmt::format("{}", fmt::join(names, ", "));
  }
};

}  // namespace norn::scenarios
