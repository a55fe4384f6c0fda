#include "net/services/prometheus/call.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "engine/config/budget_plan.h"
#include "net/services/prometheus/turns.h"
#include "net/wire/write_all.h"

namespace norn::net {
namespace {

constexpr Duration kCallCheckPeriod = Duration::Millis(100);
// A client that has disconnected looks like one that has only closed its sending side, as netcat does. The latter still gets
// an answer that is ready within this time.
constexpr Duration kCallGrace = Duration::Millis(500);
constexpr Duration kCallStallMax = Duration::Seconds(15);  // of a caller that reads nothing
constexpr size_t kBodyPieceBytes = 16 * 1024;
constexpr size_t kSmallBodyBytes = 16 * 1024;
// A sender is slow after such a silence, or if it takes this long in all.
constexpr Duration kIntakeSilence = Duration::Millis(50);
constexpr Duration kIntakeTime = Duration::Seconds(1);
constexpr size_t kResponseChunkBytes = 64 * 1024;

HttpError BodyTooLarge(uint64_t bytes_max) {
  return {413, fmt::format("the limit is {} MiB", bytes_max >> 20)};
}

}  // namespace

HttpCall::HttpCall(ExecutorState& state, const HttpRequest& request, HttpConnection& connection,
                   Duration time_max)
    : state_(state),
      request_(request),
      connection_(connection),
      deadline_(Now() + time_max),
      look_at_(Now() + kCallGrace),
      memory_(state) {}

void HttpCall::Check() {
  const Instant now = Now();
  if (now >= deadline_) throw HttpError{503, "the request has taken too long"};
  if (now < look_at_) return;
  look_at_ = now + kCallCheckPeriod;
  // EOF is visible only after all bytes have been read, so bytes after the body are discarded.
  char rest[256];
  const env::IoResult read =
      connection_.stream->Read({rest, body_read_ ? sizeof(rest) : 0}, Instant::Past());
  if (!read.ok() && read.code != env::IoCode::kDeadline) Abandon();
}

Instant HttpCall::NextCheck() const { return std::min(deadline_, Now() + kCallCheckPeriod); }

void HttpCall::MaybeYield() {
  state_.env.executor().Yield();
  Check();
}

void HttpCall::Abandon() {
  ++state_.stats.http.abandoned_requests;
  throw HttpError{503, "the caller has closed its connection"};
}

uint64_t HttpCall::BytesMax() const {
  const uint64_t request_max = RequestBytesMax(state_.options());
  const uint64_t limit = config::MemoryLimit(state_.options());
  // A permit keeps room for what the request has taken to double.
  return limit == 0 ? request_max : std::min(request_max, limit / 2);
}

void HttpCall::Share::Grow(uint64_t bytes) {
  RequestMemory& memory = call_.memory_;
  if (!memory.Take(bytes)) {
    const bool could_fit = memory.used() + bytes <= call_.BytesMax();
    throw HttpError{could_fit ? 503 : call_.too_large_status_, memory.error()};
  }
  bytes_ += bytes;
}

void HttpCall::Share::Resize(uint64_t bytes) {
  if (bytes >= bytes_) return Grow(bytes - bytes_);
  call_.memory_.Give(std::exchange(bytes_, bytes) - bytes);
}

// Returns nullopt for a body in chunks.
std::optional<uint64_t> HttpCall::AnnouncedLength(uint64_t bytes_max) const {
  const std::string_view coding = request_.Header("transfer-encoding");
  if (WordIs(coding, "chunked")) return std::nullopt;
  if (!coding.empty()) throw HttpError{400, "the only transfer coding is chunked"};
  const std::optional<uint64_t> length = ParseUint64(request_.Header("content-length"));
  if (!length) throw HttpError{411, "Content-Length is missing"};
  if (*length > bytes_max) throw BodyTooLarge(bytes_max);
  return length;
}

size_t HttpCall::ReadPiece(std::span<char> piece, Turn& intake) {
  while (Now() < deadline_) {
    if (intake.held() && Now() - intake.taken_at() > kIntakeTime) intake.Release();
    const env::IoResult read =
        connection_.stream->Read(piece, intake.held() ? Now() + kIntakeSilence : deadline_);
    if (read.ok()) return read.bytes;
    if (read.code != env::IoCode::kDeadline) Abandon();
    intake.Release();
  }
  throw HttpError{503, "the body is incomplete"};
}

std::string HttpCall::ReadBody(uint64_t bytes_max, Share& share, Turn& intake) {
  env::Stream& stream = *connection_.stream;
  const std::optional<uint64_t> length = AnnouncedLength(bytes_max);
  if (const std::string_view expect = request_.Header("expect"); !expect.empty()) {
    if (!WordIs(expect, "100-continue")) throw HttpError{417, "only 100-continue can be expected"};
    if (!request_.is_1_0) WriteAll(stream, "HTTP/1.1 100 Continue\r\n\r\n", deadline_);
  }
  std::string body;
  ChunkDecoder chunks;
  char piece[kBodyPieceBytes];
  for (bool done = length == 0; !done;) {
    const size_t wanted =
        std::min<uint64_t>(sizeof(piece), length.value_or(UINT64_MAX) - body.size());
    const size_t bytes = ReadPiece({piece, wanted}, intake);
    if (const size_t needed = body.size() + bytes; needed > body.capacity()) {
      if (needed > kSmallBodyBytes && !intake.held()) intake.Take();
      // Only what has arrived decides how much is taken.
      const uint64_t room =
          std::max<uint64_t>(needed, std::min<uint64_t>(2 * needed, length.value_or(bytes_max)));
      share.Resize(room);
      std::string larger;
      larger.reserve(room);
      body = std::move(larger.append(body));
    }
    if (length) {
      done = body.append(piece, bytes).size() == *length;
    } else {
      const ChunkDecoder::Result result = chunks.Feed({piece, bytes}, &body);
      if (result == ChunkDecoder::Result::kMalformed) throw HttpError{400, "a chunk is malformed"};
      done = result == ChunkDecoder::Result::kDone;
    }
    if (body.size() > bytes_max) throw BodyTooLarge(bytes_max);
    if (!done) state_.env.executor().Yield();
  }
  body_read_ = true;
  return body;
}

void HttpCall::BeginResponse(HttpResponse head) {
  CHECK(head.body.empty());
  response_ = std::move(head);
}

bool HttpCall::Send(std::string_view bytes) {
  CHECK(unsent_.empty());
  response_.body += bytes;
  if (response_.body.size() < kResponseChunkBytes) return true;
  FrameBody();
  return WriteUnsent(Instant::Past());
}

void HttpCall::FrameBody() {
  using Framing = HttpResponse::Framing;
  if (!std::exchange(responding_, true)) {
    unsent_ = response_.Head(request_.is_1_0 ? Framing::kClose : Framing::kChunks);
  }
  if (response_.body.empty()) return;
  if (!request_.is_1_0) unsent_ += fmt::format("{:x}\r\n", response_.body.size());
  unsent_ += response_.body;
  if (!request_.is_1_0) unsent_ += "\r\n";
  response_.body.clear();
}

// Returns false if the connection takes no more until the deadline.
bool HttpCall::WriteUnsent(Instant deadline) {
  std::string_view rest = unsent_;
  while (!rest.empty()) {
    const env::IoResult written = connection_.stream->Write({rest.data(), rest.size()}, deadline);
    if (written.code == env::IoCode::kDeadline) break;
    if (!written.ok()) Abandon();
    rest.remove_prefix(written.bytes);
  }
  unsent_.erase(0, unsent_.size() - rest.size());
  return unsent_.empty();
}

void HttpCall::AwaitSent() {
  for (size_t before = 0; !unsent_.empty();) {
    if (std::exchange(before, unsent_.size()) == unsent_.size()) {
      throw HttpError{503, "the caller does not read the response"};
    }
    WriteUnsent(std::min(deadline_, Now() + kCallStallMax));
  }
}

std::optional<HttpResponse> HttpCall::EndResponse() {
  if (!responding_) return std::move(response_);
  FrameBody();
  if (!request_.is_1_0) unsent_ += "0\r\n\r\n";
  AwaitSent();
  return std::nullopt;
}

bool HttpCall::BreakResponse() {
  // A chunked response lacks its last chunk. Without chunks, this byte begins a length that never ends.
  if (responding_ && request_.is_1_0 && unsent_.empty()) {
    WriteAll(*connection_.stream, "\xff", Instant::Past());
  }
  return responding_;
}

}  // namespace norn::net
