#include "engine/families/redis_forms.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/session/redis_source.h"

namespace norn {
namespace {

using RedisArgs = std::span<const std::string_view>;

RedisForm CopiedForm(RedisArgs args) { return {.args = {args.begin(), args.end()}}; }

RedisForm RenamedForm(RedisArgs args, std::string_view name) {
  RedisForm form = CopiedForm(args);
  form.args[0] = name;
  return form;
}

// Redis ignores the arguments after the first `count`.
RedisForm FirstArgsOnly(RedisArgs args, size_t count) {
  return args.size() > count ? CopiedForm(args.first(count)) : RedisForm();
}

// ---- JSON ----

// JSON.SET and JSON.MERGE take their options in any order. Of repeated options, the last counts.
RedisForm JsonSetForm(RedisArgs args) {
  constexpr size_t kFirstOption = 4;
  if (args.size() <= kFirstOption) return {};
  std::vector<std::string_view> options;
  std::optional<std::string_view> float_type;
  for (size_t at = kFirstOption; at < args.size(); ++at) {
    const bool has_value = at + 1 < args.size();
    if (has_value && WordIs(args[at], "format")) {
      if (args[++at] == "BSON") return {.refusal = "norn does not read FORMAT BSON"};
    } else if (has_value && WordIs(args[at], "fpha")) {
      float_type = args[++at];
    } else {
      options.push_back(args[at]);
    }
  }
  if (float_type) options.insert(options.end(), {"FPHA", *float_type});
  if (options.size() == args.size() - kFirstOption && !float_type) return {};
  RedisForm form = CopiedForm(args.first(kFirstOption));
  form.args.insert(form.args.end(), options.begin(), options.end());
  return form;
}

// JSON.ARRPOP key [FORMAT format] [path [index]]. An index that is no integer means the last element.
RedisForm JsonPopForm(RedisArgs args) {
  const size_t path = args.size() > 3 && WordIs(args[2], "format") ? 4 : 2;
  const bool has_index = args.size() > path + 1 && ParseInt64(args[path + 1]);
  const size_t end = std::min(args.size(), path + (has_index ? 2 : 1));
  if (args.size() <= 2 || (path == 2 && end == args.size())) return {};
  RedisForm form = CopiedForm(args.first(2));
  for (size_t at = path; at < end; ++at) form.args.emplace_back(args[at]);
  return form;
}

RedisForm JsonForm(std::string_view verb, RedisArgs args) {
  if (verb == "set" || verb == "merge") return JsonSetForm(args);
  if (verb == "arrpop") return JsonPopForm(args);
  if (verb == "del" || verb == "forget" || verb == "toggle" || verb == "clear") {
    return FirstArgsOnly(args, 3);
  }
  if (verb == "numincrby" || verb == "nummultby" || verb == "strappend") {
    return FirstArgsOnly(args, 4);
  }
  if (verb == "arrtrim") return FirstArgsOnly(args, 5);
  if (verb != "numpowby" || args.size() < 4) return {};
  RedisForm form = RenamedForm(args.first(4), "JSON.NUMMULTBY");
  form.args[3].insert(0, 1, kRedisPowerSign);
  return form;
}

// ---- search ----

// The handlers know that Redis' forms do nothing where the change is there already.
RedisForm SearchForm(std::string_view verb, RedisArgs args) {
  constexpr std::pair<std::string_view, std::string_view> kNames[] = {
      {"_createifnx", "FT.CREATE"},      {"_alterifnx", "FT.ALTER"},
      {"_aliasaddifnx", "FT.ALIASADD"},  {"_aliasdelifx", "FT.ALIASDEL"},
      {"aliasupdate", "FT.ALIASUPDATE"}, {"synupdate", "FT.SYNUPDATE"},
      {"dictadd", "FT.DICTADD"},         {"dictdel", "FT.DICTDEL"}};
  // Redis propagates the deletion of each document by itself.
  const bool drops = verb == "_dropindexifx" || verb == "_dropifx";
  if (drops && args.size() == 3 && WordIs(args[2], "_forcekeepdocs")) {
    return RenamedForm(args.first(2), "FT.DROPINDEX");
  }
  for (const auto& [in_redis, name] : kNames) {
    if (verb != in_redis) continue;
    return Lower(args[0]) == Lower(name) ? RedisForm() : RenamedForm(args, name);
  }
  return {};
}

// ---- filters ----

// Before 8.2, Redis took error rates that later releases and norn lower to 0.25.
bool HasUncappedRate(std::string_view rate, RedisRelease release) {
  return release < RedisRelease::k8_2 && ParseDouble(rate).value_or(0) > 0.25;
}

constexpr std::string_view kUncappedRate =
    "an error rate above 0.25 gives different filters in different releases of Redis";

// Returns the option of BF.INSERT or CF.INSERT that Redis takes `arg` for, by its first letters.
std::string_view InsertOptionOf(std::string_view arg, bool is_bloom) {
  const std::string start = Lower(arg.substr(0, 3));
  if (start.starts_with('i')) return "items";
  if (start.starts_with('c')) return "capacity";
  if (start.starts_with('e')) return start.starts_with("er") ? "error" : "expansion";
  if (!start.starts_with('n')) return {};
  return !is_bloom || (start.size() == 3 && start[2] == 'c') ? "nocreate" : "nonscaling";
}

// Spells the options out, and puts NONSCALING last, because in Redis it overrides EXPANSION.
RedisForm InsertForm(RedisArgs args, bool is_bloom, RedisRelease release) {
  if (args.size() < 2) return {};
  std::vector<std::string_view> options;
  bool scales = true;
  bool is_changed = false;
  size_t at = 2;
  for (; at < args.size(); ++at) {
    const std::string_view option = InsertOptionOf(args[at], is_bloom);
    if (option.empty()) return {};
    is_changed |= !WordIs(args[at], option) || (!scales && option == "expansion");
    if (option == "items") break;
    scales &= option != "nonscaling";
    if (option != "nonscaling") options.push_back(option);
    if (option.starts_with('n') || at + 1 == args.size()) continue;
    options.push_back(args[++at]);
    if (option == "error" && HasUncappedRate(args[at], release)) return {.refusal = kUncappedRate};
  }
  if (!is_changed || at >= args.size()) return {};
  if (!scales) options.emplace_back("nonscaling");
  options.emplace_back("items");
  RedisForm form = CopiedForm(args.first(2));
  form.args.insert(form.args.end(), options.begin(), options.end());
  for (const std::string_view item : args.subspan(at + 1)) form.args.emplace_back(item);
  return form;
}

// Redis looks for the options of BF.RESERVE and CF.RESERVE among all arguments, the key included.
RedisForm ReserveForm(RedisArgs args, bool is_bloom, RedisRelease release) {
  if (args.size() < 3) return {};
  if (is_bloom && HasUncappedRate(args[2], release)) return {.refusal = kUncappedRate};
  for (const std::string_view option : {"nonscaling", "expansion", "bucketsize", "maxiterations"}) {
    if (WordIs(args[1], option)) return {.refusal = "Redis may take the key for an option"};
  }
  return {};
}

// ---- time series ----

bool LacksTimestamp(RedisArgs args) {
  const auto option =
      std::ranges::find_if(args, [](std::string_view arg) { return WordIs(arg, "timestamp"); });
  return args.end() - option < 2 || option[1] == "*";
}

}  // namespace

RedisForm ReadRedisForm(std::span<const std::string_view> args, RedisRelease release) {
  constexpr size_t kNameBytesMax = 32;
  if (args[0].size() > kNameBytesMax || !IsModuleCommand(args[0])) return {};
  const std::string lower = Lower(args[0]);
  const std::string_view name = lower;
  const std::string_view module = name.substr(0, name.find('.'));
  const std::string_view verb = name.substr(module.size() + 1);
  if (module == "json") return JsonForm(verb, args);
  // The shards of a cluster propagate search commands with an underscore in front.
  if (module == "ft" || module == "_ft") return SearchForm(verb, args);
  if (module == "bf" || module == "cf") {
    if (verb == "reserve") return ReserveForm(args, module == "bf", release);
    if (verb == "insert" || verb == "insertnx") return InsertForm(args, module == "bf", release);
  }
  const bool increments = module == "ts" && (verb == "incrby" || verb == "decrby");
  return {.uses_local_clock = increments && LacksTimestamp(args)};
}

}  // namespace norn
