#include "engine/search/graphs/graph_restorer.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/knob.h"

namespace norn::search {
namespace {

constexpr Knob kRestoreSteps("graph-restore-steps", 16 * 1024);
constexpr size_t kStepsPerMatch = 16;
// A node is sound unless it has lost more than one in so many links.
constexpr size_t kLinksPerLoss = 4;
// Bounds the memory that the stored numbers take by the size of the pieces.
constexpr size_t kNumbersPerStoredByte = 16;

bool IsMarked(const std::vector<bool>& marks, DocId doc) {
  return doc < marks.size() && marks[doc];
}

void SetMark(std::vector<bool>& marks, DocId doc, bool mark) {
  if (doc >= marks.size()) marks.resize(size_t{doc} + 1);
  marks[doc] = mark;
}

}  // namespace

GraphRestorer::GraphRestorer(Index& index, const Definition& definition,
                             std::shared_ptr<const GraphPieces> pieces)
    : index_(index), pieces_(std::move(pieces)) {
  CHECK(index.size() == 0);
  for (const std::string& piece : *pieces_) piece_bytes_ += piece.size();
  for (size_t at = 0; at < definition.fields.size(); ++at) {
    if (!HasGraph(definition.fields[at])) continue;
    fields_.emplace_back(at, definition.fields[at]);
    vectors().SuspendLinking();
  }
}

bool GraphRestorer::RestoreSome(Pace& pace) {
  const size_t steps_end = pace.steps() + kRestoreSteps.value();
  while (!fields_.empty() && pace.steps() < steps_end) {
    pace.Step();
    if (!Step(pace)) continue;
    fields_.pop_back();
    work_ = {};
  }
  return fields_.empty();
}

bool GraphRestorer::Step(Pace& pace) {
  const bool reads = work_.phase == Phase::kMatch || work_.phase == Phase::kAdopt;
  if (reads && work_.next < pieces_->size()) {
    GraphPieceReader stored((*pieces_)[work_.next++], fields_.back().second);
    pace.Step(kStepsPerMatch);
    work_.phase == Phase::kMatch ? Match(std::move(stored), pace) : Adopt(std::move(stored), pace);
  } else if (work_.phase == Phase::kMatch) {
    work_.phase = Phase::kAdopt;
    work_.next = 0;
  } else if (work_.phase == Phase::kAdopt) {
    vectors().ResumeLinking(work_.best ? std::optional(work_.best->second) : std::nullopt);
    work_.mend_limit = index_.doc_limit();
    work_.phase = Phase::kReach;
  } else if (vectors().size() == 0) {
    return true;
  } else if (!IsMarked(work_.reached, vectors().entry())) {
    BeginReach();  // also after a change has replaced the entry (I2)
  } else if (work_.phase == Phase::kReach) {
    Reach(pace);
  } else if (work_.next < work_.mend_limit) {
    Mend(static_cast<DocId>(work_.next++), pace);
  } else {
    return true;
  }
  return false;
}

// I1
std::optional<DocId> GraphRestorer::DocOf(const GraphPieceReader& stored, Pace& pace) {
  pace.Step(kStepsPerMatch + vectors().steps_per_distance());
  const std::optional<DocId> doc = index_.Find(stored.key());
  return doc && vectors().NodeOf(*doc) == stored.node() ? doc : std::nullopt;
}

void GraphRestorer::Match(GraphPieceReader stored, Pace& pace) {
  while (stored.Next()) {
    const std::optional<DocId> doc = DocOf(stored, pace);
    if (doc && stored.number() / kNumbersPerStoredByte < piece_bytes_) {
      work_.docs.Add(stored.number()) = *doc;
    }
  }
}

void GraphRestorer::Adopt(GraphPieceReader stored, Pace& pace) {
  std::vector<DocId> links;
  while (stored.Next()) {
    const std::optional<DocId> doc = DocOf(stored, pace);  // I2
    if (!doc) continue;
    size_t had = 0;
    size_t has = 0;
    for (uint32_t level = 0; level <= stored.node().level; ++level) {
      links.clear();
      for (const uint32_t number : stored.LinksAt(level)) {
        if (const DocId* const to = work_.docs.Find(number)) links.push_back(*to);
      }
      had += stored.LinksAt(level).size();
      has += vectors().AdoptLinks(*doc, level, links);
    }
    pace.Step(had);
    const bool sound = has > 0 && (had - has) * kLinksPerLoss <= had;
    SetMark(work_.sound, *doc, sound);
    const std::optional candidate = std::pair(stored.node().level, *doc);
    if (sound) work_.best = std::max(work_.best, candidate);
  }
}

void GraphRestorer::BeginReach() {
  work_.phase = Phase::kReach;
  work_.next = 0;
  work_.reached.clear();
  work_.open.assign(1, vectors().entry());
  SetMark(work_.reached, vectors().entry(), true);
}

void GraphRestorer::Reach(Pace& pace) {
  if (work_.open.empty()) {
    work_.phase = Phase::kMend;
    return;
  }
  const DocId doc = work_.open.back();
  work_.open.pop_back();
  if (!vectors().Has(doc)) return;
  const std::vector<DocId> links = vectors().LiveLinks(doc, 0);
  if (links.empty()) SetMark(work_.sound, doc, false);  // its vector was replaced
  for (const DocId to : links) {
    if (IsMarked(work_.reached, to)) continue;
    SetMark(work_.reached, to, true);
    work_.open.push_back(to);
  }
  pace.Step(kStepsPerMatch + links.size());
}

void GraphRestorer::Mend(DocId doc, Pace& pace) {
  if (!vectors().Has(doc)) return;
  if (IsMarked(work_.sound, doc) && IsMarked(work_.reached, doc)) {
    ++kept_;
    return;
  }
  ++mended_;
  vectors().Relink(doc, pace);
  SetMark(work_.sound, doc, true);
  SetMark(work_.reached, doc, true);
}

}  // namespace norn::search
