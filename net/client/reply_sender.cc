#include "net/client/reply_sender.h"

#include <fmt/format.h>
#include <algorithm>
#include <string_view>
#include <utility>

namespace norn::net {
namespace {

// The maximum unsent bytes of a client that never logged in, beyond the bytes that the transport
// holds.
constexpr size_t kUnauthenticatedUnsentMax = 1024;

// Keeps a shared message alive until one subscriber's output has sent it.
class MessageLoan final : public Loan {
 public:
  MessageLoan(std::shared_ptr<const ByteBuffer> message, std::string_view part)
      : Loan{.bytes = part, .lender = &owner_}, message_(std::move(message)) {}

 private:
  struct Owner final : Lender {
    void TakeBack(Loan* loan) override { delete static_cast<MessageLoan*>(loan); }
    void Settle() override {}
  };
  static Owner owner_;

  const std::shared_ptr<const ByteBuffer> message_;
};
MessageLoan::Owner MessageLoan::owner_;

}  // namespace

void ReplySender::Send(ByteBuffer& bytes) {
  const uint64_t sent_before = output_.sent_bytes();
  const uint64_t writes_before = output_.writes();
  const bool sent = output_.Send(bytes);
  session().net_output_bytes += output_.sent_bytes() - sent_before;
  state().stats.net_output_bytes += output_.sent_bytes() - sent_before;
  state().stats.writes_processed += output_.writes() - writes_before;
  if (!sent) client_.closing = true;
}

void ReplySender::SendShared(const std::shared_ptr<const ByteBuffer>& bytes) {
  LentBytes lent;
  ByteBuffer message;
  message.set_lent(&lent);
  // A loan needs bytes of the buffer on both sides, so the first and the last byte are copied.
  const std::string_view text = bytes->view();
  message.Append(text.front());
  message.Borrow(LoanPtr(new MessageLoan(bytes, text.substr(1, text.size() - 2))));
  message.Append(text.back());
  Send(message);
}

void ReplySender::LimitReplies(WorkArea& area) {
  const auto client_class = static_cast<config::ClientClass>(session().client_class);
  const size_t allowed = std::min<size_t>(OutputLimiter::BytesMax(state().options(), client_class),
                                          state().budget.reply_bytes_max);
  area.reply_limit = {.bytes_max = allowed - std::min(allowed, UnsentBytes())};
  if (area.replies.empty()) answered_commands_ = session().commands_processed;
}

// No error is sent if the buffer held earlier replies. Those replies are lost too, and the client
// would take the error for the first of them.
void ReplySender::RefuseReply() {
  if (session().commands_processed != answered_commands_ + 1 || client_.extension != nullptr ||
      session().endpoint.forwarded || session().reply_mode != ReplyMode::kOn)
    return;
  ByteBuffer line;
  ReplyWriter(line, session().resp)
      .Error(fmt::format("ERR the reply exceeds the {} bytes that the memory limit leaves; the "
                         "command is not undone",
                         client_.area->reply_limit.bytes_max));
  output_.Send(line);
}

bool ReplySender::IsOverLimit() {
  NoteLogin();
  const size_t unsent =
      UnsentBytes() + (client_.extension == nullptr ? 0 : client_.extension->held_bytes());
  // Without this limit, any peer could fill the memory with error replies that it never reads.
  if (!was_authenticated_ && unsent > kUnauthenticatedUnsentMax) return true;
  const auto client_class = static_cast<config::ClientClass>(session().client_class);
  return limiter_.Check(unsent, state().options(), client_class, client_.Now()) ==
         OutputLimiter::Verdict::kOverLimit;
}

size_t ReplySender::RefreshSizes() {
  session().output_pending_bytes = UnsentBytes();
  session().output_buffer_bytes = output_.capacity_bytes() + pushes_.capacity();
  session().output_buffer_peak_bytes = output_.peak_bytes();
  return session().output_buffer_bytes;
}

}  // namespace norn::net
