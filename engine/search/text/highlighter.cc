#include "engine/search/text/highlighter.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/search/text/analyzer.h"

namespace norn::search::text {

Highlighter::Highlighter(const IndexOptions& options, std::span<const Term> terms, Pace& pace)
    : options_(options), terms_(terms), pace_(pace), distances_(terms.size()) {
  for (size_t i = 0; i < terms.size(); ++i) {
    if (terms[i].kind == Term::Kind::kFuzzy)
      distances_[i].emplace(terms[i].words[0], terms[i].edits);
  }
}

uint32_t Highlighter::TermOf(std::string_view word, const Job& job) {
  if (options_.analyzer->IsStopWord(word)) return kNoTerm;
  const std::string_view stem =
      job.stemmed ? IndexedStem(word, job.language, options_.stem_chars_min, stemmer_) : "";
  for (uint32_t i = 0; i < terms_.size(); ++i) {
    const Term& term = terms_[i];
    if (term.negated || !term.fields[job.field]) continue;
    pace_.Step(term.words.size());
    if (term.kind == Term::Kind::kWord) {
      if (std::ranges::count(term.words, word) > 0) return i;
      if (job.stemmed && std::ranges::count(term.stems, stem) > 0) return i;
    } else if (distances_[i] ? distances_[i]->Measure(word).to_word <= term.edits
                             : term.MatchesPattern(word)) {
      return i;
    }
  }
  return kNoTerm;
}

// Tries a fragment around each match, and prefers more distinct terms, then more matches, then the earlier one.
std::vector<size_t> Highlighter::ChooseFragments(std::span<const Word> words,
                                                 const Summary& summary) {
  struct Fragment {
    size_t first;
    std::pair<size_t, size_t> merit;
  };
  const size_t size = std::min(summary.words, words.size());
  std::vector<Fragment> fragments;
  for (size_t at = 0; at < words.size(); ++at) {
    if (words[at].term == kNoTerm) continue;
    if (!pace_.Step(size)) break;
    const size_t first = std::min(at - std::min(at, size / 3), words.size() - size);
    std::set<uint32_t> terms;
    size_t matches = 0;
    for (const Word& word : words.subspan(first, size)) {
      if (word.term == kNoTerm) continue;
      terms.insert(word.term);
      ++matches;
    }
    fragments.push_back({first, {terms.size(), matches}});
  }
  std::ranges::stable_sort(fragments, [this](const Fragment& a, const Fragment& b) {
    pace_.Step();
    return a.merit > b.merit;
  });
  std::set<size_t> chosen;
  for (const Fragment& fragment : fragments) {
    if (chosen.size() == summary.fragments) break;
    const auto near = chosen.lower_bound(fragment.first - std::min(fragment.first, size - 1));
    if (near == chosen.end() || *near >= fragment.first + size) chosen.insert(fragment.first);
  }
  if (chosen.empty()) return {0};
  return {chosen.begin(), chosen.end()};
}

// Appends the text from the first word to the last. Overlapping bigrams get one pair of tags.
void Highlighter::AppendMarked(std::string_view text, std::span<const Word> words,
                               const Highlight* highlight, std::string* out) {
  size_t copied = words.front().begin;
  for (size_t at = 0; highlight != nullptr && at < words.size(); ++at) {
    if (words[at].term == kNoTerm) continue;
    const size_t begin = words[at].begin;
    while (at + 1 < words.size() && words[at + 1].term != kNoTerm &&
           words[at + 1].begin < words[at].end) {
      ++at;
    }
    out->append(text.substr(copied, begin - copied)).append(highlight->open);
    out->append(text.substr(begin, words[at].end - begin)).append(highlight->close);
    copied = words[at].end;
  }
  out->append(text.substr(copied, words.back().end - copied));
}

std::string Highlighter::Apply(std::string_view text, const Job& job) {
  constexpr size_t kStepsPerStem = 8;
  std::vector<Word> words;
  Claim claim(pace_);
  const size_t mark_bytes =
      (job.highlight == nullptr ? 0 : job.highlight->open.size() + job.highlight->close.size()) +
      (job.summary == nullptr ? 0 : job.summary->separator.size());
  for (Tokenizer tokenizer(*options_.analyzer, text);
       pace_.Step(kStepsPerStem) && tokenizer.Next();) {
    words.push_back({tokenizer.begin(), tokenizer.end(), TermOf(tokenizer.word(), job)});
    claim.Add(sizeof(Word) + (words.back().term == kNoTerm ? 0 : mark_bytes));
  }
  if (words.empty() || pace_.refused()) return std::string(text);
  std::string out;
  if (job.summary == nullptr) {
    out = text.substr(0, words.front().begin);
    AppendMarked(text, words, job.highlight, &out);
    return out.append(text.substr(words.back().end));
  }
  for (const size_t first : ChooseFragments(words, *job.summary)) {
    const size_t size = std::min(job.summary->words, words.size());
    AppendMarked(text, std::span(words).subspan(first, size), job.highlight, &out);
    out += job.summary->separator;
  }
  return out;
}

}  // namespace norn::search::text
