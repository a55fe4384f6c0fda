#include "engine/session/reply.h"

#include <algorithm>
#include <cstring>
#include <string>

namespace norn {

void ReplyWriter::Simple(std::string_view text) {
  char* const to = out_->Reserve(text.size() + 3);
  to[0] = '+';
  char* const end = std::copy(text.begin(), text.end(), to + 1);
  end[0] = '\r';
  end[1] = '\n';
  out_->Commit(text.size() + 3);
}

void ReplyWriter::Error(std::string_view text) {
  ++errors_;
  const size_t code = std::min({text.find_first_of(" \r\n"), text.size(), sizeof(last_error_)});
  std::memcpy(last_error_, text.data(), code);
  last_error_bytes_ = static_cast<uint8_t>(code);
  // One reservation, because a buffer that reaches its limit drops what it has.
  char* const to = out_->Reserve(text.size() + 3);
  to[0] = '-';
  const auto ends_line = [](char c) { return c == '\r' || c == '\n'; };
  char* const end = std::replace_copy_if(text.begin(), text.end(), to + 1, ends_line, ' ');
  end[0] = '\r';
  end[1] = '\n';
  out_->Commit(text.size() + 3);
}

void ReplyWriter::BulkInteger(int64_t value) {
  char digits[kInt64CharsMax];
  Bulk({digits, FormatInt64(value, digits)});
}

void ReplyWriter::Bool(bool value) {
  if (resp_ == Resp::k3) {
    out_->Append(value ? "#t\r\n" : "#f\r\n");
  } else {
    Integer(value ? 1 : 0);
  }
}

void ReplyWriter::Double(double value) {
  const DoubleText text(value);
  const std::string_view digits = text.view();
  if (resp_ == Resp::k2) return Bulk(digits);
  out_->Append(',');
  out_->Append(digits);
  out_->Append("\r\n");
}

void ReplyWriter::LongDouble(long double value) {
  const std::string digits = FormatLongDoubleHuman(value);
  if (resp_ == Resp::k2) return Bulk(digits);
  out_->Append(',');
  out_->Append(digits);
  out_->Append("\r\n");
}

void ReplyWriter::Verbatim(std::string_view format3, std::string_view text) {
  if (resp_ == Resp::k2) return Bulk(text);
  Header('=', static_cast<int64_t>(text.size() + 4));
  out_->Append(format3);
  out_->Append(':');
  out_->Append(text);
  out_->Append("\r\n");
}

void ReplyWriter::BigNumber(std::string_view digits) {
  if (resp_ == Resp::k2) return Bulk(digits);
  out_->Append('(');
  out_->Append(digits);
  out_->Append("\r\n");
}

ReplyWriter::Deferred ReplyWriter::BeginDeferred() { return {out_->size()}; }

void ReplyWriter::EndArray(Deferred begun, size_t n) { EndDeferred(begun, '*', n); }

void ReplyWriter::EndMap(Deferred begun, size_t n) {
  EndDeferred(begun, resp_ == Resp::k3 ? '%' : '*', resp_ == Resp::k3 ? n : 2 * n);
}

void ReplyWriter::EndSet(Deferred begun, size_t n) {
  EndDeferred(begun, resp_ == Resp::k3 ? '~' : '*', n);
}

void ReplyWriter::ShortenArray(Deferred begun, size_t said, size_t n) {
  if (out_->exceeded()) return;
  const auto header_bytes = [](size_t count) {
    char digits[kInt64CharsMax];
    return FormatInt64(static_cast<int64_t>(count), digits) + 3;
  };
  const size_t from = begun.at + header_bytes(said);
  const size_t to = begun.at + header_bytes(n);
  const size_t body_bytes = out_->size() - from;
  std::memmove(out_->data() + to, out_->data() + from, body_bytes);
  ByteBuffer header;
  ReplyWriter(header, resp_).Array(n);
  std::memcpy(out_->data() + begun.at, header.data(), header.size());
  out_->Truncate(to + body_bytes);
}

void ReplyWriter::LongBulk(std::string_view bytes) {
  out_->Prepare(bytes.size() + kHeaderBytesMax + 2);
  Header('$', static_cast<int64_t>(bytes.size()));
  while (!bytes.empty()) {
    const size_t part = std::min(bytes.size(), ReplyPace::kStepBytes);
    out_->Append(bytes.substr(0, part));
    bytes.remove_prefix(part);
  }
  out_->Append("\r\n");
}

void ReplyWriter::EndDeferred(Deferred begun, char kind, size_t n) {
  const size_t body_end = out_->size();
  Header(kind, static_cast<int64_t>(n));
  if (out_->exceeded()) return;  // the body is gone, perhaps only since the header
  char header[kHeaderBytesMax];
  const size_t header_bytes = out_->size() - body_end;
  char* const first = out_->data() + begun.at;
  std::memcpy(header, out_->data() + body_end, header_bytes);
  std::memmove(first + header_bytes, first, body_end - begun.at);
  std::memcpy(first, header, header_bytes);
}

}  // namespace norn
