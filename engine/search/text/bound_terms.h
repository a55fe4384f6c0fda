#pragma once
// BoundTerms: the terms of a query, looked up in an index. Valid until the index changes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "engine/search/base/pace.h"
#include "engine/search/text/scoring.h"
#include "engine/search/text/term.h"
#include "engine/search/text/text_index.h"

namespace norn::search::text {

struct BoundTerm {
  static constexpr Frequency kIgnored = UINT32_MAX;

  // A posting list with forms that the term matches.
  struct Source {
    const Lexeme* lexeme;
    size_t weights_at;  // of its first slot in `weights`
    size_t forms = 0;   // that the term matches
  };

  std::vector<Source> sources;
  std::vector<Frequency> weights;  // by slot; kIgnored where the term does not match
  std::vector<FormId> forms;
  // The document frequency. A document counts once for a stem that is searched in all fields, and else once for each form that it
  // has. So the number costs no walk, and those of the shards of a cluster add up to that of a single server.
  uint64_t documents = 0;
  bool is_exact = false;  // no document counts twice
};

class BoundTerms {
 public:
  // Of all terms together. Each costs about a hundred bytes.
  static constexpr size_t kFormsMax = 1'000'000;

  // The result is incomplete if the pace stops. Both `index` and `terms` outlive it.
  BoundTerms(const TextIndex& index, std::span<const Term> terms, Pace& pace);

  // Whether the terms match more than kFormsMax forms. They are then bound to none.
  bool is_too_broad() const { return form_count_ > kFormsMax; }
  const TextIndex& index() const { return index_; }
  const Term& term(size_t at) const { return terms_[at]; }
  const BoundTerm& operator[](size_t at) const { return bound_[at]; }
  Statistics statistics() const;

 private:
  BoundTerm Bind(const Term& term, Pace& pace);

  const TextIndex& index_;
  const std::span<const Term> terms_;
  std::vector<BoundTerm> bound_;
  size_t form_count_ = 0;
};

}  // namespace norn::search::text
