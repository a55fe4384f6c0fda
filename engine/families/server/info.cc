#include "engine/families/server/info.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "engine/base/number.h"
#include "engine/base/one_line.h"
#include "engine/command/command.h"

#include <fmt/format.h>

namespace norn {
namespace {

struct Section {
  InfoSection section;
  std::string_view name;
  bool by_default;
  std::string (*write)(const InfoFacts& facts);
};

constexpr std::array<Section, kInfoSections> kSections = {{
    {InfoSection::kServer, "server", true, InfoServer},
    {InfoSection::kClients, "clients", true, InfoClients},
    {InfoSection::kMemory, "memory", true, InfoMemory},
    {InfoSection::kPersistence, "persistence", true, InfoPersistence},
    {InfoSection::kStats, "stats", true, InfoStats},
    {InfoSection::kReplication, "replication", true, InfoReplication},
    {InfoSection::kCpu, "cpu", true, InfoCpu},
    {InfoSection::kModules, "modules", true, InfoModules},
    {InfoSection::kCommandStats, "commandstats", false, InfoCommandStats},
    {InfoSection::kErrorStats, "errorstats", true, InfoErrorStats},
    {InfoSection::kLatencyStats, "latencystats", false, InfoLatencyStats},
    {InfoSection::kUsage, "usage", false, InfoUsage},
    {InfoSection::kCluster, "cluster", true, InfoCluster},
    {InfoSection::kClusterInfo, "cluster_info", false, InfoClusterState},
    {InfoSection::kKeyspace, "keyspace", true, InfoKeyspace},
    {InfoSection::kTls, "tls", true, InfoTls},
    {InfoSection::kHotKeys, "hotkeys", false, InfoHotKeys},
}};

constexpr InfoSections kAllSections = (1u << kInfoSections) - 1;

InfoSections DefaultSections() {
  InfoSections sections = 0;
  for (const Section& section : kSections) {
    if (section.by_default) sections |= Bit(section.section);
  }
  return sections;
}

InfoSections SectionsOf(std::string_view word) {
  if (WordIs(word, "all") || WordIs(word, "everything")) return kAllSections;
  if (WordIs(word, "default")) return DefaultSections();
  if (WordIs(word, "module_list")) return Bit(InfoSection::kModules);
  for (const Section& section : kSections) {
    if (WordIs(word, section.name)) return Bit(section.section);
  }
  return 0;
}

// Returns the same text as "{:.2f}", several times faster.
std::string TwoDecimals(double value) {
  std::array<char, std::numeric_limits<double>::max_exponent10 + 8> text;
  char* const end =
      std::to_chars(text.data(), text.data() + text.size(), value, std::chars_format::fixed, 2).ptr;
  return {text.data(), end};
}

}  // namespace

InfoSections SectionsByName(std::span<const std::string_view> words) {
  if (words.empty()) return DefaultSections();
  InfoSections sections = 0;
  for (std::string_view word : words) sections |= SectionsOf(word);
  return sections;
}

std::string InfoText(const InfoFacts& facts, InfoSections sections) {
  std::string text;
  for (const Section& section : kSections) {
    if ((sections & Bit(section.section)) == 0) continue;
    const std::string lines = section.write(facts);
    if (!text.empty() && !lines.empty()) text += "\r\n";
    text += lines;
  }
  return text;
}

std::string HumanBytes(uint64_t bytes) {
  constexpr std::string_view kUnits = "KMGTP";
  if (bytes < 1024) return std::to_string(bytes) + 'B';
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  uint64_t left = bytes / 1024;  // the unit is chosen by the exact number, before rounding
  while (left >= 1024 && unit + 1 < kUnits.size()) {
    left /= 1024;
    value /= 1024;
    ++unit;
  }
  return TwoDecimals(value) + kUnits[unit];
}

InfoLines::InfoLines(std::string_view title) {
  text_.reserve(2048);  // enough for most sections
  text_.append("# ").append(title).append("\r\n");
}

InfoLines& InfoLines::Add(std::string_view name, std::string_view value) {
  std::string safe_value;
  if (!IsPrintableAscii(value)) value = safe_value = OnOneLine(value);
  const size_t old_bytes = text_.size();
  text_.resize(old_bytes + name.size() + value.size() + 3);
  char* to = std::ranges::copy(name, &text_[old_bytes]).out;
  *to++ = ':';
  to = std::ranges::copy(value, to).out;
  *to++ = '\r';
  *to = '\n';
  return *this;
}

InfoLines& InfoLines::AddSigned(std::string_view name, int64_t value) {
  return Add(name, Int64Text(value).view());
}

InfoLines& InfoLines::AddUnsigned(std::string_view name, uint64_t value) {
  const fmt::format_int digits(value);
  return Add(name, std::string_view(digits.data(), digits.size()));
}

InfoLines& InfoLines::AddDecimal(std::string_view name, double value, std::string_view unit) {
  return Add(name, TwoDecimals(value).append(unit));
}

InfoLines& InfoLines::AddBytes(std::string_view name, uint64_t bytes) {
  Add(name, bytes);
  text_.append(name);
  return Add("_human", HumanBytes(bytes));
}

}  // namespace norn
