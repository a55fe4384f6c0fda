#include "engine/search/text/vocabulary.h"

#include <algorithm>
#include <string>

#include "engine/base/check.h"
#include "engine/search/text/edit_distance.h"

namespace norn::search::text {
namespace {

constexpr size_t kWordsFreedAtOnce = 2048;
constexpr size_t kSortedBytesPerForm = 6;
constexpr size_t kStepsPerSeek = 16;

}  // namespace

int Vocabulary::WordOrder::Compare(std::string_view a, std::string_view b) const {
  if (!backwards) return a.compare(b);
  const auto [in_a, in_b] = std::mismatch(a.rbegin(), a.rend(), b.rbegin(), b.rend());
  const int byte_a = in_a == a.rend() ? -1 : static_cast<uint8_t>(*in_a);
  const int byte_b = in_b == b.rend() ? -1 : static_cast<uint8_t>(*in_b);
  return byte_a - byte_b;
}

bool Vocabulary::WordOrder::operator()(FormId a, FormId b) const {
  const int order = Compare(WordOf(a), WordOf(b));
  return order != 0 ? order < 0 : a < b;
}

Vocabulary::Vocabulary(size_t stem_chars_min)
    : stem_chars_min_(stem_chars_min),
      by_prefix_(WordOrder{&forms_, false}),
      by_suffix_(WordOrder{&forms_, true}) {}

void Vocabulary::AddField(size_t field, const FieldOptions& options) {
  CHECK(field >= fields_.size() && field < kFieldsMax);
  fields_.resize(field + 1);
  fields_[field] = options;
  stemmed_fields_[field] = options.stemmed;
  fields_without_suffixes_[field] = !options.by_suffix;
}

FormId Vocabulary::Intern(std::string_view word, size_t field, Language language) {
  if (!fields_[field].stemmed) language = Language::kNone;
  const Dictionary<Form>::Key key{
      word, static_cast<uint32_t>(field << 8 | static_cast<size_t>(language))};
  if (const std::optional<FormId> found = forms_.Find(key)) return *found;
  const FormId id = forms_.Add(key);
  CHECK(id < kFormsMax);
  AddToLexeme(id, language);
  by_prefix_.insert(id);
  if (fields_[field].by_suffix) by_suffix_.insert(id);
  return id;
}

void Vocabulary::AddToLexeme(FormId id, Language language) {
  const FieldOptions& options = fields_[FieldOf(id)];
  const Dictionary<Lexeme>::Key key{IndexedStem(WordOf(id), language, stem_chars_min_, stemmer_),
                                    options.stemmed};
  const std::optional<LexemeId> found = lexemes_.Find(key);
  const LexemeId lexeme = found ? *found : lexemes_.Add(key);
  auto& slots = lexemes_[lexeme].slots;
  uint32_t slot = 0;
  while (slot < slots.size() && slots[slot].form != kNoForm) ++slot;
  if (slot == slots.size()) slots.emplace_back();
  slots[slot] = {id, options.weight};
  forms_[id] = {lexeme, slot};
}

void Vocabulary::Remove(FormId id) {
  const Form removed = forms_[id];
  CHECK(removed.documents == 0);
  by_prefix_.erase(id);
  by_suffix_.erase(id);
  forms_.Remove(id);
  Lexeme& lexeme = lexemes_[removed.lexeme];
  lexeme.slots[removed.slot].form = kNoForm;
  while (!lexeme.slots.empty() && lexeme.slots.back().form == kNoForm) lexeme.slots.pop_back();
  if (!lexeme.slots.empty()) return;
  CHECK(lexeme.postings.documents() == 0);
  lexemes_.Remove(removed.lexeme);
}

bool Vocabulary::FreeSome() {
  size_t freed = 0;
  for (SortedForms* const sorted : {&by_prefix_, &by_suffix_}) {
    for (; freed < kWordsFreedAtOnce && !sorted->empty(); ++freed) {
      sorted->erase(std::prev(sorted->end()));
    }
  }
  while (freed < kWordsFreedAtOnce && lexemes_.size() > 0) {
    PostingList& postings = lexemes_[lexemes_.id_limit() - 1].postings;
    freed += 1 + postings.FreeSome(kWordsFreedAtOnce);
    if (postings.blocks().empty()) lexemes_.FreeLast();
  }
  for (; freed < kWordsFreedAtOnce && forms_.size() > 0; ++freed) forms_.FreeLast();
  return freed < kWordsFreedAtOnce;
}

bool Vocabulary::Move(uint32_t id, Mover& mover) {
  forms_.Move(id, mover);
  if (Lexeme* const lexeme = lexemes_.Move(id, mover)) {
    mover.Move(lexeme->slots);
    lexeme->postings.Move(mover);
  }
  return id < forms_.id_limit() || id < lexemes_.id_limit();
}

size_t Vocabulary::UsedBytes() const {
  // Lexemes with many forms keep their slots on the heap, with room to grow.
  const size_t slot_bytes = (forms_.size() - lexemes_.size()) * 2 * sizeof(Lexeme::Slot);
  return forms_.UsedBytes() + lexemes_.UsedBytes() + slot_bytes +
         (by_prefix_.size() + by_suffix_.size()) * kSortedBytesPerForm;
}

std::optional<LexemeId> Vocabulary::FindStem(std::string_view stem) const {
  return lexemes_.Find({stem, true});
}

void Vocabulary::ForEachMatch(const Term& term, Pace& pace, Visit visit) const {
  const auto visit_in_fields = [&](FormId id) {
    if (term.fields[FieldOf(id)]) visit(id);
  };
  if (term.kind == Term::Kind::kFuzzy) return ForEachFuzzyMatch(term, pace, visit_in_fields);
  if (term.kind != Term::Kind::kWord) return ForEachPatternMatch(term, pace, visit_in_fields);
  for (const std::string& word : term.words) {
    pace.Step(kStepsPerSeek);
    for (auto at = by_prefix_.lower_bound(std::string_view(word));
         at != by_prefix_.end() && WordOf(*at) == word; ++at) {
      visit_in_fields(*at);
    }
  }
}

// Leaps over all words behind a prefix that is too far off already.
void Vocabulary::ForEachFuzzyMatch(const Term& term, Pace& pace, Visit visit) const {
  EditDistance distance(term.words[0], term.edits);
  for (auto at = by_prefix_.begin(); at != by_prefix_.end() && pace.Step(kStepsPerSeek);) {
    const EditDistance::Verdict verdict = distance.Measure(WordOf(*at));
    if (verdict.to_word <= term.edits) visit(*at);
    const std::optional<std::string> next = verdict.NextToTry(WordOf(*at));
    at = next ? by_prefix_.lower_bound(std::string_view(*next)) : std::next(at);
  }
}

void Vocabulary::ForEachPatternMatch(const Term& term, Pace& pace, Visit visit) const {
  const auto test = [&](FormId id) {
    if (term.MatchesPattern(WordOf(id))) visit(id);
    return pace.Step(1 + term.words[0].size() * WordOf(id).size() / 64);
  };
  const std::string_view prefix = term.LiteralPrefix();
  const std::string_view suffix = term.LiteralSuffix();
  if (suffix.size() > prefix.size() && (term.fields & fields_without_suffixes_).none()) {
    auto at = by_suffix_.lower_bound(suffix);
    while (at != by_suffix_.end() && WordOf(*at).ends_with(suffix) && test(*at)) ++at;
  } else if (!prefix.empty()) {
    auto at = by_prefix_.lower_bound(prefix);
    while (at != by_prefix_.end() && WordOf(*at).starts_with(prefix) && test(*at)) ++at;
  } else {
    for (FormId id = forms_.NextFrom(0); id < forms_.id_limit(); id = forms_.NextFrom(id + 1)) {
      if (forms_[id].documents > 0 && !test(id)) return;
    }
  }
}

}  // namespace norn::search::text
