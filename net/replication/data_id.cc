#include "net/replication/data_id.h"

#include "engine/base/line_pace.h"
#include "engine/base/number.h"
#include "engine/base/plant.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/fiber/spawn.h"
#include "engine/persist/file_source.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace norn::net {
namespace {

constexpr Duration kDataIdLook = Duration::Millis(100);
constexpr Duration kSealPatience = Duration::Seconds(2);

}  // namespace

DataId::DataId(Node& node, const PrimaryStream& stream)
    : node_(node), stream_(stream), changed_(node.env().executor()) {}

absl::Status DataId::Load(bool at_start) {
  const absl::StatusOr<std::string> text = persist::ReadWhole(node_.env().disk(), Path());
  if (!text.ok() && !absl::IsNotFound(text.status())) return text.status();
  written_ = text.value_or("");
  vouches_ = !written_.empty();
  id_ = at_start ? IdVouchedBy(written_) : 0;
  if (id_ != 0) {
    node_.state(0).log.Notice("The files hold all that this node acknowledged: data id {} is kept.",
                              id_);
    return absl::OkStatus();
  }
  if (vouches_) {
    if (absl::Status emptied = Write(""); !emptied.ok()) return emptied;  // D2
  }
  id_ = node_.env().entropy().Next() | 1;
  vouches_ = !Wanted().empty();
  return absl::OkStatus();
}

// Returns 0 if the text does not vouch for the data.
uint64_t DataId::IdVouchedBy(const std::string& text) const {
  std::vector<std::string> words;
  if (!SplitWords(text, &words) || words.size() < 2) return 0;
  const uint64_t id = ParseUint64(words[1]).value_or(0);
  if (NORN_PLANTED("sync-kept-id")) return id;
  NodeReplication& host = node_.replication_host();
  if (!host.found_data()) return 0;
  // Only a snapshot makes the stream active at the start.
  if (words[0] == "log") return host.LogIsOn() && !stream_.active() ? id : 0;
  if (words[0] != "snapshot" || words.size() != 4 || !stream_.active()) return 0;
  const std::optional<int64_t> end = ParseInt64(words[3]);
  return end && *end <= stream_.offset() && stream_.lineage().IsPrefix(words[2], *end) ? id : 0;
}

std::string DataId::LogText() const { return fmt::format("log {}\n", id_); }

std::string DataId::Wanted() const {
  const config::Options& o = options();
  const bool always = o.appendonly && o.appendfsync == config::AppendSync::kAlways;
  if (id_ == 0 || o.target_sync_replicas == 0) return "";
  return always || NORN_PLANTED("sync-kept-id") ? LogText() : "";
}

bool DataId::AwaitSafe() {
  if (!vouches_ || NORN_PLANTED("sync-kept-id")) return true;
  return node_.replication_host().SyncLog(Instant::Never());
}

absl::Status DataId::Write(const std::string& text) {
  writing_ = true;
  const absl::Status status = node_.env().disk().Replace(Path(), text);
  writing_ = false;
  // After an error the file may have either text.
  written_ = status.ok() ? text : "?";
  changed_.WakeAll();
  return status;
}

void DataId::Maintain() {
  if (!std::exchange(maintained_, true)) SpawnFiber(node_.env().executor(), [this] { Run(); });
}

void DataId::Run() {
  LinePace pace;
  for (; !sealed_; changed_.Wait(node_.env().clock().Now() + kDataIdLook)) {
    std::string text = Wanted();
    // D1. A node that is to log always does not acknowledge from memory while its first log is being written, either.
    vouches_ = !written_.empty() || !text.empty();
    if (text == written_) continue;
    if (!text.empty() && (!AwaitSafe() || text != Wanted())) text.clear();  // D2
    if (sealed_) return;
    const absl::Status status = text == written_ ? absl::OkStatus() : Write(text);
    if (!status.ok() && pace.Due(MessageOf(status), node_.env().clock().Now())) {
      node_.state(0).log.Warning("Could not write {}: {}", Path(), MessageOf(status));
    }
  }
}

void DataId::Renew() {
  if (id_ == 0 && !maintained_) return;  // synchronous replication was never on
  id_ = node_.env().entropy().Next() | 1;
  changed_.WakeAll();
}

void DataId::Discard() {
  if (!maintained_) return;
  id_ = 0;
  changed_.WakeAll();
  while (!sealed_ && (writing_ || !written_.empty())) changed_.Wait(Instant::Never());
}

void DataId::Seal(StreamOffset end) {
  sealed_ = true;
  const Instant deadline = node_.env().clock().Now() + kSealPatience;
  while (writing_ && node_.env().clock().Now() < deadline) changed_.Wait(deadline);
  if (id_ == 0 || writing_) return;
  const bool logs = options().appendonly;
  if (logs && !node_.replication_host().SyncLog(deadline)) return;
  const std::string text =
      logs ? LogText() : fmt::format("snapshot {} {} {}\n", id_, stream_.lineage().id(), end);
  if (text == written_) return;
  if (const absl::Status status = Write(text); !status.ok()) {
    node_.state(0).log.Warning("Could not write {}: {}", Path(), MessageOf(status));
  }
}

}  // namespace norn::net
