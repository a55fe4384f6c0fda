#include "scenarios/testbed/workloads/reference/typed_draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include "engine/base/number.h"
#include "engine/command/family.h"
#include "engine/command/table.h"

namespace norn::scenarios::workloads {
namespace {

constexpr std::string_view kPrefixPlaceholder = "\x01";
constexpr std::string_view kGenericFamily = "keys";

// The command that adds elements to a family's first key.
struct FillRow {
  std::string_view family;
  std::string_view start;
};
constexpr auto kFillRows = std::to_array<FillRow>({
    {"strings", "APPEND k0"},
    {"lists", "RPUSH l0"},
    {"sets", "SADD s0"},
    {"hashes", "HSET h0"},
    {"zsets", "ZADD z0"},
    {"streams", "XADD r0 0-*"},
    {"json", "JSON.SET j0 $"},
});

// The options that decide a family's replies, by the beginning of their names.
struct FamilyOption {
  std::string_view family;
  std::string_view option;
};
constexpr auto kFamilyOptions = std::to_array<FamilyOption>({
    {"json", "json."},
    {"json", "module-replies"},
    {"cuckoo", "module-replies"},
    {"timeseries", "ts-"},
    {"hyperloglog", "hll-"},
});

// A document, and commands for it that no form draws because the family's model lacks them. '#' is the key.
// clang-format off
constexpr std::string_view kRichDocument = R"(JSON.SET # $ {"a":[1,2.5,{"b":3,"c":"x"},[4,5],null],"b":{"a":7,"b":true},"c":"s"})";
constexpr auto kRareJsonCommands = std::to_array<std::string_view>({
    R"(JSON.DEL # $.a[?(@.b>2&&@.c=="x")])", "JSON.DEL # $.a[0:4:2]", "JSON.DEL # $.a[0,-1]", "JSON.DEL # $['a','c']",
    "JSON.SET # $..[?(@<=2||@==null)] 9", "JSON.SET # .b.n [1]", R"(JSON.SET # $.b["q"] 1 NX)", "JSON.NUMINCRBY # $.a[?(@!=1)] 0.5",
    "JSON.NUMMULTBY # .b.a 1e300", "JSON.ARRAPPEND # a[3] 6", "JSON.CLEAR # $.a[2:]", "JSON.TOGGLE # .b.b", "JSON.MERGE # $.a[0] null",
    "JSON.GET # INDENT _ NEWLINE / SPACE . $.a[?(@.c)] $.b", "JSON.RESP #", "JSON.STRLEN # $..c", "JSON.OBJLEN # .b",
    R"(JSON.DEL # $.a[?(2<@.b||@.c!="y")])", "JSON.GET # $.a[?(@.b==$.b.a)]", "JSON.GET # $..a[::-1]", "JSON.GET # $.a[?(@[0]>=4)]",
    "JSON.MSET # $.b.m 1 # $.z.y 2", R"(JSON.MSET # $.b.m {"d":1,"d":2e-7})", "JSON.OBJKEYS # .b", "JSON.ARRINDEX # .a [4,5] 1 -1",
});
// clang-format on

// Parts of the forms that the last release lacks, or answers differently. It is built without the example family.
constexpr auto kChangedForms = std::to_array<std::string_view>({"<counter>"});

bool HasText(const DrawnForm& form, std::string_view text) {
  return form.text.find(text) != std::string_view::npos;
}

bool SetsTtl(const DrawnForm& form) {
  return !form.text.starts_with('X') && (HasText(form, "<ms>") || HasText(form, "<seconds>") ||
                                         HasText(form, "<unix-ms>") || HasText(form, "EXPIREAT"));
}

bool MayWrite(const DrawnForm& form) {
  const CommandSpec& spec = SpecOf(form);
  return spec.Has(kWrite) || spec.Has(kMayReplicate) || (form.flags & kScripted) != 0;
}

bool IsOfBothReleases(const DrawnForm& form) {
  return (form.flags & kNoted) == 0 &&
         std::ranges::none_of(kChangedForms,
                              [&](std::string_view text) { return HasText(form, text); });
}

// How a stream's entries are packed depends on how a node got them. A compaction rule needs two keys on one node, which a move key by
// key does not keep.
bool IsComparableAfterFaults(const DrawnForm& form) {
  return IsComparable(form) && (form.flags & (kByChance | kByClock)) == 0 &&
         !HasText(form, " ~ ") && !HasText(form, "XINFO STREAM") && !HasText(form, "TS.CREATERULE");
}

bool HasUnsteadyOption(std::string_view family, const TypedChoices& choices) {
  return std::ranges::any_of(kFamilyOptions, [&](const FamilyOption& row) {
    return row.family == family &&
           std::ranges::any_of(choices.unsteady_options, [&row](const std::string& name) {
             return name.starts_with(row.option);
           });
  });
}

// The families with a fill have the most encodings, so they are drawn more often.
std::set<std::string_view> DrawFamilies(Prng& prng) {
  std::vector<std::string_view> names;
  for (const norn::Family* const family : Families()) {
    if (!family->forms.empty() && family->name != kGenericFamily) names.push_back(family->name);
  }
  std::set<std::string_view> drawn = {kFillRows[prng.Below(kFillRows.size())].family};
  for (int64_t count = prng.Between(0, 2); count > 0; --count) {
    drawn.insert(names[prng.Below(names.size())]);
  }
  return drawn;
}

DrawnRequest WithPrefix(DrawnRequest request, const std::string& prefix) {
  for (Words& command : request.commands) {
    for (std::string& argument : command) {
      if (argument.starts_with(kPrefixPlaceholder)) argument.replace(0, 1, prefix);
    }
  }
  return request;
}

bool IsKeyArgument(const std::string& argument) { return argument.starts_with(kPrefixPlaceholder); }

Words AsScript(const Words& command) {
  Words script = {"EVAL", "return redis.pcall(unpack(ARGV))", ""};
  std::ranges::copy_if(command, std::back_inserter(script), IsKeyArgument);
  script[2] = std::to_string(script.size() - 3);
  script.insert(script.end(), command.begin(), command.end());
  return script;
}

// Returns a document whose members are of drawn types, and a write to all of them. The write then changes some and skips others.
Commands DrawWildcardWrite(Prng& prng) {
  constexpr auto kMembers = std::to_array<std::string_view>(
      {"[]", "[]", "[1,2]", "[1,2]", "{}", R"({"a":1})", "0", "2", "true", R"("s")"});
  constexpr auto kWrites = std::to_array<std::string_view>(
      {"ARRPOP # $.*", "ARRTRIM # $.* 0 0", "ARRAPPEND # $.* 3", "ARRINSERT # $.* 0 3",
       "CLEAR # $.*", "TOGGLE # $.*", "NUMINCRBY # $.* 1", R"(STRAPPEND # $.* "t")",
       "DEL # $.*.a"});
  std::string members;
  for (const char name : {'a', 'b', 'c', 'd'}) {
    members += fmt::format(R"(,"{}":{})", name, kMembers[prng.Below(kMembers.size())]);
  }
  return {{"JSON.SET", "#", "$", "{" + members.substr(1) + "}"},
          Args("JSON.{}", kWrites[prng.Below(kWrites.size())])};
}

DrawnRequest DrawRareJson(const std::string& key, Prng& prng) {
  DrawnRequest request{
      prng.OneIn(2) ? DrawWildcardWrite(prng)
                    : Commands{SplitArgs(kRichDocument),
                               SplitArgs(kRareJsonCommands[prng.Below(kRareJsonCommands.size())])}};
  request.commands.insert(request.commands.begin(), {"MULTI"});
  request.commands.push_back({"EXEC"});
  for (Words& command : request.commands) std::ranges::replace(command, std::string("#"), key);
  return request;
}

RandomCommandSettings SourceSettings(bool only_scripts) {
  return {.prefix = std::string(kPrefixPlaceholder),
          .keys_of_type = 2,
          .only_scripts = only_scripts,
          .modules = true,
          .short_lives = false};
}

}  // namespace

TypedDraw::TypedDraw(TypedChoices choices, Prng prng)
    : choices_(std::move(choices)),
      prng_(prng),
      commands_(SourceSettings(false), prng_.Fork()),
      scripts_(SourceSettings(true), prng_.Fork()),
      families_(DrawFamilies(prng_)) {
  for (const norn::Family* const family : Families()) {
    const bool is_generic = family->name == kGenericFamily;
    if (!is_generic && !families_.contains(family->name)) continue;
    for (const DrawnForm& form : family->forms) {
      // The lock script sets a TTL that ends at a moment which the client does not know.
      if (HasText(form, "lock-script")) continue;
      if (choices_.mixes_releases && !IsOfBothReleases(form)) continue;
      forms_.insert(&form);
      if (is_generic) generic_forms_.insert(&form);
      if (IsComparableAfterFaults(form) && (choices_.ttls || !SetsTtl(form)) &&
          !HasUnsteadyOption(family->name, choices_))
        comparable_forms_.insert(&form);
    }
  }
}

std::string TypedDraw::DrawBytes(std::string_view alphabet, size_t count) {
  std::string bytes(count, '\0');
  for (char& byte : bytes) byte = alphabet[prng_.Below(alphabet.size())];
  return bytes;
}

// Lives are multiples of 1000 s and hardly ever equal, so GT and LT decide alike on servers that run a command at different times.
std::string TypedDraw::DrawLife(int64_t unit_ms) {
  return std::to_string(prng_.Between(2, 1'000'000) * 1'000'000 / unit_ms);
}

Words TypedDraw::DrawFill(std::string_view family, const Words& start) {
  // The elements and their bytes: small; past the limits of a listpack and an intset; past the limit of a list's node, and the
  // thresholds for long payloads and for values that a slot move sends in pieces.
  constexpr auto kSmall = std::to_array<std::pair<size_t, size_t>>(
      {{3, 0}, {3, 10}, {8, 20}, {1, 70}, {2, 260}, {130, 2}, {520, 0}});
  constexpr auto kLarge =
      std::to_array<std::pair<size_t, size_t>>({{2, 9000}, {1, 40'000}, {600, 60}, {4, 70'000}});
  auto [count, bytes] = kLarge[prng_.Below(kLarge.size())];
  if (count * bytes <= choices_.large_bytes && prng_.OneIn(2)) {
    choices_.large_bytes -= count * bytes;
  } else {
    std::tie(count, bytes) = kSmall[prng_.Below(prng_.OneIn(4) ? kSmall.size() : 5)];
  }
  const std::string_view alphabet =
      family != "json" && prng_.OneIn(3) ? std::string_view("\0\r\n\xff\x80 $*", 8) : "abcdefgh";
  Words command = start;
  std::string text;
  for (size_t i = 0; i < count; ++i) {
    const std::string element = std::to_string(i) + DrawBytes(alphabet, bytes);
    if (family == "zsets") command.push_back(fmt::format("{}.5", i));
    if (family == "hashes" || family == "streams") command.push_back(fmt::format("f{}", i));
    if (family == "json") {
      text += fmt::format("{}\"{}\"", i == 0 ? "" : ",", element);
    } else if (family == "strings") {
      text += element;
    } else {
      command.push_back(element);
    }
  }
  if (family == "json") text = fmt::format(R"({{"a":[{}]}})", text);
  if (!text.empty()) command.push_back(std::move(text));
  return command;
}

std::vector<DrawnRequest> TypedDraw::Fill(const std::string& prefix) {
  std::vector<DrawnRequest> requests;
  // The dictionary of suggestions is the only type without forms.
  if (prng_.OneIn(8)) {
    requests.push_back({{{"FT.SUGADD", prefix + "words", DrawBytes("ab", 4), "1.5", "INCR"}}});
    requests.push_back(
        {{{"MULTI"}, {"FT.SUGLEN", prefix + "words"}, {"DEL", prefix + "none"}, {"EXEC"}}});
  }
  for (const FillRow& row : kFillRows) {
    if (!families_.contains(row.family) || HasUnsteadyOption(row.family, choices_)) continue;
    Words start = SplitArgs(row.start);
    latest_key_ = start[1];
    start[1] = LatestKey(prefix);
    requests.push_back({{DrawFill(row.family, start)}});
    // Most commands of streams need a group with pending entries.
    if (row.family == "streams") {
      requests.push_back({{{"XGROUP", "CREATE", start[1], "g0", "0"}}});
      requests.push_back({{{"XREADGROUP", "GROUP", "g0", "c0", "STREAMS", start[1], ">"}}});
    }
    if (choices_.ttls && prng_.OneIn(2)) requests.push_back({{{"PEXPIRE", start[1], DrawLife(1)}}});
  }
  return requests;
}

DrawnRequest TypedDraw::DrawCommand(Forms forms, bool reads) {
  const std::set<const DrawnForm*>& allowed = forms == Forms::kAll ? forms_ : comparable_forms_;
  for (;;) {
    RandomCommands& source = prng_.OneIn(64) ? scripts_ : commands_;
    Words command = source.Next();
    const DrawnForm& form = source.form();
    const bool is_generic = generic_forms_.contains(&form);
    if (!allowed.contains(&form) || (is_generic && prng_.OneIn(2))) continue;
    if (MayWrite(form) == reads) continue;
    std::string& key = *std::ranges::find_if(command, IsKeyArgument);
    if (is_generic) key.replace(1, std::string::npos, latest_key_);
    latest_key_ = key.substr(1);
    const int64_t unit_ms = HasText(form, "<ms>") ? 1 : 1000;
    for (size_t i = 2; SetsTtl(form) && i < command.size(); ++i) {
      const int64_t unit = command[i - 1] == "EX" ? 1000 : unit_ms;
      const int64_t number = ParseInt64(command[i]).value_or(0);
      if (number >= 1'000'000 / unit && number <= 9'000'000 / unit) command[i] = DrawLife(unit);
    }
    return {{command}, (form.flags & kUnordered) != 0};
  }
}

DrawnRequest TypedDraw::DrawLead(Forms forms) {
  const uint64_t kind = prng_.Below(16);
  DrawnRequest request = DrawCommand(forms, kind < 2);
  Words& command = request.commands[0];
  const std::vector<std::string_view> arguments(command.begin(), command.end());
  const CommandSpec& spec = *ResolveCommand(arguments).spec;
  const bool in_script = (kind == 2 || kind == 3) && !spec.Has(kNoScript);
  if (in_script) command = AsScript(command);
  if (kind == 4 && !choices_.mixes_releases) command.pop_back();
  const bool needs_write = choices_.replicas_serve_reads && (in_script || !spec.Has(kWrite));
  if (kind != 5 && kind != 6 && !needs_write) return request;
  for (int64_t count = prng_.Between(0, 2); count > 0; --count) {
    const DrawnRequest more = DrawCommand(forms, prng_.OneIn(3));
    request.commands.push_back(more.commands[0]);
    request.unordered |= more.unordered;
  }
  if (choices_.replicas_serve_reads) request.commands.push_back({"DEL", "none"});
  request.commands.insert(request.commands.begin(), {"MULTI"});
  request.commands.push_back({"EXEC"});
  return request;
}

std::vector<DrawnRequest> TypedDraw::Next(const std::string& prefix, Forms forms) {
  if (prng_.OneIn(30)) {
    if (std::vector<DrawnRequest> fill = Fill(prefix); !fill.empty()) return fill;
  }
  // Releases may differ in such paths.
  if (families_.contains("json") && !choices_.mixes_releases &&
      !HasUnsteadyOption("json", choices_) && prng_.OneIn(12))
    return {DrawRareJson(prefix + "j1", prng_)};
  const DrawnRequest request = WithPrefix(DrawLead(forms), prefix);
  const Words& command = request.commands[0];
  const bool names_field = command[0].starts_with('H') && command.size() > 2;
  if (!choices_.ttls || !prng_.OneIn(names_field ? 2 : 4)) return {request};
  if (!names_field) return {{{{"PEXPIRE", LatestKey(prefix), DrawLife(1)}}}, request};
  const auto fields = std::ranges::find(command, "FIELDS");
  const std::string& field = command.end() - fields > 2 ? fields[2] : command[2];
  return {{{{"HSETEX", command[1], "PX", DrawLife(1), "FIELDS", "1", field, "5"}}}, request};
}

DrawnRequest TypedDraw::NextRead(const std::string& prefix) {
  return WithPrefix(DrawCommand(Forms::kComparable, true), prefix);
}

}  // namespace norn::scenarios::workloads
