// Random queries of every form on an index under random changes, against a model that reads every document word by word.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <set>

#include "engine/base/glob.h"
#include "engine/base/prng.h"
#include "engine/search/request.h"
#include "engine/search/testing.h"
#include "engine/search/text/text_index.h"

namespace norn::search {
namespace {

struct ModelWord {
  std::string_view word;
  std::string_view stem;
};

// The earlier ones are drawn more often.
constexpr ModelWord kModelWords[] = {
    {"cat", "cat"},     {"running", "run"}, {"dogs", "dog"},   {"run", "run"},   {"cats", "cat"},
    {"cart", "cart"},   {"runs", "run"},    {"act", "act"},    {"dog", "dog"},   {"sun", "sun"},
    {"carts", "cart"},  {"star", "star"},   {"tsar", "tsar"},  {"rung", "rung"}, {"cot", "cot"},
    {"sunning", "sun"}, {"quiz", "quiz"},   {"zebra", "zebra"}};
constexpr size_t kModelWordCount = std::size(kModelWords);
constexpr std::string_view kModelSchema =
    "idx SCORE_FIELD s SCHEMA a TEXT WEIGHT 2.5 WITHSUFFIXTRIE b TEXT c TEXT NOSTEM n NUMERIC "
    "__SYNONYMS animals 2 cot zebra";
constexpr double kModelWeights[] = {2.5, 1, 1};
constexpr size_t kUnstemmedField = 2;

struct ModelValue {
  size_t field;
  std::vector<size_t> words;
};

struct ModelDoc {
  std::vector<ModelValue> values;
  int number = 0;
  double score = 1;
  bool expired = false;

  double Length() const {
    size_t length = 0;
    for (const ModelValue& value : values) length += value.words.size();
    return static_cast<double>(length);
  }
};

struct ModelTerm {
  std::string text;
  bool matches[3][kModelWordCount] = {};  // by field and word
};

// Returns the score of a document that matches.
using ModelJudge = std::function<std::optional<double>(const ModelDoc&)>;
struct ModelQuery {
  std::string text;
  ModelJudge judge;
};

size_t EditsBetween(std::string_view a, std::string_view b) {
  std::vector d(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) {
    for (size_t j = 0; j <= b.size(); ++j) {
      d[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      d[i][j] =
          std::min({d[i - 1][j] + 1, d[i][j - 1] + 1, d[i - 1][j - 1] + (a[i - 1] != b[j - 1])});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) d[i][j] = std::min(d[i][j], d[i - 2][j - 2] + 1);
    }
  }
  return d[a.size()][b.size()];
}

// Tries every choice of positions.
bool StandNear(const std::vector<ModelTerm>& terms, const ModelValue& value, int slop,
               bool in_order, std::vector<int> chosen = {}) {
  if (chosen.size() == terms.size()) {
    const auto [low, high] = std::minmax_element(chosen.begin(), chosen.end());
    return *high - *low + 1 - static_cast<int>(terms.size()) <= slop;
  }
  for (size_t at = 0; at < value.words.size(); ++at) {
    if (!terms[chosen.size()].matches[value.field][value.words[at]]) continue;
    if (in_order && !chosen.empty() && static_cast<int>(at) <= chosen.back()) continue;
    chosen.push_back(static_cast<int>(at));
    if (StandNear(terms, value, slop, in_order, chosen)) return true;
    chosen.pop_back();
  }
  return false;
}

class TextModel : public ::testing::TestWithParam<uint64_t> {
 protected:
  // The large index spans several windows, with few documents in use so that the model stays quick.
  bool is_large() const { return GetParam() >= 4; }
  size_t Below(size_t bound) { return prng_.Below(bound); }
  size_t DrawWord() { return Below(1 + Below(kModelWordCount)); }

  void Change() {
    const std::string key = fmt::format("k{}", is_large() ? Below(900) * 14 : Below(60));
    if (!is_large() && prng_.OneIn(5)) {
      docs_.erase(key);
      return index_.Erase(key, pace_);
    }
    ModelDoc doc{.values = {}, .number = static_cast<int>(Below(100))};
    Document document;
    document.fields.resize(definition_.fields.size());
    for (size_t left = Below(4); left > 0; --left) {
      ModelValue& value = doc.values.emplace_back(ModelValue{Below(3), {}});
      std::string text;
      for (size_t words = Below(7); words > 0; --words) {
        text += kModelWords[value.words.emplace_back(DrawWord())].word;
        text += prng_.OneIn(4) ? ", The " : " ";
      }
      AddText(definition_.fields[value.field], text, &document.fields[value.field]);
    }
    AddText(definition_.fields[3], std::to_string(doc.number), &document.fields[3]);
    if (prng_.OneIn(4)) document.score = doc.score = 0.5;
    doc.expired = GetParam() % 2 == 0 && prng_.OneIn(20);
    if (doc.expired) document.deadline_ms = 0;
    docs_[key] = doc;
    index_.Put(key, document, pace_);
  }

  ModelTerm DrawTerm(unsigned fields, bool verbatim) {
    const ModelWord drawn = kModelWords[DrawWord()];
    const std::string word(drawn.word);
    const size_t form = verbatim ? 0 : Below(10);
    const std::string globs[] = {word, word.substr(0, 2) + "*", "*" + word.substr(1),
                                 "*" + word.substr(1, 2) + "*", "?" + word.substr(1, 1) + "*s"};
    const std::string percents(1 + Below(3), '%');
    ModelTerm term{form < 4    ? globs[form]
                   : form == 4 ? "w'" + globs[form] + "'"
                   : form == 5 ? percents + word + percents
                               : word};
    const auto is_animal = [](std::string_view some) { return some == "cot" || some == "zebra"; };
    for (size_t field = 0; field < 3; ++field) {
      for (size_t i = 0; i < kModelWordCount && (fields >> field & 1) != 0; ++i) {
        const ModelWord other = kModelWords[i];
        const bool plain = other.word == word || (is_animal(word) && is_animal(other.word)) ||
                           (field != kUnstemmedField && other.stem == drawn.stem);
        term.matches[field][i] = verbatim                ? other.word == word
                                 : form == 0 || form > 5 ? plain
                                 : form == 5 ? EditsBetween(word, other.word) <= percents.size()
                                             : GlobMatch(globs[form], other.word);
      }
    }
    return term;
  }

  // Takes the document frequency from the index. CheckStatistics tests those.
  ModelJudge JudgeOf(const ModelTerm& term, size_t place) {
    return [this, term, place](const ModelDoc& doc) -> std::optional<double> {
      double frequency = 0;
      for (const ModelValue& value : doc.values) {
        for (const size_t word : value.words) {
          frequency += term.matches[value.field][word] ? kModelWeights[value.field] : 0;
        }
      }
      if (frequency == 0) return std::nullopt;
      const double with_term = std::min(static_cast<double>(term_documents_.at(place)), with_text_);
      return std::log(1 + (with_text_ - with_term + 0.5) / (with_term + 0.5)) * frequency * 2.2 /
             (frequency + 1.2 * (0.25 + 0.75 * doc.Length() * with_text_ / word_count_));
    };
  }

  ModelQuery DrawNear(unsigned fields) {
    const bool is_phrase = prng_.OneIn(2);
    const int slop = is_phrase ? 0 : static_cast<int>(Below(3));
    const bool in_order = is_phrase || prng_.OneIn(2);
    std::vector<ModelTerm> terms;
    std::vector<ModelJudge> judges;
    std::string text;
    for (size_t left = 2 + Below(2); left > 0; --left) {
      terms.push_back(DrawTerm(fields, is_phrase));
      judges.push_back(JudgeOf(terms.back(), term_count_));
      ++term_count_;
      text += terms.back().text + (prng_.OneIn(4) ? " of " : " ");
    }
    return {is_phrase ? '"' + text + '"'
                      : fmt::format("(({})=>{{$slop: {}; $inorder: {}}})", text, slop, in_order),
            [=](const ModelDoc& doc) -> std::optional<double> {
              const auto holds = [&](const ModelValue& v) {
                return StandNear(terms, v, slop, in_order);
              };
              if (std::none_of(doc.values.begin(), doc.values.end(), holds)) return std::nullopt;
              double sum = 0;
              for (const ModelJudge& judge : judges) sum += judge(doc).value();
              return sum;
            }};
  }

  ModelQuery DrawLeaf(unsigned fields) {
    if (prng_.OneIn(5)) return DrawNear(fields);
    if (prng_.OneIn(6)) {
      const auto limit = static_cast<int>(Below(prng_.OneIn(2) ? 10 : 100));
      return {fmt::format("(@n<{})", limit), [=](const ModelDoc& doc) {
                return doc.number < limit ? std::optional(0.0) : std::nullopt;
              }};
    }
    const ModelTerm term = DrawTerm(fields, false);
    return {term.text, JudgeOf(term, term_count_++)};
  }

  ModelQuery DrawUnary(int depth, unsigned fields) {
    const size_t form = Below(4);
    const auto named = static_cast<unsigned>(1 + Below(7));
    const auto terms_before = term_count_;
    const ModelQuery inner = Draw(depth - 1, form == 0 ? fields & named : fields);
    const ModelJudge judge = inner.judge;
    if (form == 0) {
      constexpr std::string_view kLists[] = {"", "a", "b", "a|b", "c", "c|a", "b|c", "a|b|c"};
      return {fmt::format("@{}:({})", kLists[named], inner.text), judge};
    }
    if (form == 1) {
      return {"-" + inner.text,
              [=](const ModelDoc& doc) { return judge(doc) ? std::nullopt : std::optional(0.0); }};
    }
    if (form == 2) {
      return {"~" + inner.text, [=](const ModelDoc& doc) { return judge(doc).value_or(0); }};
    }
    const int weight = term_count_ > terms_before ? 3 : 1;  // only words may have another weight
    return {fmt::format("(({})=>{{$weight: {}}})", inner.text, weight), [=](const ModelDoc& doc) {
              const std::optional<double> score = judge(doc);
              return score ? std::optional(weight * *score) : std::nullopt;
            }};
  }

  ModelQuery Draw(int depth, unsigned fields) {
    if (depth == 0 || prng_.OneIn(5)) return DrawLeaf(fields);
    if (prng_.OneIn(3)) return DrawUnary(depth, fields);
    const ModelQuery a = Draw(depth - 1, fields);
    const ModelQuery b = Draw(depth - 1, fields);
    const bool both = prng_.OneIn(3);
    return {"(" + a.text + (both ? " " : " | ") + b.text + ")", [=](const ModelDoc& doc) {
              const std::optional<double> x = a.judge(doc), y = b.judge(doc);
              const bool holds = both ? x && y : x || y;
              return holds ? std::optional(x.value_or(0) + y.value_or(0)) : std::nullopt;
            }};
  }

  SearchRequest Parse(const std::string& query, const std::string& options) {
    const Line line(options);
    std::vector<std::string_view> args = {query};
    args.insert(args.end(), line.args().begin(), line.args().end());
    return ParseSearch(args, definition_, {}).value();
  }
  Page Find(const std::string& query, const std::string& options) {
    const Selection selection = Parse(query, options).selection;
    Page page = FindPage(index_, selection, 0, scratch_, pace_);
    if (!is_large()) return page;
    const Page resumed = FindInStretches(index_, selection, 0);
    EXPECT_TRUE(resumed.total == page.total || !selection.scoring.counts_all) << options;
    EXPECT_EQ(HitsOf(resumed), HitsOf(page)) << options;
    return page;
  }

  // Returns the score of each match. Without a term that scores, that is the document's own.
  std::map<std::string, double> Expected(const ModelQuery& query) {
    const Query parsed = Parse(query.text, "").selection.query;
    term_documents_ = FindStatistics(index_, parsed, pace_).term_documents;
    const bool scores = std::any_of(parsed.terms.begin(), parsed.terms.end(),
                                    [](const text::Term& term) { return !term.negated; });
    std::map<std::string, double> expected;
    for (const auto& [key, doc] : docs_) {
      const std::optional<double> score = doc.expired ? std::nullopt : query.judge(doc);
      if (score) expected[key] = (scores ? *score : 1) * doc.score;
    }
    return expected;
  }

  void CheckQuery() {
    term_count_ = 0;
    ModelQuery query = Draw(3, 7);
    if (is_large()) query.text = "@n>=0 (" + query.text + ")";  // leaves the placeholders out
    SCOPED_TRACE(query.text);
    const std::map<std::string, double> expected = Expected(query);
    const Page all = Find(query.text, "LIMIT 0 1000");
    ASSERT_EQ(all.total, expected.size());
    ASSERT_EQ(all.hits.size(), expected.size());
    for (size_t i = 0; i < all.hits.size(); ++i) {
      ASSERT_NEAR(all.hits[i].score, expected.at(all.hits[i].key), 1e-9);
      ASSERT_LE(all.hits[i].score, all.hits[i == 0 ? 0 : i - 1].score);
    }
    ASSERT_EQ(Find(query.text, "LIMIT 0 0").total, expected.size());
    // Skipping changes no place of a page.
    for (const std::string options : {"LIMIT 1 3", "LIMIT 1 3 WITHOUTCOUNT"}) {
      const Page page = Find(query.text, options);
      ASSERT_EQ(page.hits.size(), std::clamp<size_t>(expected.size(), 1, 4) - 1);
      for (size_t i = 0; i < page.hits.size(); ++i) {
        ASSERT_EQ(page.hits[i].key, all.hits[1 + i].key);
        ASSERT_EQ(page.hits[i].score, all.hits[1 + i].score);
      }
      ASSERT_TRUE(page.total == expected.size() || options.ends_with("WITHOUTCOUNT"));
    }
    const Page sorted = Find(query.text, "SORTBY n WITHSCORES");
    ASSERT_EQ(sorted.total, expected.size());
    for (const Hit& hit : sorted.hits) ASSERT_NEAR(hit.score, expected.at(hit.key), 1e-9);
  }

  void CheckStatistics() {
    with_text_ = word_count_ = 0;
    std::set<std::string> with_run, with_cats;
    for (const auto& [key, doc] : docs_) {
      with_text_ += doc.Length() > 0 ? 1 : 0;
      word_count_ += doc.Length();
      for (const ModelValue& value : doc.values) {
        for (const size_t word : value.words) {
          if (value.field != kUnstemmedField && kModelWords[word].stem == "run")
            with_run.insert(key);
          if (value.field == 0 && kModelWords[word].word == "cats") with_cats.insert(key);
        }
      }
    }
    const Query query = Parse("@a|b:runs @a:\"cats\"", "").selection.query;
    EXPECT_EQ(FindStatistics(index_, query, pace_).term_documents,
              (std::vector<uint64_t>{with_run.size(), with_cats.size()}));
  }

  Prng prng_{GetParam()};
  const Definition definition_ = ParseDefinition(Line(kModelSchema).args()).value();
  Index index_{definition_, ContendedSettings()};
  std::map<std::string, ModelDoc> docs_;
  size_t term_count_ = 0;  // of the query being drawn
  std::vector<uint64_t> term_documents_;
  double with_text_ = 0;
  double word_count_ = 0;
  WalkScratch scratch_;
  Pace pace_;
};

TEST_P(TextModel, FindsAndScoresAsTheModelDoes) {
  for (int i = 0; is_large() && i < 900 * 14; ++i) index_.Put(fmt::format("k{}", i), {}, pace_);
  for (int round = 0; round < 4; ++round) {
    for (int i = is_large() ? 400 : 60; i > 0; --i) Change();
    CheckStatistics();
    for (int i = is_large() ? 6 : 25; i > 0; --i) ASSERT_NO_FATAL_FAILURE(CheckQuery());
  }
  for (const auto& [key, doc] : docs_) index_.Erase(key, pace_);
  EXPECT_EQ(index_.RecordCount(), 0u);
  EXPECT_EQ(index_.text()->vocabulary().lexeme_count(), 0u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, TextModel, ::testing::Range<uint64_t>(0, 6));

// 40,000 documents with one frequent word, of which the first are the shortest.
class FrequentWord : public ::testing::Test {
 protected:
  FrequentWord() {
    Pace pace;
    for (int i = 0; i < 40'000; ++i) {
      Document document;
      AddText(definition_.fields[0], i < 20 ? "all" : "all more", &document.fields.emplace_back());
      index_.Put(std::to_string(i), document, pace);
    }
  }

  Page Find(const std::string& args, Pace& pace) {
    const Line line(args);
    WalkScratch scratch;
    return FindPage(index_, ParseSearch(line.args(), definition_, {})->selection, 0, scratch, pace);
  }

  const Definition definition_ = ParseDefinition(Line("idx SCHEMA x TEXT").args()).value();
  Index index_{definition_, ContendedSettings()};
};

TEST_F(FrequentWord, LongWalksLetChangesInAndResume) {
  for (const std::string args :
       {"more LIMIT 5000 3", "-rare", "'\"all more\"' LIMIT 0 0", "a*|m*"}) {
    const Line line(args);
    size_t breaks = 0;
    const Page page = FindInStretches(index_, ParseSearch(line.args(), definition_, {})->selection,
                                      0, [&] { ++breaks; });
    Pace pace;
    const Page whole = Find(args, pace);
    EXPECT_EQ(page.total, whole.total) << args;
    EXPECT_EQ(HitsOf(page), HitsOf(whole)) << args;
    EXPECT_GE(breaks, 4u) << args;
  }
}

TEST_F(FrequentWord, PeaksSkipMostBlocksAndLongWalksGiveWay) {
  Pace pace;
  EXPECT_LE(Find("all|none WITHOUTCOUNT", pace).total, 4096u);
  for (const std::string args : {"-rare", "'\"all more\"'", "a*|m* LIMIT 0 10000"}) {
    Pace expired([] { return false; });
    EXPECT_LT(Find(args, expired).total, 20'000u) << args;
    EXPECT_TRUE(expired.stopped()) << args;
  }
}

}  // namespace
}  // namespace norn::search
