#include "scenarios/testbed/trace/cutters.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/norn_words.h"
#include "scenarios/testbed/trace/interruption_rows.h"

namespace norn::scenarios {
namespace {

constexpr size_t kMessageBytesMax = 64 << 20;
constexpr size_t kTypeAt = 12;
constexpr uint16_t kLightBit = 0x8000;
constexpr size_t kHeadWords = 3;
constexpr size_t kCopyMarkChars = 40;
constexpr std::string_view kCopyMarkHead = "$EOF:";
constexpr std::string_view kLineEnd = "\r\n";

constexpr size_t Row(std::string_view name) { return FindInterruption(name); }

// By the alternatives of ElectionMessage; those of Valkey's protocol have types of their own.
constexpr std::array<std::string_view, 9> kElectionRows = {
    "bus ballot-request", "bus ballot-vote",  "bus ballot-denial",
    "bus lease-request",  "bus lease-grant",  "bus table-prepare",
    "bus table-accept",   "bus table-answer", "bus table-news"};
// By the alternatives of NornNews, without the last four: nothing depends on one SignOfLife, a
// ProcessProbe and ImportedSlots are repeated, and a CloneNotice goes to no member.
constexpr auto kNewsRows =
    std::to_array<std::string_view>({"bus light-beat", "bus suspicions", "bus verdicts",
                                     "bus given-slots", "bus later-claim", "bus last-report"});
static_assert(kNewsRows.size() + 4 == std::variant_size_v<cluster::NornNews>);

uint16_t TypeAt(std::string_view message) {
  return static_cast<uint16_t>(
      (static_cast<uint8_t>(message[kTypeAt]) << 8 | static_cast<uint8_t>(message[kTypeAt + 1])) &
      ~kLightBit);
}

struct NamedCommand {
  std::string_view first;
  std::string_view second;  // "": any
  std::string_view row;
};
// The first that fits. What moves slots key by key or in one piece comes from nodes, the others from whoever gives orders.
constexpr NamedCommand kCommands[] = {
    {"ping", "", "replication ping"},
    {"replconf", "ack", "replication ack"},
    {"replconf", "", "replication replconf"},
    {"psync", "", "replication psync"},
    {"sync", "", "replication psync"},
    {"restore", "", "migration restore"},
    {"restore-asking", "", "migration restore"},
    {"cluster", "syncslots", "migration "},  // and the verb
    {"cluster", "migrateslots", ""},         // its log lines tell
    {"cluster", "failover", ""},
    {"cluster", "", "order "},  // and the subcommand
    {"migrate", "", "order migrate"},
    {"replicaof", "no", "order promote"},
    {"config", "rewrite", "order config-rewrite"},
    {"config", "set", "order config-set"},
    {"client", "kill", "order client-kill"},
    {"wait", "", "order wait"},
    {"save", "", "order save"},
};

size_t RowOf(const std::vector<std::string>& words) {
  if (words.empty()) return kInterruptionKinds;
  const std::string_view second = words.size() > 1 ? std::string_view(words[1]) : "";
  for (const NamedCommand& command : kCommands) {
    if (words[0] != command.first) continue;
    if (!command.second.empty() && second != command.second) continue;
    if (command.row == "migration ") {
      return words.size() < 3 ? kInterruptionKinds : Row(std::string(command.row) + words[2]);
    }
    if (command.row == "order ") return Row(std::string(command.row) + std::string(second));
    return Row(command.row);
  }
  return kInterruptionKinds;
}

size_t StreamRowOf(const std::vector<std::string>& words) {
  if (words.empty()) return kInterruptionKinds;
  if (words[0] == "ping") return Row("replication heartbeat");
  if (words[0] == "replconf") return Row("replication getack");
  if (words[0] == "cluster") return Row("migration told-replicas");
  return words[0] == "select" ? kInterruptionKinds : Row("replication write");
}

}  // namespace

// ---- the bus ----

size_t BusCutter::RowOf(std::string_view message) {
  const auto type = static_cast<cluster::BusType>(TypeAt(message));
  if (type != cluster::BusType::kNorn) return Row("bus " + std::string(cluster::NameOf(type)));
  if (!cluster::DecodeBusMessage(message, scratch_).ok()) return kInterruptionKinds;
  const auto* const body = std::get_if<cluster::NornBody>(&scratch_.body);
  if (body == nullptr) return kInterruptionKinds;
  if (const auto news = cluster::DecodeNornNews(body->payload))
    return news->index() < kNewsRows.size() ? Row(kNewsRows[news->index()]) : kInterruptionKinds;
  const auto election = cluster::DecodeElectionMessage(body->payload);
  const bool known = election && election->index() < kElectionRows.size();
  return known ? Row(kElectionRows[election->index()]) : kInterruptionKinds;
}

void BusCutter::Feed(std::string_view bytes, std::vector<CutMessage>* out) {
  if (broken_) return;
  unread_ += bytes;
  size_t at = 0;
  for (;;) {
    const std::string_view rest = std::string_view(unread_).substr(at);
    if (rest.size() < cluster::kBusPrefixBytes) break;
    const auto needed = cluster::NextBusMessageBytes(rest, kMessageBytesMax);
    broken_ = !needed.ok();
    if (broken_ || rest.size() < *needed) break;
    const size_t row = RowOf(rest.substr(0, *needed));
    if (row < kInterruptionKinds) out->push_back({row, begin_ + at, begin_ + at + *needed});
    at += *needed;
  }
  unread_.erase(0, at);
  begin_ += at;
}

size_t BusCutter::Unfinished() const {
  if (broken_ || unread_.size() < cluster::kBusPrefixBytes) return kInterruptionKinds;
  return Row("bus " + std::string(cluster::NameOf(static_cast<cluster::BusType>(TypeAt(unread_)))));
}

// ---- commands ----

CommandHead HeadOf(std::string_view text) {
  CommandHead head;
  const size_t line_end = text.find('\n');
  if (!text.starts_with('*')) {  // inline: "SYNC", or nothing, to keep the link alive
    if (line_end == std::string_view::npos) return head;
    std::string_view line = text.substr(0, line_end);
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty()) head.words.push_back(Lower(line.substr(0, line.find(' '))));
    head.bytes = line_end + 1;
    return head;
  }
  size_t at = 0;
  const auto number = [&]() -> std::optional<int64_t> {
    const size_t end = text.find(kLineEnd, at);
    if (end == std::string_view::npos) return std::nullopt;
    const auto value = ParseInt64(text.substr(at + 1, end - at - 1));
    at = end + kLineEnd.size();
    return value;
  };
  const std::optional<int64_t> count = number();
  if (!count) return head;
  for (int64_t i = 0; i < *count; ++i) {
    const std::optional<int64_t> bytes = at < text.size() ? number() : std::nullopt;
    if (!bytes || *bytes < 0) return head;
    const std::string_view word = text.substr(at, static_cast<size_t>(*bytes));
    const bool whole = at + static_cast<size_t>(*bytes) + kLineEnd.size() <= text.size();
    if (whole && head.words.size() < kHeadWords) head.words.push_back(Lower(word));
    if (!whole) return head;
    at += static_cast<size_t>(*bytes) + kLineEnd.size();
  }
  head.bytes = at;
  return head;
}

void CommandCutter::Feed(std::string_view bytes, std::vector<CutMessage>* out) {
  unread_ += bytes;
  size_t at = 0;
  while (at < unread_.size()) {
    const CommandHead head = HeadOf(std::string_view(unread_).substr(at));
    if (head.bytes == 0) break;
    const size_t row = RowOf(head.words);
    if (row < kInterruptionKinds) out->push_back({row, begin_ + at, begin_ + at + head.bytes});
    at += head.bytes;
  }
  unread_.erase(0, at);
  begin_ += at;
}

size_t CommandCutter::Unfinished() const {
  return unread_.empty() ? kInterruptionKinds : RowOf(HeadOf(unread_).words);
}

// ---- answers ----

void AnswerCutter::Feed(std::string_view bytes, std::vector<CutMessage>* out) {
  unread_ += bytes;
  while (!unread_.empty() && Step(out)) {
  }
}

void AnswerCutter::Consume(size_t bytes) {
  unread_.erase(0, bytes);
  begin_ += bytes;
}

// False: more bytes are needed.
bool AnswerCutter::Step(std::vector<CutMessage>* out) {
  switch (part_) {
    case Part::kLines:
      return TakeLine(out);
    case Part::kCopyHead:
      return TakeCopyHead();
    case Part::kCopy:
      return TakeCopy(out);
    case Part::kStream:
      return TakeCommand(out);
  }
  return false;
}

bool AnswerCutter::TakeLine(std::vector<CutMessage>* out) {
  const size_t end = unread_.find('\n');
  if (end == std::string::npos) return false;
  const std::string_view line = std::string_view(unread_).substr(0, end);
  size_t row = kInterruptionKinds;
  if (line.starts_with("+FULLRESYNC")) {
    row = Row("replication fullresync");
    part_ = Part::kCopyHead;
  } else if (line.starts_with("+CONTINUE")) {
    row = Row("replication continue");
    part_ = Part::kStream;
  } else if (line.starts_with("+DUALCHANNELSYNC")) {
    row = Row("replication dual-channel");
  } else if (line.starts_with("$ENDOFF:")) {  // the copy's own connection
    part_ = Part::kCopyHead;
    after_copy_ = Part::kLines;
  } else if (asked_ < kInterruptionKinds &&
             kInterruptionRows[asked_].name.starts_with("migration ")) {
    row = Row("migration answer");
  }
  if (row < kInterruptionKinds) out->push_back({row, begin_, begin_ + end + 1});
  Consume(end + 1);
  return true;
}

// "$EOF:<mark>" or "$<bytes>", after empty lines that keep the link alive.
bool AnswerCutter::TakeCopyHead() {
  const size_t end = unread_.find('\n');
  if (end == std::string::npos) return false;
  const std::string_view line = std::string_view(unread_).substr(0, end);
  if (line.starts_with('$')) {
    copy_begin_ = begin_;
    copy_mark_.clear();
    copy_left_ = 0;
    if (line.starts_with(kCopyMarkHead)) {
      copy_mark_ = line.substr(kCopyMarkHead.size(), kCopyMarkChars);
    } else {
      copy_left_ = ParseUint64(line.substr(1, line.find('\r') - 1)).value_or(0);
    }
    part_ = Part::kCopy;
  }
  Consume(end + 1);
  return true;
}

bool AnswerCutter::TakeCopy(std::vector<CutMessage>* out) {
  if (copy_mark_.empty()) {
    const size_t taken = std::min<uint64_t>(copy_left_, unread_.size());
    copy_left_ -= taken;
    Consume(taken);
    if (copy_left_ > 0) return false;
  } else {
    const size_t mark = unread_.find(copy_mark_);
    const bool ends = mark != std::string::npos;
    // The mark may have begun at the end of what is here.
    const size_t keeps = std::min(unread_.size(), copy_mark_.size() - 1);
    Consume(ends ? mark + copy_mark_.size() : unread_.size() - keeps);
    if (!ends) return false;
  }
  out->push_back({Row("replication copy"), copy_begin_, begin_});
  part_ = after_copy_;
  return true;
}

bool AnswerCutter::TakeCommand(std::vector<CutMessage>* out) {
  const CommandHead head = HeadOf(unread_);
  if (head.bytes == 0) return false;
  const bool begins = !head.words.empty() && head.words[0] == "multi";
  const bool ends = !head.words.empty() && head.words[0] == "exec";
  if (begins) {
    in_transaction_ = true;
    transaction_begin_ = begin_;
  }
  const uint64_t end = begin_ + head.bytes;
  const size_t row = StreamRowOf(head.words);
  if (ends && in_transaction_) {
    out->push_back({Row("replication transaction"), transaction_begin_, end});
  } else if (!in_transaction_ && row < kInterruptionKinds) {
    out->push_back({row, begin_, end});
  }
  if (ends) in_transaction_ = false;
  Consume(head.bytes);
  return true;
}

size_t AnswerCutter::Unfinished() const {
  switch (part_) {
    case Part::kCopy:
      return Row("replication copy");
    case Part::kStream:
      if (in_transaction_) return Row("replication transaction");
      return unread_.empty() ? kInterruptionKinds : StreamRowOf(HeadOf(unread_).words);
    default:
      return kInterruptionKinds;
  }
}

}  // namespace norn::scenarios
