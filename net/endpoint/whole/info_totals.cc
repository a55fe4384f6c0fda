#include "net/endpoint/whole/info_totals.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/table.h"
#include "engine/families/server/info.h"

namespace norn::net::endpoint {
namespace {

using FieldValues = std::vector<std::string_view>;  // of the shards that have the field

std::string_view TakeUpTo(std::string_view* rest, char end) {
  const std::string_view piece = rest->substr(0, rest->find(end));
  rest->remove_prefix(std::min(piece.size() + 1, rest->size()));
  return piece;
}

int64_t WrappingSum(int64_t a, int64_t b) {
  return static_cast<int64_t>(static_cast<uint64_t>(a) + static_cast<uint64_t>(b));
}

int64_t TotalOfIntegers(std::string_view title, std::string_view name, const FieldValues& values) {
  const bool adds = title != "Persistence" || name.find("_keys") != std::string_view::npos ||
                    name.ends_with("_size") || name == "rdb_changes_since_last_save";
  int64_t total = ParseInt64(values[0]).value_or(0);
  for (size_t i = 1; i < values.size(); ++i) {
    const int64_t value = ParseInt64(values[i]).value_or(0);
    if (name == "rdb_last_save_time" || name == "aof_enabled" || name == "value_compression") {
      total = std::min(total, value);
    } else if (name == "tier_fill_percent" || name == "tier_full" || name == "tier_write_failing") {
      total = std::max(total, value);
    } else if (name == "maxmemory" && (total == 0 || value == 0)) {
      total = 0;  // no limit
    } else {
      total = adds ? WrappingSum(total, value) : std::max(total, value);
    }
  }
  return total;
}

// Of values such as "keys=3,expires=1,avg_ttl=500".
std::string TotalOfLists(const FieldValues& values) {
  std::vector<std::pair<std::string_view, double>> sums;
  const auto sum_of = [&](std::string_view name) -> double& {
    for (auto& sum : sums) {
      if (sum.first == name) return sum.second;
    }
    return sums.emplace_back(name, 0).second;
  };
  for (std::string_view rest : values) {
    double expires = 0;
    while (!rest.empty()) {
      std::string_view item = TakeUpTo(&rest, ',');
      const std::string_view name = TakeUpTo(&item, '=');
      const double value = ParseDouble(item).value_or(0);
      if (name == "expires") expires = value;
      sum_of(name) += name == "avg_ttl" ? value * expires : value;
    }
  }
  std::map<std::string_view, double> by_name(sums.begin(), sums.end());
  std::string text;
  for (const auto& [name, sum] : sums) {
    text += fmt::format("{}{}=", text.empty() ? "" : ",", name);
    if (name == "usec_per_call") {
      text += fmt::format("{:.2f}", by_name["usec"] / std::max(by_name["calls"], 1.0));
    } else {
      text +=
          fmt::format("{:.0f}", name == "avg_ttl" ? sum / std::max(by_name["expires"], 1.0) : sum);
    }
  }
  return text;
}

std::string TotalOfField(std::string_view title, std::string_view name, const FieldValues& values) {
  const std::string_view first = values[0];
  if (ParseInt64(first)) return std::to_string(TotalOfIntegers(title, name, values));
  if (first.find('=') != std::string_view::npos) return TotalOfLists(values);
  const std::string_view unit = first.ends_with('%') ? "%" : "";
  if (!ParseDouble(first.substr(0, first.size() - unit.size()))) {
    return std::string(std::ranges::count(values, "err") > 0 ? "err" : first);
  }
  double sum = 0;
  for (const std::string_view value : values) {
    sum += ParseDouble(value.substr(0, value.find('%'))).value_or(0);
  }
  const double shares = name.ends_with("_kbps") ? 1 : static_cast<double>(values.size());
  return fmt::format("{:.2f}{}", sum / shares, unit);
}

InfoPage::Section TotalOfSection(const std::string& title, const std::vector<InfoPage>& shards) {
  InfoPage::Section total{title};
  std::map<std::string_view, FieldValues> values;
  for (const InfoPage& shard : shards) {
    const auto section = std::ranges::find(shard.sections, title, &InfoPage::Section::title);
    if (section == shard.sections.end()) continue;
    for (const InfoPage::Field& field : section->fields) {
      if (values[field.name].empty()) total.fields.push_back({field.name, ""});
      values[field.name].push_back(field.value);
    }
  }
  constexpr std::string_view kHuman = "_human";
  for (InfoPage::Field& field : total.fields) {
    const std::string_view name = field.name;
    const std::string* const bytes =
        name.ends_with(kHuman) ? total.Find(name.substr(0, name.size() - kHuman.size())) : nullptr;
    field.value = bytes != nullptr ? HumanBytes(ParseUint64(*bytes).value_or(0))
                                   : TotalOfField(title, name, values[name]);
  }
  return total;
}

bool IsClientStatistic(std::string_view name, bool is_replica) {
  constexpr std::string_view kPrefixes[] = {"endpoint_",
                                            "acl_access_denied_",
                                            "pubsub",
                                            "remote_",
                                            "http_",
                                            "client_",
                                            "keyspace_",
                                            "rejected_",
                                            "evicted_clients",
                                            "total_connections_received",
                                            "total_error_replies"};
  if (name == "total_commands_processed" || name == "instantaneous_ops_per_sec") return !is_replica;
  return std::ranges::any_of(kPrefixes,
                             [&](std::string_view prefix) { return name.starts_with(prefix); });
}

bool MayComeFromPrimary(std::string_view field) {
  TakeUpTo(&field, '_');  // "cmdstat"
  const CommandSpec* const spec = FindByFullName(field);
  return spec == nullptr || field == "ping" || field == "replconf" ||
         (spec->flags & (kWrite | kOpensMulti | kRunsMulti | kSelectsDb)) != 0;
}

}  // namespace

std::string* InfoPage::Section::Find(std::string_view name) {
  const auto found = std::ranges::find(fields, name, &Field::name);
  return found == fields.end() ? nullptr : &found->value;
}

InfoPage InfoPage::Parse(std::string_view text) {
  InfoPage page;
  while (!text.empty()) {
    std::string_view line = TakeUpTo(&text, '\n');
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.starts_with("# ")) {
      page.sections.push_back({std::string(line.substr(2))});
    } else if (!line.empty() && !page.sections.empty()) {
      const std::string_view name = TakeUpTo(&line, ':');
      page.sections.back().fields.push_back({std::string(name), std::string(line)});
    }
  }
  return page;
}

std::string InfoPage::Text() const {
  std::string text;
  for (const Section& section : sections) {
    InfoLines lines(section.title);
    for (const Field& field : section.fields) lines.Add(field.name, field.value);
    text += (text.empty() ? "" : "\r\n") + lines.Take();
  }
  return text;
}

InfoPage::Section* InfoPage::Find(std::string_view title) {
  const auto found = std::ranges::find(sections, title, &Section::title);
  return found == sections.end() ? nullptr : &*found;
}

bool IsSectionOfShards(std::string_view title) {
  constexpr std::string_view kTitles[] = {"Memory",       "Persistence", "Stats",
                                          "Commandstats", "Errorstats",  "Keyspace"};
  return std::ranges::count(kTitles, title) > 0;
}

InfoPage ClientFigures(const InfoPage& node, bool is_replica) {
  InfoPage figures;
  for (InfoPage::Section section : node.sections) {
    if (section.title == "Stats") {
      std::erase_if(section.fields, [&](const InfoPage::Field& field) {
        return !IsClientStatistic(field.name, is_replica);
      });
    } else if (section.title == "Commandstats") {
      std::erase_if(section.fields, [&](const InfoPage::Field& field) {
        return is_replica && MayComeFromPrimary(field.name);
      });
    } else if (section.title != "Errorstats") {
      continue;
    }
    figures.sections.push_back(std::move(section));
  }
  return figures;
}

InfoPage TotalOfShards(const std::vector<InfoPage>& shards) {
  InfoPage total;
  if (shards.empty()) return total;
  for (const InfoPage::Section& section : shards.front().sections) {
    if (IsSectionOfShards(section.title)) {
      total.sections.push_back(TotalOfSection(section.title, shards));
    }
  }
  return total;
}

}  // namespace norn::net::endpoint
