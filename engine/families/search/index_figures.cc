#include "engine/families/search/index_figures.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/command/node_control.h"
#include "engine/search/codec.h"
#include "engine/search/text/text_index.h"

namespace norn::search {
namespace {

constexpr uint64_t IndexFigures::*kSummedFigures[] = {
    &IndexFigures::doc_limit,      &IndexFigures::records,       &IndexFigures::used_bytes,
    &IndexFigures::vector_bytes,   &IndexFigures::doc_bytes,     &IndexFigures::key_bytes,
    &IndexFigures::terms,          &IndexFigures::words,         &IndexFigures::postings,
    &IndexFigures::inverted_bytes, &IndexFigures::forward_bytes, &IndexFigures::failures};

void ReadTextFigures(const text::TextIndex& text, IndexFigures* figures) {
  figures->terms = text.vocabulary().lexeme_count();
  figures->words = text.words();
  figures->postings = text.postings();
  figures->inverted_bytes = text.InvertedBytes();
  figures->forward_bytes = text.ForwardBytes();
}

}  // namespace

std::string IndexFigures::Encode() const {
  Encoder out;
  out.Uint(documents);
  for (const auto figure : kSummedFigures) out.Uint(this->*figure);
  out.Double(scanned);
  out.Uint(backfilling ? 1 : 0);
  out.Uint(paused ? 1 : 0);
  out.Text(last_failure);
  out.Text(last_failed_key);
  return out.Take();
}

std::optional<IndexFigures> IndexFigures::Sum(const Coordinator::Gathered& gathered) {
  IndexFigures sum;
  std::set<std::string_view> nodes;
  for (size_t i = 0; i < gathered.payloads.size(); ++i) {
    Decoder in(gathered.payloads[i]);
    sum.documents += in.Uint();
    // The other figures are of the whole node.
    if (!nodes.insert(gathered.nodes[i]).second) continue;
    for (const auto figure : kSummedFigures) sum.*figure += in.Uint();
    sum.scanned = std::min(sum.scanned, in.Double());
    sum.backfilling |= in.Uint(1) == 1;
    sum.paused |= in.Uint(1) == 1;
    if (const std::string_view failure = in.Text(); !failure.empty()) {
      sum.last_failure = failure;
      sum.last_failed_key = in.Text();
    }
    if (!in.ok()) return std::nullopt;
  }
  return sum;
}

absl::StatusOr<IndexFigures> ReadFigures(CommandContext& c, const OpenIndex& index,
                                         std::vector<std::string>* listed, ScopeSource scope) {
  IndexFigures figures;
  const absl::Status status =
      index.control.Read(index.entry, TokensOf(c), [&](const SearchControl::View& view) {
        Pace pace([&c] {
          c.node.env().executor().Yield();
          return true;
        });
        const Scope* const counted = scope();
        Page all{view.index.size()};
        if (counted != nullptr && (!counted->listed.empty() || view.index.Exceeds(*counted))) {
          all = FindPage(view.index, {}, INT64_MIN, view.scratch, pace, counted);
        }
        if (listed != nullptr) *listed = std::move(all.listed);
        figures = {.documents = all.total,
                   .doc_limit = view.index.doc_limit(),
                   .records = view.index.RecordCount(),
                   .used_bytes = view.index.UsedBytes(),
                   .vector_bytes = view.index.VectorBytes(),
                   .doc_bytes = view.index.DocBytes(),
                   .key_bytes = view.index.KeyBytes(),
                   .failures = view.failures,
                   .scanned = view.scanned,
                   .backfilling = view.backfilling,
                   .paused = view.paused,
                   .last_failure = view.last_failure,
                   .last_failed_key = view.last_failed_key};
        if (view.index.text() != nullptr) ReadTextFigures(*view.index.text(), &figures);
      });
  if (!status.ok()) return status;
  return figures;
}

}  // namespace norn::search
