#include "engine/cluster/view/slot_orders.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "engine/base/number.h"
#include "engine/persist/crc64.h"
#include "engine/persist/file_source.h"

namespace norn::cluster {
namespace {

bool IsClaimed(const Topology& view, SlotId slot) {
  const ClusterNode* const owner = view.OwnerOf(slot);
  return owner == nullptr || owner == &view.self() || view.ClaimedWith(slot).has_value();
}

// ---- notes ----

constexpr std::string_view kOrders = "orders ";

std::string PathBeside(const std::string& nodes_path) { return nodes_path + ".orders"; }

// The number up to the next blank or the line's end, with what ends it.
std::optional<uint64_t> TakeNumber(std::string_view& line) {
  const size_t end = std::min(line.find(' '), line.size());
  const std::optional<uint64_t> number = ParseUint64(line.substr(0, end));
  line.remove_prefix(std::min(end + 1, line.size()));
  return number;
}

struct Note {
  std::string_view text;
  bool follows = false;
};

// Takes the next one; nullopt: no whole one is there.
std::optional<Note> TakeNote(std::string_view& notes, uint64_t nodes_crc) {
  const size_t line_end = notes.find('\n');
  if (!notes.starts_with(kOrders) || line_end == std::string_view::npos) return std::nullopt;
  std::string_view line = notes.substr(kOrders.size(), line_end - kOrders.size());
  const std::optional<uint64_t> bytes = TakeNumber(line);
  const std::optional<uint64_t> crc = TakeNumber(line);
  const std::string_view rest = notes.substr(line_end + 1);
  if (!bytes || !crc || rest.size() < *bytes) return std::nullopt;
  Note note{.text = rest.substr(0, *bytes)};
  if (persist::Crc64(0, note.text) != *crc) return std::nullopt;
  while (!line.empty()) note.follows |= TakeNumber(line) == nodes_crc;
  notes = rest.substr(*bytes);
  return note;
}

}  // namespace

bool SlotOrders::OnSaved(uint64_t version) {
  const auto end = unsaved_.upper_bound(version);
  const bool any = end != unsaved_.begin();
  unsaved_.erase(unsaved_.begin(), end);
  return any;
}

SlotSet SlotOrders::held() const {
  SlotSet all;
  for (const auto& [version, slots] : unsaved_) all |= slots;
  return all;
}

std::map<NodeId, SlotSet> SlotOrders::Due(const Topology& view, Instant now) {
  std::map<NodeId, SlotSet> due;
  std::erase_if(given_, [&view](const auto& one) { return IsClaimed(view, one.first); });
  for (auto& [slot, next] : given_) {
    if (now < next) continue;
    next = now + kClaimWithin;
    // It may have been replaced since.
    const ClusterNode* const owner = view.OwnerOf(slot);
    const ClusterNode* const leader =
        owner->is_primary() ? owner : view.PrimaryOfShard(owner->shard);
    if (leader != nullptr && leader != &view.self()) due[leader->id].Set(slot);
  }
  return due;
}

// ---- notes ----

OrderNotes::OrderNotes(env::Disk& disk, const std::string& nodes_path)
    : disk_(disk), path_(PathBeside(nodes_path)) {}

void OrderNotes::OnSaving(std::string_view text) {
  const uint64_t crc = persist::Crc64(0, text);
  std::erase(follows_, crc);
  follows_.push_back(crc);
}

void OrderNotes::OnSaved() { follows_ = {follows_.back()}; }

absl::Status OrderNotes::Add(std::string_view text) {
  // Before anything parks: what it follows may be replaced meanwhile by something later than `text`.
  std::string note = fmt::format("{}{} {} {}\n", kOrders, text.size(), persist::Crc64(0, text),
                                 fmt::join(follows_, " "));
  note.append(text);
  if (file_ == nullptr) {
    auto file = disk_.Open(path_, env::OpenMode::kCreateOrTrim);
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    end_ = 0;
  }
  empty_ = false;
  if (absl::Status written = file_->Write(end_, note); !written.ok()) return written;
  end_ += note.size();
  return absl::OkStatus();
}

void OrderNotes::Clear() {
  empty_ = true;
  end_ = 0;
  file_.reset();
  disk_.Remove(path_).IgnoreError();  // what stays follows no nodes.conf that is to come
}

std::optional<std::string> NotedAfter(env::Disk& disk, const std::string& nodes_path,
                                      std::string_view text) {
  const absl::StatusOr<std::string> bytes = persist::ReadWhole(disk, PathBeside(nodes_path));
  if (!bytes.ok()) return std::nullopt;
  std::string_view rest = *bytes;
  const uint64_t nodes_crc = persist::Crc64(0, text);
  Note last;
  while (const std::optional<Note> note = TakeNote(rest, nodes_crc)) last = *note;
  if (!last.follows) return std::nullopt;
  return std::string(last.text);
}

}  // namespace norn::cluster
