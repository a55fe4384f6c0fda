// FT.CONFIG: the options of search under the names that Redis' module has for them.

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/glob.h"
#include "engine/base/number.h"
#include "engine/command/module_replies.h"
#include "engine/command/node_control.h"
#include "engine/config/config.h"
#include "engine/families/search/query_run.h"
#include "engine/families/search/search_handlers.h"
#include "engine/search/args.h"
#include "engine/search/text/bound_terms.h"

namespace norn::handlers {
namespace {

struct SearchOptionName {
  std::string_view name;
  std::string_view option;      // "": SET takes only the fixed value
  std::string_view fixed = {};  // the value that holds then
};

constexpr std::string_view kOnTimeout = "ON_TIMEOUT";
constexpr std::string_view kDialectOption = "search.default-dialect";
constexpr std::string_view kMaxResultsOption = "search.max-results";
constexpr SearchOptionName kSearchOptionNames[] = {{"DEFAULT_DIALECT", kDialectOption},
                                                   {"MAXAGGREGATERESULTS", kMaxResultsOption},
                                                   {"MAXEXPANSIONS", "", "1000000"},
                                                   {"MAXPREFIXEXPANSIONS", "", "1000000"},
                                                   {"MAXSEARCHRESULTS", kMaxResultsOption},
                                                   {"MINPREFIX", "", "1"},
                                                   {kOnTimeout, "search.enable-partial-results"},
                                                   {"TIMEOUT", "search.default-timeout-ms"}};
static_assert(search::text::BoundTerms::kFormsMax == 1000000);

std::string SearchOptionValue(const CommandContext& c, const SearchOptionName& row) {
  if (row.option.empty()) return std::string(row.fixed);
  if (row.name == kOnTimeout) return c.options.search_enable_partial_results ? "return" : "fail";
  if (row.option == kDialectOption) return std::to_string(search::LimitsOf(c).default_dialect);
  if (row.option == kMaxResultsOption && c.options.search_max_results == INT32_MAX)
    return "unlimited";
  return config::Get(c.node.config(), {&row.option, 1})[0].second;
}

void GetSearchOptions(CommandContext& c) {
  std::vector<SearchOptionName> rows;
  for (const SearchOptionName& row : kSearchOptionNames) {
    if (GlobMatch(Lower(c.word(2)), Lower(row.name))) rows.push_back(row);
  }
  const bool as_map = WantsRedisResp3(c);
  as_map ? c.reply.Map(rows.size()) : c.reply.Array(rows.size());
  for (const SearchOptionName& row : rows) {
    if (!as_map) c.reply.Array(2);
    c.reply.Bulk(row.name);
    c.reply.Bulk(SearchOptionValue(c, row));
  }
}

absl::Status SetSearchOption(CommandContext& c) {
  const SearchOptionName* const row = std::ranges::find_if(
      kSearchOptionNames, [&](const auto& some) { return WordIs(c.word(2), Lower(some.name)); });
  if (row == std::end(kSearchOptionNames)) {
    return absl::InvalidArgumentError("Invalid option " + search::Quoted(c.word(2)));
  }
  std::string value(c.word(3));
  if (row->option.empty()) {
    if (value == row->fixed) return absl::OkStatus();
    return absl::InvalidArgumentError(fmt::format(
        "{} is always {}: leave it unset. A prefix of any length matches all of its words",
        row->name, row->fixed));
  }
  if (row->option == kMaxResultsOption && (value == "-1" || value == "unlimited"))
    value = std::to_string(INT32_MAX);
  // Redis has no counterpart of the option's 0.
  if (row->option == kDialectOption && (ParseInt64(value) < 1 || ParseInt64(value) > 4)) {
    return absl::InvalidArgumentError("DEFAULT_DIALECT must be from 1 to 4");
  }
  if (row->name == kOnTimeout) {
    if (!WordIs(value, "return") && !WordIs(value, "fail")) {
      return absl::InvalidArgumentError("ON_TIMEOUT must be RETURN or FAIL");
    }
    value = WordIs(value, "return") ? "yes" : "no";
  }
  return c.node.SetConfig({{std::string(row->option), value}}, c.session.is_local());
}

}  // namespace

void FtConfig(CommandContext& c) {
  if (c.count() == 3 && WordIs(c.word(1), "get")) return GetSearchOptions(c);
  if (c.count() != 4 || !WordIs(c.word(1), "set")) {
    return search::ReplyError(c,
                              "FT.CONFIG needs GET and a pattern, or SET, an option and a value");
  }
  const absl::Status status = SetSearchOption(c);
  status.ok() ? c.reply.Ok() : search::ReplyError(c, status);
}

}  // namespace norn::handlers
