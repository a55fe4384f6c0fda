#include "engine/search/text/text_index.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "engine/base/plant.h"
#include "engine/search/text/analyzer.h"

namespace norn::search::text {
namespace {

constexpr size_t kStepsPerWord = 2;
constexpr size_t kStepsPerAppend = 4;
constexpr size_t kStepsPerRewrite = 48;
constexpr size_t kWordsReserved = 64;

}  // namespace

TextIndex::TextIndex(IndexOptions options)
    : options_(std::move(options)), vocabulary_(options_.stem_chars_min) {}

std::vector<FormId> TextIndex::Analyze(std::span<const FieldText> values, Language language,
                                       Pace& pace) {
  std::vector<FormId> words;
  if (!values.empty()) words.reserve(kWordsReserved);
  for (const FieldText& value : values) {
    bool follows_value = !words.empty();
    const auto add = [&](std::string_view word) {
      if (std::exchange(follows_value, false)) words.push_back(kNoForm);
      words.push_back(vocabulary_.Intern(word, value.field, language));
    };
    if (value.text.empty() && vocabulary_.field(value.field).index_empty) add("");
    for (Tokenizer tokenizer(*options_.analyzer, value.text); tokenizer.Next();) {
      if (!options_.analyzer->IsStopWord(tokenizer.word())) add(tokenizer.word());
      pace.Step(kStepsPerWord);
    }
  }
  return words;
}

std::vector<TextIndex::Tally> TextIndex::TallyOf(std::span<const FormId> words, Pace& pace) const {
  std::vector<Tally> tallies;
  tallies.reserve(words.size());
  for (const FormId id : words) {
    if (id == kNoForm) continue;
    const Form& form = vocabulary_.form(id);
    tallies.push_back({form.lexeme, form.slot, id, 1});
    pace.Step();
  }
  std::sort(tallies.begin(), tallies.end(), [&pace](const Tally& a, const Tally& b) {
    pace.Step();  // a document may have millions of words
    return std::tie(a.lexeme, a.slot) < std::tie(b.lexeme, b.slot);
  });
  size_t distinct = 0;
  for (const Tally& tally : tallies) {
    if (distinct > 0 && tallies[distinct - 1].form == tally.form) {
      ++tallies[distinct - 1].count;
    } else {
      tallies[distinct++] = tally;
    }
  }
  tallies.resize(distinct);
  return tallies;
}

void TextIndex::SetLength(DocId doc, std::span<const Tally> before, std::span<const Tally> after) {
  uint64_t length = 0;
  for (const Tally& tally : before) words_ -= tally.count;
  for (const Tally& tally : after) length += tally.count;
  words_ += length;
  postings_ += after.size() - before.size();
  if (!before.empty()) --documents_;
  if (!after.empty()) ++documents_;
  if (doc >= lengths_.size()) lengths_.resize(size_t{doc} + 1);
  lengths_[doc] = static_cast<uint16_t>(std::min<uint64_t>(length, kLengthMax));
}

void TextIndex::PutPostings(DocId doc, LexemeId id, std::span<const Tally> tallies, Pace& pace) {
  Lexeme& lexeme = vocabulary_.lexeme(id);
  absl::InlinedVector<Posting, 4> postings;
  for (const Tally& tally : tallies) postings.push_back({doc, tally.slot, tally.count});
  const auto impact_of = [&](std::span<const Posting> of_document) {
    Impact impact{0, lengths_[of_document[0].doc]};
    for (const Posting& posting : of_document) {
      impact.frequency =
          AddOccurrences(impact.frequency, lexeme.slots[posting.slot].weight, posting.count);
    }
    return impact;
  };
  posting_bytes_ +=
      static_cast<size_t>(lexeme.postings.Put(doc, {postings.data(), postings.size()}, impact_of));
  pace.Step(doc + 1 == lengths_.size() ? kStepsPerAppend : kStepsPerRewrite);
}

void TextIndex::Set(DocId doc, std::span<const FieldText> values, Language language, Pace& pace) {
  const std::vector<FormId> words = Analyze(values, language, pace);
  std::vector<FormId> old_words;
  forward_.Of(doc).ForEach([&](FormId form) { old_words.push_back(form); });
  if (words == old_words) return;
  if (NORN_PLANTED("search-text-order") && std::ranges::is_permutation(words, old_words)) return;
  const std::vector<Tally> before = TallyOf(old_words, pace);
  const std::vector<Tally> after = TallyOf(words, pace);
  forward_.Set(doc, words);
  SetLength(doc, before, after);

  // Every list of the document is written, also where its postings stay: the peaks depend on its length.
  auto old = before.begin();
  for (auto next = after.begin(); old != before.end() || next != after.end();) {
    const LexemeId lexeme = std::min(old == before.end() ? UINT32_MAX : old->lexeme,
                                     next == after.end() ? UINT32_MAX : next->lexeme);
    const auto is_other = [lexeme](const Tally& tally) { return tally.lexeme != lexeme; };
    const auto end = std::find_if(next, after.end(), is_other);
    PutPostings(doc, lexeme, {next, end}, pace);
    old = std::find_if(old, before.end(), is_other);
    next = end;
  }

  for (const Tally& tally : after) ++vocabulary_.form(tally.form).documents;
  for (const Tally& tally : before) {
    if (--vocabulary_.form(tally.form).documents == 0) vocabulary_.Remove(tally.form);
    pace.Step(kStepsPerWord);
  }
  TrimTo(lengths_, forward_.doc_limit());
}

}  // namespace norn::search::text
