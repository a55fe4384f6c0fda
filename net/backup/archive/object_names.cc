#include "net/backup/archive/object_names.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "engine/replication/lineage.h"
#include "net/wire/utc_time.h"

namespace norn::net::archive {
namespace {

constexpr size_t kRunDigits = 6;
// In the order of Note::Kind.
constexpr std::string_view kNoteKindNames[] = {"format", "began", "shard", "cluster",
                                               "stream", "from",  "after", "with",
                                               "owner",  "ended", "lost",  "assigned"};

// The fields of a name. A field that is missing or is no number reads as 0, and the caller's comparison with Path then fails.
class NameFields {
 public:
  explicit NameFields(std::string_view name) : fields_(absl::StrSplit(std::string(name), '.')) {}

  std::string Text(size_t at) const { return at < fields_.size() ? fields_[at] : ""; }
  int64_t Number(size_t at) const { return ParseDigits(Text(at)).value_or(0); }

 private:
  std::vector<std::string> fields_;
};

bool EndsWithName(std::string_view path, std::string_view name) {
  return path.substr(path.rfind('/') + 1) == name;
}

}  // namespace

std::string HistoryId(std::string_view replication_id, uint32_t run) {
  return fmt::format("{}-{:0{}}", replication_id, run, kRunDigits);
}

bool IsHistoryId(std::string_view text) {
  return text.size() == kReplicationIdChars + 1 + kRunDigits &&
         text.find_first_not_of("0123456789abcdef") == kReplicationIdChars &&
         text[kReplicationIdChars] == '-' &&
         ParseDigits(text.substr(kReplicationIdChars + 1)).has_value();
}

std::string LogDirectory(std::string_view history) { return fmt::format("log/{}", history); }

std::optional<HistoryName> HistoryName::Parse(std::string_view name) {
  const NameFields fields(name);
  HistoryName history{fields.Text(0), fields.Number(1), fields.Text(2), fields.Number(3)};
  const bool has_ids =
      IsHistoryId(history.id) && (history.parent.empty() || IsHistoryId(history.parent));
  if (!has_ids || !EndsWithName(history.Path(), name)) return std::nullopt;
  return history;
}

std::string HistoryName::Path() const {
  const std::string link = parent.empty() ? "" : fmt::format(".{}.{:019}", parent, fork);
  return fmt::format("{}/{}.{:015}{}", kHistoryDirectory, id, unix_ms, link);
}

std::optional<SegmentName> SegmentName::Parse(std::string_view name) {
  const NameFields fields(name);
  const SegmentName segment{.start = fields.Number(2),
                            .end = fields.Number(0),
                            .sequence = fields.Number(1),
                            .unix_ms = fields.Number(3),
                            .has_flush = fields.Text(4).starts_with('f'),
                            .changes_slots = fields.Text(4).ends_with('s')};
  if (segment.start > segment.end || !EndsWithName(segment.Path(""), name)) return std::nullopt;
  return segment;
}

std::string SegmentName::ListFrom(StreamOffset offset) { return fmt::format("{:019}", offset); }

std::string SegmentName::Path(std::string_view history) const {
  return fmt::format("{}/{:019}.{:012}.{:019}.{:015}.{}{}", LogDirectory(history), end, sequence,
                     start, unix_ms, has_flush ? 'f' : '-', changes_slots ? 's' : '-');
}

std::optional<BaseName> BaseName::Parse(std::string_view name) {
  const NameFields fields(name);
  BaseName base{fields.Text(0), fields.Number(1), fields.Number(2), fields.Number(3)};
  if (!IsHistoryId(base.history) || !EndsWithName(base.Path(), name)) return std::nullopt;
  return base;
}

std::string BaseName::Path() const {
  return fmt::format("{}/{}.{:019}.{:015}.{:015}", kBaseDirectory, history, offset, unix_ms, bytes);
}

std::string BaseName::PartPrefix() const {
  return fmt::format("{}/{}.{:019}.{:015}", kPartDirectory, history, offset, unix_ms);
}

std::string PartPath(std::string_view prefix, uint64_t number) {
  return fmt::format("{}.{:015}", prefix, number);
}

std::optional<MarkName> MarkName::Parse(std::string_view name) {
  const size_t dot = std::min(name.find('.'), name.size());
  MarkName mark{.unix_ms = ParseDigits(name.substr(0, dot)).value_or(0),
                .label = std::string(name.substr(std::min(dot + 1, name.size())))};
  const bool has_label = mark.label.empty() || IsMarkLabel(mark.label);
  if (!has_label || !EndsWithName(mark.Path(), name)) return std::nullopt;
  return mark;
}

std::string MarkName::Path() const {
  return fmt::format("{}/{:015}{}{}", kMarkDirectory, unix_ms, label.empty() ? "" : ".", label);
}

bool IsMarkLabel(std::string_view label) {
  constexpr size_t kLabelBytesMax = 64;
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  };
  return !label.empty() && label.size() <= kLabelBytesMax && label != "latest" &&
         absl::ascii_isalpha(static_cast<unsigned char>(label[0])) &&
         std::ranges::all_of(label, is_allowed);
}

std::optional<SettingsName> SettingsName::Parse(std::string_view name) {
  const NameFields fields(name);
  SettingsName settings{fields.Number(0), fields.Text(1)};
  const bool has_id = settings.history.empty() || IsHistoryId(settings.history);
  if (!has_id || !EndsWithName(settings.Path(), name)) return std::nullopt;
  return settings;
}

std::string SettingsName::Path() const {
  return fmt::format("{}/{:015}{}{}", kSettingsDirectory, unix_ms, history.empty() ? "" : ".",
                     history);
}

std::optional<Note> Note::Parse(std::string_view name) {
  const NameFields fields(name);
  const auto* const kind = std::ranges::find(kNoteKindNames, fields.Text(1));
  if (kind == std::end(kNoteKindNames)) return std::nullopt;
  Note note{fields.Text(0), static_cast<Kind>(kind - kNoteKindNames), fields.Text(2),
            fields.Number(3)};
  if (!IsHistoryId(note.history) || !EndsWithName(note.Path(), name)) return std::nullopt;
  if (note.value == "-") note.value.clear();
  return note;
}

std::string Note::Path() const {
  return fmt::format("{}/{}.{}.{}.{}", kNoteDirectory, history,
                     kNoteKindNames[static_cast<size_t>(kind)], value.empty() ? "-" : value,
                     number);
}

}  // namespace norn::net::archive
