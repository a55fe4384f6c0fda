#include "engine/replication/handshake.h"

#include <fmt/format.h>

#include "engine/base/number.h"
#include "engine/base/version.h"
#include "engine/replication/lineage.h"
#include "engine/session/replica_facts.h"

namespace norn {
namespace {

using Verdict = Handshake::Verdict;

Handshake::Action Fail(std::string why) { return {Verdict::kFailed, std::move(why)}; }

// "+FULLRESYNC <id> <offset>"
Handshake::Action ParseFullResync(std::string_view line) {
  line.remove_prefix(std::string_view("+FULLRESYNC").size());
  if (line.starts_with(' ')) line.remove_prefix(1);
  const size_t blank = line.find(' ');
  if (blank != kReplicationIdChars) return Fail("wrong +FULLRESYNC syntax");
  const auto offset = ParseInt64(line.substr(blank + 1));
  if (!offset || *offset < 0) return Fail("wrong +FULLRESYNC offset");
  return {Verdict::kFull, std::string(line.substr(0, blank)), *offset};
}

}  // namespace

std::string RespCommand(const std::vector<std::string>& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return bytes;
}

std::string PsyncCommand(const std::string& id, StreamOffset at, PsyncMode mode) {
  std::vector<std::string> args = {"PSYNC", "?", "-1"};
  if (!id.empty()) args = {"PSYNC", id, std::to_string(at + 1)};
  if (mode != PsyncMode::kAny)
    args.emplace_back(mode == PsyncMode::kFailover ? "FAILOVER" : "RESUME");
  return RespCommand(args);
}

std::string Handshake::Psync(PsyncMode mode) const {
  return PsyncCommand(facts_.resume_id, facts_.resume_at, mode);
}

Handshake::Action Handshake::Begin() { return Send(Step::kPing); }

Handshake::Action Handshake::OnLine(std::string_view line) {
  switch (step_) {
    case Step::kPing:
      return OnPingReply(line);
    case Step::kPort:
    case Step::kAddress:
    case Step::kCapabilities:
    case Step::kVersion:
      // Valkey: so too; a primary that does not know an option can still be copied.
      if (line.empty()) return {Verdict::kWait};
      if (step_ == Step::kCapabilities) {
        primary_sends_spans_ = line.starts_with('+') && line.ends_with(kRedisSpansCapability);
        primary_is_endpoint_ = primary_sends_spans_ && line.contains(kEndpointCapability);
      }
      // In case INFO is not allowed: every server that can load Valkey's modules knows this option.
      if (step_ == Step::kVersion && line.starts_with("-ERR Unrecognized REPLCONF option")) {
        release_ = RedisRelease::kUnknown;
      }
      return Proceed(step_);
    case Step::kInfo:
      return OnInfoLine(line);
    case Step::kPsync:
      break;
  }
  Action action = OnPsyncReply(line);
  if (!primary_sends_spans_ && !primary_is_valkey_) action.redis_spans = RedisSpans(release_);
  return action;
}

Handshake::Action Handshake::OnInfoLine(std::string_view line) {
  constexpr std::string_view kVersionField = "redis_version:";
  constexpr int64_t kLineEndBytes = 2;
  constexpr int64_t kInfoBytesMax = int64_t{1} << 20;
  if (unread_info_bytes_ == 0) {
    if (line.empty()) return {Verdict::kWait};
    const int64_t bytes = line.starts_with('$') ? ParseInt64(line.substr(1)).value_or(-1) : -1;
    if (bytes < 0) return Proceed(Step::kInfo);
    if (bytes > kInfoBytesMax) return Fail("the reply to INFO is too long");
    unread_info_bytes_ = bytes + kLineEndBytes;
    return {Verdict::kWait};
  }
  if (line.starts_with(kVersionField)) {
    release_ = ParseRedisRelease(line.substr(kVersionField.size()));
  }
  primary_is_valkey_ |= line.starts_with("valkey_version:") || line.starts_with("norn_version:");
  unread_info_bytes_ -= static_cast<int64_t>(line.size()) + kLineEndBytes;
  return unread_info_bytes_ > 0 ? Action{Verdict::kWait} : Proceed(Step::kInfo);
}

Handshake::Action Handshake::OnPingReply(std::string_view line) {
  // What asks for a password is answered by AUTH; "operation not permitted" is how very old servers say it. A primary whose disk fails
  // (MISCONF) needs a replica more than others. Valkey: it gets none.
  const bool answered = line.starts_with('+') || line.starts_with("-NOAUTH") ||
                        line.starts_with("-NOPERM") || line.starts_with("-MISCONF") ||
                        line.starts_with("-ERR operation not permitted");
  if (line.empty()) return {Verdict::kWait};
  if (!answered) return Fail(fmt::format("Error reply to PING from primary: '{}'", line));
  return Proceed(Step::kPing);
}

Handshake::Action Handshake::Proceed(Step after) {
  Step next = static_cast<Step>(static_cast<uint8_t>(after) + 1);
  if (next == Step::kAddress && facts_.announce_ip.empty()) next = Step::kCapabilities;
  if (next == Step::kInfo && primary_sends_spans_) next = Step::kPsync;
  return Send(next);
}

Handshake::Action Handshake::Send(Step step) {
  step_ = step;
  std::vector<std::string> words;
  switch (step) {
    case Step::kPing:
      words = {"PING"};
      break;
    case Step::kPort:
      words = {"REPLCONF", "listening-port", std::to_string(facts_.listening_port)};
      break;
    case Step::kAddress:
      words = {"REPLCONF", "ip-address", facts_.announce_ip};
      break;
    case Step::kCapabilities:
      words = {
          "REPLCONF", "capa", "eof", "capa", "psync2", "capa", std::string(kRedisSpansCapability)};
      if (facts_.dual_channel) words.insert(words.end(), {"capa", "dual-channel"});
      break;
    case Step::kVersion:
      words = {"REPLCONF", "version", std::string(kReplicaVersion)};
      break;
    case Step::kInfo:
      words = {"INFO", "server"};
      break;
    case Step::kPsync:
      return {Verdict::kSend, Psync(facts_.failover ? PsyncMode::kFailover : PsyncMode::kAny)};
  }
  return {Verdict::kSend, RespCommand(words)};
}

Handshake::Action Handshake::OnPsyncReply(std::string_view line) {
  if (line.empty()) return {Verdict::kWait};
  if (line.starts_with("+FULLRESYNC")) return ParseFullResync(line);
  if (line.starts_with("+CONTINUE")) {
    line.remove_prefix(std::string_view("+CONTINUE").size());
    if (line.starts_with(' ')) line.remove_prefix(1);
    if (facts_.resume_id.empty()) return Fail("+CONTINUE without anything to continue");
    if (primary_sends_spans_ && line.find(' ') == kReplicationIdChars) {
      const auto spans = RedisSpans::Parse(line.substr(kReplicationIdChars + 1));
      if (!spans) return Fail("wrong +CONTINUE syntax");
      return {Verdict::kContinue, std::string(line.substr(0, kReplicationIdChars)), -1, *spans};
    }
    const bool has_id = line.size() == kReplicationIdChars;
    return {Verdict::kContinue, has_id ? std::string(line) : std::string()};
  }
  if (line.starts_with("+DUALCHANNELSYNC")) return {Verdict::kDualChannel};
  if (line.starts_with("-NOMASTERLINK") || line.starts_with("-LOADING")) {
    return {Verdict::kLater, std::string(line)};
  }
  // A target of FAILOVER that refuses must not be copied from, and an endpoint refuses SYNC.
  if (facts_.failover || primary_is_endpoint_) return Fail(std::string(line));
  return {Verdict::kSync, std::string(line)};
}

}  // namespace norn
