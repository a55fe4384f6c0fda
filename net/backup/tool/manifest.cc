#include "net/backup/tool/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "engine/base/number.h"
#include "engine/base/sha256.h"
#include "engine/base/text.h"

namespace norn::net::backup {
namespace {

constexpr std::string_view kFormatWord = "norn-backup ";
constexpr std::string_view kFormatLine = "norn-backup 1";
constexpr std::string_view kNoSlots = "none";

std::string SlotsText(const SlotSet& slots) {
  std::string text;
  for (const SlotRange range : slots.Ranges()) {
    text += fmt::format("{}{}", text.empty() ? "" : ",", range.first.value);
    if (range.last != range.first) text += fmt::format("-{}", range.last.value);
  }
  return text.empty() ? std::string(kNoSlots) : text;
}

std::optional<SlotSet> ParseSlots(std::string_view text) {
  SlotSet slots;
  if (text == kNoSlots) return slots;
  for (const std::string_view range : SplitTerminated(text, ',')) {
    const size_t dash = range.find('-');
    const std::optional<uint64_t> first = ParseUint64(range.substr(0, dash));
    const std::optional<uint64_t> last =
        dash == std::string_view::npos ? first : ParseUint64(range.substr(dash + 1));
    if (!first || !last || *first > *last || *last >= kSlotCount) return std::nullopt;
    slots.SetRange({SlotId{static_cast<uint16_t>(*first)}, SlotId{static_cast<uint16_t>(*last)}});
  }
  return slots;
}

std::optional<ShardEntry> ParseShard(std::string_view line) {
  const std::vector<std::string_view> words = SplitTerminated(line, ' ');
  if (words.size() != 12 || words[0] != "file" || words[2] != "bytes" || words[4] != "sha256" ||
      words[6] != "keys" || words[8] != "slots" || words[10] != "importing") {
    return std::nullopt;
  }
  const std::optional<uint64_t> bytes = ParseUint64(words[3]);
  const std::optional<uint64_t> keys = ParseUint64(words[7]);
  const std::optional<SlotSet> slots = ParseSlots(words[9]);
  const std::optional<SlotSet> importing = ParseSlots(words[11]);
  const bool is_name = words[1].ends_with(".rdb") &&
                       words[1].find_first_of(std::string_view("/\0", 2)) == std::string_view::npos;
  if (!bytes || !keys || !slots || !importing || !is_name) return std::nullopt;
  return ShardEntry{
      std::string(words[1]), *bytes, std::string(words[5]), *keys, *slots, *importing};
}

absl::Status BadLine(size_t index, std::string_view why) {
  return absl::DataLossError(fmt::format("line {}: {}", index + 1, why));
}

}  // namespace

absl::StatusOr<Manifest> Manifest::Parse(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  std::vector<std::string_view> lines = SplitTerminated(text, '\n');
  for (std::string_view& line : lines) {
    if (line.ends_with('\r')) line.remove_suffix(1);
  }
  while (!lines.empty() && lines.back().empty()) lines.pop_back();
  if (lines.empty() || !lines[0].starts_with(kFormatWord)) {
    return BadLine(0, "it does not begin with norn-backup, in ASCII or UTF-8");
  }
  if (lines[0] != kFormatLine) return absl::UnimplementedError("it is of a later version of norn");
  std::string covered;
  for (size_t i = 0; i + 1 < lines.size(); ++i) covered.append(lines[i]).push_back('\n');
  if (lines.size() < 4 || lines.back() != "end " + Sha256Hex(covered)) {
    return BadLine(lines.size() - 1, "the checksum is missing or wrong: it was cut off or changed");
  }
  const std::vector<std::string_view> taken = SplitTerminated(lines[1], ' ');
  const bool is_taken = taken.size() == 4 && taken[0] == "taken" && taken[2] == "by";
  const std::optional<uint64_t> unix_ms = is_taken ? ParseUint64(taken[1]) : std::nullopt;
  if (!unix_ms) return BadLine(1, "expected: taken MILLISECONDS by VERSION");
  Manifest manifest{.taken_unix_ms = *unix_ms, .version = std::string(taken[3])};
  SlotSet owned;
  for (size_t i = 2; i + 1 < lines.size(); ++i) {
    std::optional<ShardEntry> shard = ParseShard(lines[i]);
    if (!shard) return BadLine(i, "it does not describe a file");
    if (manifest.shards.size() == kSlotCount) return BadLine(i, "there are more files than slots");
    if (owned.Intersects(shard->slots)) return BadLine(i, "an earlier file has one of these slots");
    owned |= shard->slots;
    manifest.shards.push_back(*std::move(shard));
  }
  return manifest;
}

std::string Manifest::Format() const {
  std::string text = fmt::format("{}\ntaken {} by {}\n", kFormatLine, taken_unix_ms, version);
  for (const ShardEntry& shard : shards) {
    text += fmt::format("file {} bytes {} sha256 {} keys {} slots {} importing {}\n", shard.name,
                        shard.bytes, shard.sha256, shard.keys, SlotsText(shard.slots),
                        SlotsText(shard.importing));
  }
  return fmt::format("{}end {}\n", text, Sha256Hex(text));
}

std::string SettingsFile(std::string_view script) {
  return fmt::format("norn-settings 1 {}\n{}", Sha256Hex(script), script);
}

std::optional<std::string> ParseSettingsFile(std::string_view text) {
  const std::string_view script = text.substr(text.find('\n') + 1);
  if (SettingsFile(script) != text) return std::nullopt;
  return std::string(script);
}

}  // namespace norn::net::backup
