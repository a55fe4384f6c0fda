#include "engine/search/text/analyzer.h"

#include <algorithm>
#include <cstdint>

namespace norn::search::text {
namespace {

constexpr std::string_view kDefaultPunctuation = R"(,.<>{}[]"':;!@#$%^&*()-+=~/\|?)";
constexpr std::string_view kDefaultStopWords[] = {
    "a",   "an",    "and",  "are",   "as",    "at",   "be",   "but", "by",  "for",  "if",
    "in",  "into",  "is",   "it",    "no",    "not",  "of",   "on",  "or",  "such", "that",
    "the", "their", "then", "there", "these", "they", "this", "to",  "was", "will", "with"};

}  // namespace

Analyzer::Analyzer(std::optional<std::string_view> punctuation,
                   std::optional<std::span<const std::string>> stop_words) {
  for (char c = '!'; c <= '~'; ++c) ascii_letters_[static_cast<uint8_t>(c)] = Folded({&c, 1})[0];
  for (const char c : punctuation.value_or(kDefaultPunctuation)) {
    ascii_letters_[static_cast<uint8_t>(c)] = 0;
  }
  if (stop_words) {
    for (const std::string& word : *stop_words) AddStopWord(word);
  } else {
    for (const std::string_view word : kDefaultStopWords) AddStopWord(word);
  }
}

void Analyzer::AddStopWord(std::string_view word) {
  const std::string& added = *stop_words_.insert(Folded(word)).first;
  stop_word_bytes_max_ = std::max(stop_word_bytes_max_, added.size());
}

Tokenizer::Peeked Tokenizer::Peek(size_t at) const {
  if (at == text_.size()) return {CharClass::kSeparator, {0, 0}};
  const auto byte = static_cast<uint8_t>(text_[at]);
  if (byte >= 0x80) {
    const Char character = FirstChar(text_.substr(at));
    return {ClassOf(character.code), character};
  }
  if (byte == '\\' && at + 1 < text_.size()) {
    const auto escaped = static_cast<uint8_t>(text_[at + 1]);
    if (escaped >= ' ' && escaped < 0x7f && analyzer_.ascii_letters_[escaped] == 0) {
      return {CharClass::kLetter, {escaped, 2}};
    }
  }
  return {analyzer_.ascii_letters_[byte] != 0 ? CharClass::kLetter : CharClass::kSeparator,
          {byte, 1}};
}

bool Tokenizer::Next() {
  word_.clear();
  while (at_ < text_.size()) {
    const Peeked next = Peek(at_);
    if (next.type == CharClass::kSeparator) {
      at_ += next.character.bytes;
      continue;
    }
    begin_ = at_;
    ideographic_ = next.type == CharClass::kIdeograph;
    if (next.type == CharClass::kEmoji) {
      ReadEmoji(next.character);
    } else {
      ideographic_ ? ReadIdeographs(next.character) : ReadLetters();
    }
    return true;
  }
  return false;
}

void Tokenizer::ReadLetters() {
  while (at_ < text_.size()) {
    const char letter = analyzer_.ascii_letters_[static_cast<uint8_t>(text_[at_])];
    if (letter != 0 && letter != '\\') {
      if (word_.size() < kWordBytesMax) word_.push_back(letter);
      ++at_;
      continue;
    }
    const Peeked next = Peek(at_);
    if (next.type != CharClass::kLetter) break;
    if (word_.size() < kWordBytesMax) AppendFolded(next.character.code, &word_);
    at_ += next.character.bytes;
  }
  end_ = at_;
}

void Tokenizer::ReadEmoji(Char first) {
  at_ += first.bytes;
  const Char second = Peek(at_).character;
  if (IsRegionalIndicator(first.code) && IsRegionalIndicator(second.code)) at_ += second.bytes;
  end_ = at_;
  word_ = text_.substr(begin_, end_ - begin_);
}

void Tokenizer::ReadIdeographs(Char first) {
  at_ += first.bytes;
  end_ = at_;
  if (const Peeked second = Peek(at_); second.type == CharClass::kIdeograph) {
    end_ += second.character.bytes;
    if (Peek(end_).type != CharClass::kIdeograph) at_ = end_;
  }
  word_ = text_.substr(begin_, end_ - begin_);
}

}  // namespace norn::search::text
