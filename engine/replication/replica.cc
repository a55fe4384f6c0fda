#include "engine/replication/replica.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "engine/base/number.h"
#include "engine/base/one_line.h"
#include "engine/base/plant.h"
#include "engine/command/command.h"
#include "engine/command/table.h"
#include "engine/families/server/server_handlers.h"
#include "engine/keyspace/effect_log.h"

namespace norn {
namespace {

constexpr Duration kRetryPause = Duration::Seconds(1);
constexpr Duration kRetryPauseMax = Duration::Seconds(30);
// A copy was worth its price when the stream behind it lasted this long.
constexpr Duration kProvenStream = Duration::Seconds(30);
constexpr double kMegabyte = 1024.0 * 1024.0;

// Requires two words. The option first: most of a stream are other commands.
bool IsReplConf(std::span<const std::string_view> words, std::string_view option) {
  if (!WordIs(words[1], option)) return false;
  const CommandSpec* const spec = FindCommand(words[0]);
  return spec != nullptr && spec->handler == handlers::ReplConf;
}

int64_t WholeSeconds(Duration d) { return d.ns / Duration::Seconds(1).ns; }

}  // namespace

bool StreamProgress::OnCommand(std::span<const std::string_view> words, size_t bytes) {
  return OnCommand(words.empty() ? nullptr : FindCommand(words[0]), words, bytes);
}

bool StreamProgress::OnCommand(const CommandSpec* spec, std::span<const std::string_view> words,
                               size_t bytes) {
  const auto is = [spec](uint64_t flags) { return spec != nullptr && (spec->flags & flags) != 0; };
  const bool no_data =
      spec != nullptr && spec->placement == Placement::kHome && !is(kSelectsDb);  // PING, REPLCONF
  if (NORN_PLANTED("B42") && no_data) return !in_transaction_;
  open_bytes_ += bytes;
  if (spec != nullptr) {
    if (is(kOpensMulti)) in_transaction_ = true;
    if (is(kRunsMulti | kDropsMulti)) in_transaction_ = false;
    if (is(kSelectsDb) && words.size() == 2) {
      const auto index = ParseInt64(words[1]);
      if (index && *index >= 0) db_ = DbIndex{static_cast<uint32_t>(*index)};
    }
  }
  if (in_transaction_ && !NORN_PLANTED("torn-transaction")) return false;
  applied_bytes_ += open_bytes_;
  open_bytes_ = 0;
  applied_db_ = db_;
  return true;
}

bool IsGetAck(std::span<const std::string_view> words) {
  return words.size() == 3 && IsReplConf(words, "getack");
}

std::string AckCommand(const Ack& ack) {
  const fmt::format_int applied(ack.applied), on_disk(ack.on_disk), data_id(ack.data_id),
      safe(ack.safe), boot(ack.boot);
  const auto text = [](const fmt::format_int& n) { return std::string_view(n.data(), n.size()); };
  absl::InlinedVector<std::string_view, 15> args;
  const auto add = [&args](std::initializer_list<std::string_view> more) {
    for (const std::string_view arg : more) args.push_back(arg);
  };
  add({"REPLCONF", "ACK", text(applied)});
  if (ack.on_disk >= 0) add({"FACK", text(on_disk)});
  if (ack.rebuilding) add({"REBUILDING", "1"});
  if (ack.report == ApplyReport::kNotPromotable) {
    add({"PROMOTABLE", "0"});
  } else if (ack.report == ApplyReport::kLeaving) {
    add({"LEAVING", "1"});
  } else if (ack.report != ApplyReport::kNone) {
    add({"LIMITED", ack.report == ApplyReport::kLimited ? "1" : "0"});
  }
  if (!ack.node.empty() && ack.boot != 0) add({"BOOT", text(boot)});
  if (!ack.node.empty()) add({"SYNC", ack.node, text(data_id), text(safe)});
  ByteBuffer command;
  AppendCommand(&command, args);
  return std::string(command.view());
}

std::optional<Ack> ReadAck(std::span<const std::string_view> words) {
  if (words.size() < 3 || !IsReplConf(words, "ack")) return std::nullopt;
  const std::optional<int64_t> applied = ParseInt64(words[2]);
  if (!applied) return std::nullopt;
  Ack ack{.applied = *applied};
  if (words.size() > 4 && WordIs(words[3], "fack")) {
    ack.on_disk = ParseInt64(words[4]).value_or(-1);
  }
  const size_t behind_fack = words.size() > 4 && WordIs(words[3], "fack") ? 5 : 3;
  ack.rebuilding = words.size() > behind_fack && WordIs(words[behind_fack], "rebuilding");
  if (const size_t at = behind_fack + (ack.rebuilding ? 2 : 0);
      words.size() > at + 1 && WordIs(words[at], "limited")) {
    ack.report = words[at + 1] == "1" ? ApplyReport::kLimited : ApplyReport::kKeepsUp;
  } else if (words.size() > at + 1 && WordIs(words[at], "promotable") && words[at + 1] == "0") {
    ack.report = ApplyReport::kNotPromotable;
  } else if (words.size() > at + 1 && WordIs(words[at], "leaving") && words[at + 1] == "1") {
    ack.report = ApplyReport::kLeaving;
  }
  if (words.size() >= 7 && WordIs(words[words.size() - 4], "sync")) {
    const std::span<const std::string_view> sync = words.last(3);
    ack.node = sync[0];
    ack.data_id = ParseUint64(sync[1]).value_or(0);
    ack.safe = ParseInt64(sync[2]).value_or(-1);
    if (words.size() >= 9 && WordIs(words[words.size() - 6], "boot"))
      ack.boot = ParseUint64(words[words.size() - 5]).value_or(0);
  }
  return ack;
}

std::optional<StreamOffset> ReadCommit(std::span<const std::string_view> words) {
  if (words.size() != 3 || !IsReplConf(words, "commit")) return std::nullopt;
  return ParseInt64(words[2]);
}

std::optional<StreamOffset> ReadGetCommit(std::span<const std::string_view> words) {
  if (words.size() != 3 || !IsReplConf(words, "getcommit")) return std::nullopt;
  return ParseInt64(words[2]);
}

std::string LinkStatus::InfoLines(StreamOffset offset, Instant now) const {
  const bool up = state == LinkState::kConnected;
  std::string lines = fmt::format(
      "master_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{}\r\n"
      "master_last_io_seconds_ago:{}\r\nmaster_sync_in_progress:{}\r\nslave_read_repl_offset:{}\r\n"
      "slave_repl_offset:{}\r\nreplicas_repl_buffer_size:{}\r\nreplicas_repl_buffer_peak:{}\r\n",
      OnOneLine(host), port, up ? "up" : "down", up ? WholeSeconds(now - last_io) : -1,
      state == LinkState::kTransfer ? 1 : 0, std::max(read_offset, offset), offset,
      stream_buffer_bytes, stream_buffer_peak_bytes);
  if (state == LinkState::kTransfer) {
    const double percent = transfer_total_bytes > 0
                               ? 100.0 * static_cast<double>(transfer_read_bytes) /
                                     static_cast<double>(transfer_total_bytes)
                               : 0.0;
    // Valkey: so too, a total of 0 and what is left below it when the primary does not tell the length.
    lines += fmt::format(
        "master_sync_total_bytes:{}\r\nmaster_sync_read_bytes:{}\r\nmaster_sync_left_bytes:{}\r\n"
        "master_sync_perc:{:.2f}\r\nmaster_sync_last_io_seconds_ago:{}\r\n",
        transfer_total_bytes, transfer_read_bytes, transfer_total_bytes - transfer_read_bytes,
        percent, WholeSeconds(now - last_io));
  }
  if (!up) {
    lines += fmt::format("master_link_down_since_seconds:{}\r\n",
                         was_up ? WholeSeconds(now - down_since) : -1);
  }
  if (!error.empty()) lines += fmt::format("master_link_error:{}\r\n", OnOneLine(error));
  return lines;
}

std::string_view LinkStatus::RoleName() const {
  switch (state) {
    case LinkState::kNone:
      return "none";
    case LinkState::kConnect:
      return "connect";
    case LinkState::kConnecting:
      return "connecting";
    case LinkState::kHandshake:
      return "handshake";
    case LinkState::kTransfer:
      return "sync";
    case LinkState::kConnected:
      break;
  }
  return "connected";
}

void ReconnectPolicy::OnEnd(bool connected, bool copied, Duration streamed) {
  if (streamed >= kProvenStream) failed_copies_ = 0;
  const bool wasted_copy = copied && streamed < kProvenStream;
  if (wasted_copy) {
    ++failed_copies_;
    delay_ = kRetryPause * (int64_t{1} << std::min(failed_copies_ - 1, 5));
    delay_ = std::min(delay_, kRetryPauseMax);
    return;
  }
  // A stream that broke is resumed at once, before the primary's backlog moves on.
  delay_ = connected && streamed > Duration{} ? Duration{} : kRetryPause;
}

std::string DescribeTransfer(int64_t read_bytes, int64_t total_bytes, Duration elapsed) {
  const double read_mb = static_cast<double>(read_bytes) / kMegabyte;
  const double rate = elapsed.ns > 0 ? read_mb / elapsed.seconds() : 0;
  if (total_bytes <= 0) return fmt::format("{:.1f} MB, {:.1f} MB/s", read_mb, rate);
  const double total_mb = static_cast<double>(total_bytes) / kMegabyte;
  std::string text =
      fmt::format("{:.2f}% ({:.1f} MB of {:.1f} MB), {:.1f} MB/s",
                  100 * static_cast<double>(read_bytes) / static_cast<double>(total_bytes), read_mb,
                  total_mb, rate);
  if (rate > 0) text += fmt::format(", {:.0f} s left", (total_mb - read_mb) / rate);
  return text;
}

}  // namespace norn
