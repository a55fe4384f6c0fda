#pragma once
// Vocabulary: the words of an index.
//
// A form is a word in one field and language. A lexeme is the set of forms with one stem, and owns their common posting list, in which
// each posting names its form by a slot. So the usual query, any form of a word in any field, reads one list, and a query for one
// spelling or one field reads the same list and ignores the other slots.
//
//   lexeme "run"    slot 0: "running" in title    slot 1: "runs" in body    slot 2: "running" in body
//
//   I1  A form exists while a document has it, and a lexeme while it has a form.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/function_ref.h"
#include "engine/search/base/pace.h"
#include "engine/search/text/dictionary.h"
#include "engine/search/text/forward_index.h"
#include "engine/search/text/options.h"
#include "engine/search/text/postings.h"
#include "engine/search/text/term.h"

namespace norn::search::text {

using LexemeId = uint32_t;

struct Form {
  LexemeId lexeme = 0;
  uint32_t slot = 0;
  uint32_t documents = 0;
};

struct Lexeme {
  struct Slot {
    FormId form;       // kNoForm: the slot is free
    Frequency weight;  // of the form's field
  };

  absl::InlinedVector<Slot, 2> slots;  // the last is not free
  PostingList postings;
};

class Vocabulary {
 public:
  using Visit = absl::FunctionRef<void(FormId)>;

  explicit Vocabulary(size_t stem_chars_min);

  // Requires a field above all earlier ones.
  void AddField(size_t field, const FieldOptions& options);
  // Returns the form, which is new and without documents if no document has it.
  FormId Intern(std::string_view word, size_t field, Language language);
  // Removes a form whose last document has gone (I1).
  void Remove(FormId id);
  // Frees a part. Returns true when the rest is quick to destroy.
  bool FreeSome();
  // Moves the blocks of the form and lexeme with this id. Returns false if none has it or a higher one.
  bool Move(uint32_t id, Mover& mover);

  Form& form(FormId id) { return forms_[id]; }
  const Form& form(FormId id) const { return forms_[id]; }
  Lexeme& lexeme(LexemeId id) { return lexemes_[id]; }
  const Lexeme& lexeme(LexemeId id) const { return lexemes_[id]; }
  std::string_view WordOf(FormId id) const { return forms_.key(id).text; }
  size_t FieldOf(FormId id) const { return forms_.key(id).tag >> 8; }
  const FieldOptions& field(size_t field) const { return fields_[field]; }
  const FieldSet& stemmed_fields() const { return stemmed_fields_; }

  // Finds the lexeme of a stem among the fields that are stemmed.
  std::optional<LexemeId> FindStem(std::string_view stem) const;
  // Visits the forms in the term's fields that it matches as they are spelled. Ignores its stems.
  void ForEachMatch(const Term& term, Pace& pace, Visit visit) const;

  size_t lexeme_count() const { return lexemes_.size(); }
  // Without the posting lists' own allocations.
  size_t UsedBytes() const;

 private:
  // Orders forms by their words, read forwards or backwards.
  struct WordOrder {
    using is_transparent = void;
    bool operator()(FormId a, FormId b) const;
    bool operator()(FormId id, std::string_view word) const {
      return Compare(WordOf(id), word) < 0;
    }
    bool operator()(std::string_view word, FormId id) const {
      return Compare(word, WordOf(id)) < 0;
    }
    std::string_view WordOf(FormId id) const { return forms->key(id).text; }
    int Compare(std::string_view a, std::string_view b) const;

    const Dictionary<Form>* forms;
    bool backwards;
  };
  using SortedForms = absl::btree_set<FormId, WordOrder>;

  void AddToLexeme(FormId id, Language language);
  void ForEachFuzzyMatch(const Term& term, Pace& pace, Visit visit) const;
  void ForEachPatternMatch(const Term& term, Pace& pace, Visit visit) const;

  const size_t stem_chars_min_;
  std::vector<FieldOptions> fields_;
  FieldSet stemmed_fields_;
  FieldSet fields_without_suffixes_;
  Stemmer stemmer_;
  Dictionary<Form> forms_;      // tag: field and language
  Dictionary<Lexeme> lexemes_;  // tag: whether its fields are stemmed
  SortedForms by_prefix_;
  SortedForms by_suffix_;  // only those of fields with FieldOptions::by_suffix
};

}  // namespace norn::search::text
