#include "engine/search/scanner.h"

#include <fmt/format.h>

#include <utility>

#include "engine/base/words.h"
#include "engine/search/args.h"
#include "engine/search/letters.h"

namespace norn::search {

bool IsNameByte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}

void Scanner::Fail(std::string_view message) {
  Fail(absl::InvalidArgumentError(fmt::format("Syntax error at offset {}: {}", at_, message)));
}

void Scanner::Fail(absl::Status status) {
  if (status_.ok()) status_ = std::move(status);
  at_ = text_.size();
}

void Scanner::SkipBlanks() {
  while (at_ < text_.size() && IsBlank(text_[at_])) ++at_;
}

bool Scanner::AtEnd() {
  SkipBlanks();
  return at_ == text_.size();
}

bool Scanner::Sees(std::string_view sign) {
  SkipBlanks();
  return rest().starts_with(sign);
}

bool Scanner::Accept(std::string_view sign) {
  if (!Sees(sign)) return false;
  at_ += sign.size();
  return true;
}

void Scanner::Expect(std::string_view sign) {
  if (!Accept(sign)) Fail(fmt::format("expected '{}'", sign));
}

bool Scanner::AcceptKeyword(std::string_view keyword) {
  SkipBlanks();
  const std::string_view next = rest();
  if (!WordIs(next.substr(0, keyword.size()), keyword)) return false;
  if (next.size() > keyword.size() && IsNameByte(next[keyword.size()])) return false;
  at_ += keyword.size();
  return true;
}

std::string Scanner::Name() {
  SkipBlanks();
  std::string name;
  for (; at_ < text_.size(); ++at_) {
    if (text_[at_] == '\\' && at_ + 1 < text_.size()) {
      ++at_;
    } else if (!IsNameByte(text_[at_])) {
      break;
    }
    name += text_[at_];
  }
  return name;
}

std::string_view Scanner::Param() {
  Expect("$");
  const std::string name = Name();
  const auto found = params_.find(name);
  if (found != params_.end()) return found->second;
  Fail(absl::InvalidArgumentError("No such parameter " + Quoted(name)));
  return "";
}

std::string Scanner::QuotedText() {
  SkipBlanks();
  const char quote = text_[at_++];
  std::string text;
  for (; at_ < text_.size() && text_[at_] != quote; ++at_) {
    if (text_[at_] == '\\' && at_ + 1 < text_.size()) ++at_;
    text += text_[at_];
  }
  Expect({&quote, 1});
  return text;
}

}  // namespace norn::search
