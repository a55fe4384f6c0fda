// notice   kind, round (8 bytes), milliseconds left (4), 1 and the successor's id or 0
// answer   kind, round (8 bytes), needed, readiness

#include "engine/cluster/bus/stop_messages.h"

#include "engine/cluster/bus/bus_wire.h"

#include <algorithm>

namespace norn::cluster {
namespace {

// The first byte, which norn_words.cc numbers from 1.
constexpr char kStopNoticeKind = 64;
constexpr char kStopAnswerKind = 65;

constexpr size_t kStopRoundAt = 1;
constexpr size_t kStopFieldsAt = kStopRoundAt + sizeof(uint64_t);
constexpr size_t kStopSuccessorAt = kStopFieldsAt + sizeof(uint32_t);
constexpr size_t kStopIdBytes = 40;

std::optional<StopMessage> DecodeStopNotice(std::string_view payload) {
  if (payload.size() <= kStopSuccessorAt) return std::nullopt;
  StopNotice notice{.round = wire::Load<uint64_t>(payload, kStopRoundAt),
                    .left = Duration::Millis(wire::Load<uint32_t>(payload, kStopFieldsAt))};
  if (payload[kStopSuccessorAt] == 0) return notice;
  const std::optional<NodeId> id =
      NodeId::Parse(payload.substr(kStopSuccessorAt + 1, kStopIdBytes));
  if (!id) return std::nullopt;
  notice.successor = *id;
  return notice;
}

std::optional<StopMessage> DecodeStopAnswer(std::string_view payload) {
  if (payload.size() < kStopFieldsAt + 2) return std::nullopt;
  const auto readiness = static_cast<Readiness>(payload[kStopFieldsAt + 1]);
  return StopAnswer{.round = wire::Load<uint64_t>(payload, kStopRoundAt),
                    .needed = payload[kStopFieldsAt] != 0,
                    .readiness = readiness > Readiness::kReady ? Readiness::kNever : readiness};
}

}  // namespace

std::string EncodeStopMessage(const StopMessage& message) {
  std::string out;
  if (const auto* answer = std::get_if<StopAnswer>(&message)) {
    out.push_back(kStopAnswerKind);
    wire::Append(answer->round, out);
    out.push_back(answer->needed ? 1 : 0);
    out.push_back(static_cast<char>(answer->readiness));
    return out;
  }
  const auto& notice = std::get<StopNotice>(message);
  out.push_back(kStopNoticeKind);
  wire::Append(notice.round, out);
  wire::Append(static_cast<uint32_t>(std::clamp<int64_t>(notice.left.millis(), 0, UINT32_MAX)),
               out);
  out.push_back(notice.successor.empty() ? 0 : 1);
  if (!notice.successor.empty()) out.append(notice.successor.view());
  return out;
}

std::optional<StopMessage> DecodeStopMessage(std::string_view payload) {
  if (payload.starts_with(kStopNoticeKind)) return DecodeStopNotice(payload);
  if (payload.starts_with(kStopAnswerKind)) return DecodeStopAnswer(payload);
  return std::nullopt;
}

}  // namespace norn::cluster
