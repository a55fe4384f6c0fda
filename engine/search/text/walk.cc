#include "engine/search/text/walk.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "engine/search/text/doc_set.h"
#include "engine/search/text/proximity.h"
#include "engine/search/text/score_divisor.h"
#include "engine/search/text/term_reader.h"

namespace norn::search::text {
namespace {

using ClauseKind = Clause::Kind;

constexpr size_t kStepsPerHeapChange = 4;

// A clause during a walk.
struct WalkNode {
  const Clause& clause;
  std::vector<WalkNode> children = {};
  std::vector<WalkNode*> rarest_first = {};
  std::unique_ptr<Proximity> proximity = {};
  std::span<const DocId> candidates = {};  // of a filter: those that the walk has not passed
  std::optional<TermReader> reader = {};
  std::optional<Scorer> scorer = {};  // of a term that scores
  bool scores = false;                // it or a clause below it has a scorer
  DocId read_window = kNoDoc;         // the last that the reader has read
  double ceiling = 0;
  DocSet matches = {};
};

// Drops the documents before `from`, and returns the first of the others or kNoDoc.
DocId FirstFrom(std::span<const DocId>& docs, DocId from) {
  docs = {std::ranges::lower_bound(docs, from), docs.end()};
  return docs.empty() ? kNoDoc : docs[0];
}

bool IsBetter(const Ranked& a, const Ranked& b) {
  return a.score > b.score || (a.score == b.score && a.doc < b.doc);
}

// Finds the matches of a clause, window by window.
class WindowMatcher {
 public:
  WindowMatcher(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace)
      : terms_(terms),
        doc_limit_(reach.doc_limit),
        pace_(pace),
        only_(reach.only),
        stretch_(reach.stretch),
        root_(NodeOf(clause)) {
    window_.Fill(DocSet::kWindow);
  }

  // Moves to the next window that may have a match from `from` on. Returns false if the stretch has none, or the pace has stopped.
  bool Seek(DocId from) {
    if (only_) from = FirstFrom(*only_, from);
    from = std::max(from, FirstOf(stretch_));
    if (from >= doc_limit_ || EndsBefore(stretch_, from)) return false;
    begin_ = Next(root_, from);
    if (begin_ >= doc_limit_ || !pace_.Step()) return false;
    if (only_) {
      Gather(*only_, &window_);
    } else if (doc_limit_ - begin_ < DocSet::kWindow) {
      window_.Fill(doc_limit_ - begin_);
    }
    return true;
  }

  DocId begin() const { return begin_; }
  DocId end() const { return begin_ + std::min(DocSet::kWindow, doc_limit_ - begin_); }
  // The documents that may match in this window.
  const DocSet& window() const { return window_; }
  WalkNode& root() { return root_; }

  // Chooses the documents for which terms that score note their frequencies. Null: none.
  void set_scored(const DocSet* scored) { scored_ = scored; }

  // Sets the node's matches to the members of `within` that it matches. In one window, a later call must not have more members.
  DocSet& Match(WalkNode& node, const DocSet& within) {
    DocSet& matches = node.matches;
    switch (node.clause.kind) {
      case ClauseKind::kTerm:
        if (std::exchange(node.read_window, begin_) == begin_) {
          matches.Intersect(within);
        } else {
          node.reader->Read(begin_, within, node.scores ? scored_ : nullptr, &matches);
        }
        break;
      case ClauseKind::kAnd:
        MatchAll(node, within);
        break;
      case ClauseKind::kOr:
        matches.Clear();
        for (WalkNode& child : node.children) matches.Unite(Match(child, within));
        break;
      case ClauseKind::kNot:
        matches.Assign(within);
        matches.Subtract(Match(node.children[0], within));
        break;
      case ClauseKind::kOptional:
        matches.Assign(within);
        break;
      case ClauseKind::kFilter:
        MatchFilter(node, within);
        break;
    }
    pace_.Step(2);
    return matches;
  }

 private:
  WalkNode NodeOf(const Clause& clause) {
    WalkNode node{clause};
    node.children.reserve(clause.children.size());
    for (const Clause& child : clause.children) {
      node.rarest_first.push_back(&node.children.emplace_back(NodeOf(child)));
    }
    std::ranges::stable_sort(node.rarest_first, {},
                             [](const WalkNode* child) { return child->clause.estimate; });
    if (clause.kind == ClauseKind::kTerm) node.reader.emplace(terms_[clause.term], pace_);
    if (clause.nearness) node.proximity = std::make_unique<Proximity>(clause, terms_, pace_);
    if (clause.candidates) node.candidates = *clause.candidates;
    return node;
  }

  // Returns a document before which the node has no match from `from` on.
  static DocId Next(WalkNode& node, DocId from) {
    if (node.reader) return node.reader->Next(from);
    if (node.clause.candidates) return FirstFrom(node.candidates, from);
    if (node.clause.kind == ClauseKind::kAnd) {
      for (WalkNode* child : node.rarest_first) from = Next(*child, from);
    } else if (node.clause.kind == ClauseKind::kOr) {
      DocId first = kNoDoc;
      for (WalkNode& child : node.children) first = std::min(first, Next(child, from));
      return first;
    }
    return from;
  }

  // Sets `set` to those of `docs` that lie in the window.
  void Gather(std::span<const DocId>& docs, DocSet* set) const {
    set->Clear();
    FirstFrom(docs, begin_);
    for (size_t i = 0; i < docs.size() && docs[i] < end(); ++i) set->Add(docs[i] - begin_);
  }

  void MatchAll(WalkNode& node, const DocSet& within) {
    const DocSet* left = &within;
    for (WalkNode* child : node.rarest_first) {
      if (!left->empty()) left = &Match(*child, *left);
    }
    node.matches.Assign(*left);
    if (node.proximity == nullptr) return;
    const ForwardIndex& forward = terms_.index().forward();
    node.matches.ForEach([&](uint32_t at) { forward.Of(begin_ + at).Prefetch(); });
    node.matches.KeepIf([&](uint32_t at) {
      return !pace_.stopped() && node.proximity->Holds(forward.Of(begin_ + at));
    });
  }

  void MatchFilter(WalkNode& node, const DocSet& within) {
    if (node.clause.candidates) {
      Gather(node.candidates, &node.matches);
      node.matches.Intersect(within);
    } else {
      node.matches.Assign(within);
    }
    node.matches.KeepIf([&](uint32_t at) {
      return pace_.Step(node.clause.steps) && node.clause.passes(begin_ + at);
    });
  }

  const BoundTerms& terms_;
  const DocId doc_limit_;
  Pace& pace_;
  std::optional<std::span<const DocId>> only_;
  Stretch* const stretch_;
  WalkNode root_;
  DocId begin_ = 0;
  DocSet window_;
  const DocSet* scored_ = nullptr;
};

class Ranker {
 public:
  Ranker(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace,
         const RankOptions& options)
      : terms_(terms),
        options_(options),
        pace_(pace),
        matcher_(terms, clause, reach, pace),
        scores_(new double[DocSet::kWindow]) {
    if (options.function != ScoreFunction::kDocumentScore) AddScorers(matcher_.root());
    if (ScoreDivisor::IsUsedBy(options.function) && !scoring_.empty()) {
      divisor_.emplace(options.function, clause, terms, pace);
    }
    if (clause.kind == ClauseKind::kTerm && terms[clause.term].is_exact && !reach.only &&
        FirstOf(reach.stretch) == 0) {
      known_total_ = terms[clause.term].documents;
    }
  }

  Ranking Run() {
    const bool counts = options_.needs_total && !known_total_;
    for (DocId from = 0; (counts || options_.count > 0) && matcher_.Seek(from);) {
      from = matcher_.end();
      DocId hopeless_until = kNoDoc;
      const DocSet* const contenders = Contenders(&hopeless_until);
      if (contenders == nullptr && !counts) {
        from = std::max(from, hopeless_until);
        continue;
      }
      matcher_.set_scored(contenders);
      DocSet& matches = matcher_.Match(matcher_.root(), counts ? matcher_.window() : *contenders);
      if (pace_.stopped()) break;  // a negation of an interrupted clause has too many matches
      ranking_.total += matches.Count();
      if (contenders == nullptr) continue;
      matches.Intersect(*contenders);
      if (!matches.empty()) ScoreAndOffer(matches);
    }
    return Finish();
  }

 private:
  void AddScorers(WalkNode& node) {
    const size_t term = node.clause.term;
    if (node.reader && !terms_.term(term).negated) {
      node.scorer.emplace(options_.function, options_.statistics, term, terms_.term(term).weight);
      node.scores = true;
      scoring_.push_back(&node);
    }
    for (WalkNode& child : node.children) {
      AddScorers(child);
      node.scores |= child.scores;
    }
  }

  // Without a term that scores, documents rank by their own scores.
  double BaseScore() const { return scoring_.empty() ? 1 : 0; }

  // Returns the documents of the window that may enter the ranking. Returns null if none can, up to `hopeless_until`.
  const DocSet* Contenders(DocId* hopeless_until) {
    if (options_.count == 0) return nullptr;
    if (heap().size() < options_.count) return &matcher_.window();
    const double threshold = heap().front().score;  // a tie loses, because its document is higher
    double ceiling = BaseScore();
    for (WalkNode* term : scoring_) {
      const TermReader::Ceiling own = term->reader->CeilingFrom(matcher_.begin(), *term->scorer);
      term->ceiling = own.score;
      ceiling += own.score;
      *hopeless_until = std::min(*hopeless_until, own.until);
    }
    pace_.Step(2 * scoring_.size());
    if (ceiling * options_.doc_score_max <= threshold) return nullptr;
    return scoring_.size() > 1 ? WithEssentialTerm(threshold) : &matcher_.window();
  }

  // Returns the documents that have a term beside the weakest ones, which together cannot beat the threshold.
  const DocSet* WithEssentialTerm(double threshold) {
    by_ceiling_ = scoring_;
    std::ranges::sort(by_ceiling_, {}, [](const WalkNode* term) {
      return std::pair(term->ceiling, term->clause.term);
    });
    size_t weak = 0;
    double sum = 0;
    for (; weak < by_ceiling_.size(); ++weak) {
      sum += by_ceiling_[weak]->ceiling;
      if (sum * kRoundingMargin * options_.doc_score_max > threshold) break;
    }
    if (weak == 0) return &matcher_.window();
    matcher_.set_scored(&matcher_.window());
    contenders_.Clear();
    for (WalkNode* term : std::span(by_ceiling_).subspan(weak)) {
      contenders_.Unite(matcher_.Match(*term, matcher_.window()));
    }
    return &contenders_;
  }

  // Adds the node's part to the scores of `docs`, all of which it matches.
  void Score(WalkNode& node, const DocSet& docs) {
    if (!node.scores || docs.empty()) return;
    if (node.scorer) return ScoreTerm(node, docs);
    if (node.clause.kind == ClauseKind::kOr && options_.function == ScoreFunction::kDisMax) {
      return ScoreBestChild(node, docs);
    }
    for (WalkNode& child : node.children) {
      if (node.clause.kind == ClauseKind::kAnd) {
        Score(child, docs);
      } else if (node.clause.kind == ClauseKind::kOptional) {
        Score(child, matcher_.Match(child, docs));
      } else {
        child.matches.Intersect(docs);
        Score(child, child.matches);
      }
    }
  }

  void ScoreBestChild(WalkNode& node, const DocSet& docs) {
    std::vector<double> before(docs.Limit());
    docs.ForEach([&](uint32_t at) { before[at] = scores_[at]; });
    std::vector<double> best = before;
    for (WalkNode& child : node.children) {
      child.matches.Intersect(docs);
      Score(child, child.matches);
      child.matches.ForEach([&](uint32_t at) {
        best[at] = std::max(best[at], std::exchange(scores_[at], before[at]));
      });
    }
    docs.ForEach([&](uint32_t at) { scores_[at] = best[at]; });
  }

  void ScoreTerm(const WalkNode& node, const DocSet& docs) {
    const auto impact_at = [&, begin = matcher_.begin()](uint32_t at) {
      return Impact{node.reader->FrequencyAt(at), terms_.index().LengthOf(begin + at)};
    };
    const Scorer scorer = *node.scorer;
    docs.ForEach([&](uint32_t at) { scores_[at] += scorer.Score(impact_at(at)); });
    if (!options_.explains) return;
    const std::string name = terms_.term(node.clause.term).Describe();
    docs.ForEach([&](uint32_t at) {
      reasons_[at].push_back(name + ": " + scorer.Explain(impact_at(at)));
      pace_.Step(16);
    });
  }

  void ScoreAndOffer(const DocSet& docs) {
    size_t count = 0;
    docs.ForEach([&, base = BaseScore()](uint32_t at) {
      scores_[at] = base;
      ++count;
    });
    Score(matcher_.root(), docs);
    docs.ForEach([&](uint32_t at) {
      const DocId doc = matcher_.begin() + at;
      double score = scores_[at] * (options_.doc_scores.empty() ? options_.doc_score_max
                                                                : options_.doc_scores[doc]);
      if (divisor_ && MayEnter(score)) score = Divided(score, doc);
      if (MayEnter(score)) Enter(doc, score);
    });
    reasons_.clear();
    pace_.Step(count * (1 + scoring_.size()) / 8);
  }

  bool MayEnter(double score) {
    return heap().size() < options_.count || score > heap().front().score;
  }

  double Divided(double score, DocId doc) {
    const double norm = divisor_->NormOf(doc);
    const double distance = divisor_->DistanceOf(doc);
    if (options_.explains) {
      reasons_[doc - matcher_.begin()].push_back(
          fmt::format("The sum is divided by Norm {:.6g} * Distance {}", norm, distance));
    }
    return score / (norm * distance);
  }

  void Enter(DocId doc, double score) {
    if (heap().size() == options_.count) {
      std::ranges::pop_heap(heap(), IsBetter);
      heap().pop_back();
    }
    heap().push_back({doc, score});
    if (options_.explains) heap().back().reasons = std::move(reasons_[doc - matcher_.begin()]);
    std::ranges::push_heap(heap(), IsBetter);
    pace_.Step(kStepsPerHeapChange);
  }

  // Also sorts after the pace has stopped, so that a partial result is in order.
  Ranking Finish() {
    for (auto end = heap().end(); end != heap().begin(); --end) {
      std::ranges::pop_heap(heap().begin(), end, IsBetter);
      pace_.Step(kStepsPerHeapChange);
    }
    ranking_.total = known_total_.value_or(ranking_.total);
    ranking_.counted_ahead = known_total_.has_value();
    return std::move(ranking_);
  }

  // The last place is at its front.
  std::vector<Ranked>& heap() { return ranking_.best; }

  const BoundTerms& terms_;
  const RankOptions& options_;
  Pace& pace_;
  WindowMatcher matcher_;
  std::vector<WalkNode*> scoring_;  // the terms that score, in the order of the query
  std::vector<WalkNode*> by_ceiling_;
  std::optional<size_t> known_total_;
  std::optional<ScoreDivisor> divisor_;
  DocSet contenders_;
  const std::unique_ptr<double[]> scores_;  // by offset; only those being scored are initialised
  std::map<uint32_t, std::vector<std::string>> reasons_;  // by offset
  Ranking ranking_;
};

}  // namespace

void ForEachMatch(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace,
                  absl::FunctionRef<bool(DocId)> visit) {
  WindowMatcher matcher(terms, clause, reach, pace);
  bool goes_on = true;
  for (DocId from = 0; goes_on && matcher.Seek(from); from = matcher.end()) {
    matcher.Match(matcher.root(), matcher.window()).ForEach([&](uint32_t at) {
      goes_on = goes_on && pace.Step() && visit(matcher.begin() + at);
    });
  }
}

Ranking Rank(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace,
             const RankOptions& options) {
  return Ranker(terms, clause, reach, pace, options).Run();
}

}  // namespace norn::search::text
