#include "engine/search/word_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/search/letters.h"
#include "engine/search/text/analyzer.h"

namespace norn::search {
namespace {

using TermKind = text::Term::Kind;

constexpr uint32_t kFuzzyEditsMax = 3;
// Of all parameters together: a short query can name a long one many times.
constexpr size_t kWordParamBytesMax = 1 << 20;

// Returns the length of the bare text at the beginning.
size_t BareTextBytes(std::string_view text) {
  constexpr std::string_view kEnds = "()|{}[]\"*-~";
  size_t at = 0;
  for (; at < text.size(); ++at) {
    if (text[at] == '\\' && at + 1 < text.size()) {
      ++at;
    } else if (IsBlank(text[at]) || kEnds.find(text[at]) != std::string_view::npos ||
               text.substr(at).starts_with("=>")) {
      break;
    }
  }
  return at;
}

Condition EmptyPhrase() {
  return {.kind = Condition::Kind::kAnd, .nearness = text::Nearness{.slop = 0, .in_order = true}};
}

}  // namespace

WordReader::WordReader(Scanner& in, const Definition& definition, const WordOptions& options,
                       std::vector<text::Term>& terms)
    : in_(in),
      definition_(definition),
      options_(options),
      terms_(terms),
      fields_(options.fields ? *options.fields : definition.TextFields()) {}

Condition WordReader::Read() {
  if (in_.Sees("\"") || in_.Sees("'")) {
    const std::string_view text = ReadQuoted();
    return text.empty() ? EmptyValue() : Phrase(text);
  }
  if (in_.Sees("w'")) {
    return AddTerm({.kind = TermKind::kWildcard, .words = {text::Folded(ReadWildcard())}});
  }
  if (in_.Sees("%")) return ReadFuzzy();
  Stars stars{.before = in_.Accept("*")};
  if (BareTextBytes(in_.rest()) == 0) {
    if (!stars.before) in_.Fail("expected a condition");
    return {};
  }
  const std::string_view text = ReadBare();
  stars.after = in_.rest().starts_with('*');
  if (stars.after) in_.Skip(1);
  return text.empty() ? EmptyValue() : Words(text, stars);
}

std::string_view WordReader::ReadParam() {
  const std::string_view value = in_.Param();
  param_bytes_ += value.size();
  if (param_bytes_ <= kWordParamBytesMax) return value;
  Refuse("The words of the query have more than 1 MB");
  return "";
}

std::string_view WordReader::ReadBare() {
  if (in_.rest().starts_with('$')) return ReadParam();
  const std::string_view text = in_.rest().substr(0, BareTextBytes(in_.rest()));
  in_.Skip(text.size());
  return text;
}

std::string_view WordReader::ReadQuoted() {
  const std::string_view rest = in_.rest();
  size_t end = 1;
  while (end < rest.size() && rest[end] != rest[0]) end += rest[end] == '\\' ? 2 : 1;
  in_.Skip(std::min(end, rest.size()));
  in_.Expect(rest.substr(0, 1));
  return rest.substr(1, end - 1);
}

std::string WordReader::ReadWildcard() {
  std::string_view pattern;
  if (in_.Sees("w'$")) {
    in_.Skip(2);
    pattern = ReadParam();
    in_.Expect("'");
  } else {
    in_.Skip(1);
    pattern = ReadQuoted();
  }
  if (pattern.size() <= text::kWordBytesMax) return std::string(pattern);
  Refuse(fmt::format("A wildcard pattern has at most {} bytes", text::kWordBytesMax));
  return "";
}

Condition WordReader::ReadFuzzy() {
  uint32_t edits = 0;
  while (edits < kFuzzyEditsMax && in_.Accept("%")) ++edits;
  const std::string word = in_.Sees("$") ? std::string(ReadParam()) : in_.Name();
  if (word.empty() || word.size() > text::kWordBytesMax) {
    in_.Fail("expected a word between 1 to 3 '%' on each side");
    return {};
  }
  for (uint32_t i = 0; i < edits; ++i) in_.Expect("%");
  return AddTerm({.kind = TermKind::kFuzzy, .words = {text::Folded(word)}, .edits = edits});
}

bool WordReader::IsDropped(std::string_view word) const {
  return !options_.keeps_stop_words && definition_.text.analyzer->IsStopWord(word);
}

// A star applies to the word that it touches. Ideographs match inside longer text anyway.
Condition WordReader::Words(std::string_view text, Stars stars) {
  Condition all{.kind = Condition::Kind::kAnd};
  std::vector<std::string> bigrams;
  for (text::Tokenizer tokenizer(*definition_.text.analyzer, text);
       in_.status().ok() && tokenizer.Next();) {
    const std::string& word = tokenizer.word();
    const bool before = stars.before && tokenizer.begin() == 0;
    const bool after = stars.after && tokenizer.end() == text.size();
    if (tokenizer.is_ideographic()) {
      if (!IsDropped(word)) bigrams.push_back(word);
      if (!tokenizer.continues()) all.Add(Ideographs(std::exchange(bigrams, {})));
    } else if (before || after) {
      const TermKind kind = !before ? TermKind::kPrefix
                            : after ? TermKind::kInfix
                                    : TermKind::kSuffix;
      all.Add(AddTerm({.kind = kind, .words = {word}}));
    } else if (!IsDropped(word)) {
      all.Add(Word(word));
    }
  }
  return std::move(all).Simplified();
}

Condition WordReader::Ideographs(std::vector<std::string> bigrams) {
  Condition phrase = EmptyPhrase();
  for (size_t i = 0; i < bigrams.size() && in_.status().ok(); ++i) {
    if (text::CountChars(bigrams[i]) == 1) {
      phrase.Add(AddTerm({.kind = TermKind::kInfix, .words = {std::move(bigrams[i])}}));
    } else {
      phrase.Add(bigrams.size() == 1 ? Word(bigrams[i])
                                     : AddTerm({.words = {std::move(bigrams[i])}}));
    }
  }
  return std::move(phrase).Simplified();
}

// Valkey: finds nothing for a phrase with a stop word. Here the phrase loses it, as the documents did.
Condition WordReader::Phrase(std::string_view text) {
  Condition phrase = EmptyPhrase();
  for (text::Tokenizer tokenizer(*definition_.text.analyzer, text);
       in_.status().ok() && tokenizer.Next();) {
    const std::string& word = tokenizer.word();
    const bool is_lone = tokenizer.is_ideographic() && text::CountChars(word) == 1;
    if (IsDropped(word)) continue;
    phrase.Add(AddTerm({.kind = is_lone ? TermKind::kInfix : TermKind::kWord, .words = {word}}));
  }
  return std::move(phrase).Simplified();
}

// Synonyms of one word join the term. Longer ones become phrases beside it.
Condition WordReader::Word(const std::string& word) {
  text::Term term{.words = {word}};
  if (options_.verbatim) return AddTerm(std::move(term));
  Condition any{.kind = Condition::Kind::kOr};
  std::vector<std::string> synonyms;
  if (options_.synonyms) synonyms = definition_.synonyms.Of(word);
  for (std::string& synonym : synonyms) {
    text::Tokenizer tokenizer(*definition_.text.analyzer, synonym);
    if (tokenizer.Next() && tokenizer.word() == synonym) {
      term.words.push_back(std::move(synonym));
    } else {
      any.Add(Phrase(synonym));
    }
  }
  for (const std::string& spelling : term.words) {
    if (!options_.stems) break;
    term.stems.emplace_back(
        stemmer_.Stem(spelling, options_.language.value_or(definition_.text.language)));
  }
  any.Add(AddTerm(std::move(term)));
  return std::move(any).Simplified();
}

Condition WordReader::EmptyValue() {
  bool is_indexed = false;
  for (size_t i = 0; i < definition_.fields.size(); ++i) {
    is_indexed |= fields_[i] && definition_.fields[i].index_empty;
  }
  if (!is_indexed) Refuse("Use `INDEXEMPTY` in field creation in order to query for empty text");
  return AddTerm({.words = {""}});
}

Condition WordReader::AddTerm(text::Term term) {
  if (terms_.empty() && definition_.TextFields().none()) {
    Refuse("The index has no TEXT field in which to search for words");
  }
  word_count_ += term.words.size();
  if (word_count_ > kTermsMax) Refuse(fmt::format("The query has more than {} terms", kTermsMax));
  term.fields = fields_;
  terms_.push_back(std::move(term));
  return {.kind = Condition::Kind::kTerm, .term = terms_.size() - 1};
}

}  // namespace norn::search
