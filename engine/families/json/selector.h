#pragma once
// The values that a path finds in a document, in order.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/request_budget.h"
#include "engine/families/json/document.h"
#include "engine/families/json/path.h"

namespace norn::json {

// What the values are wanted for.
enum class Purpose : uint8_t {
  kRead,
  kChange,  // in place: Match::place is set
  kErase,   // likewise; a member of what is no object is an error
  kSet,     // likewise; the last step may name a member that is to be made
};

struct Match {
  Value value;
  Place place;
};

// A member as a path names it.
struct Member {
  Value value;  // empty: there is none
  uint32_t key = 0;
};

// Finds a member by its name or, where no member has that, by what the name means as a part of a JSON pointer (RFC 6901).
// Valkey: the same, but JSON.SET alone knows pointers there.
Member FindNamed(const Document& document, Value object, std::string_view name);

// Returns what `name` means as a part of a JSON pointer, where `~1` is a slash and `~0` a tilde; else the name itself.
std::string PointerName(std::string_view name);

struct Insertion {
  Place object;
  std::string name;

  friend bool operator==(const Insertion& a, const Insertion& b) = default;
};

// Takes from `memory`, which may be null, what one more match at `depth` costs until its command ends. False: that is refused.
inline bool TakeForMatch(RequestBudget* memory, size_t depth) {
  constexpr size_t kMatchBytes = 128;
  constexpr size_t kStepBytes = 16;
  return memory == nullptr || memory->Take(kMatchBytes + depth * kStepBytes);
}

class Selector {
 public:
  Selector(const Document& document, Purpose purpose, RequestBudget* memory = nullptr)
      : document_(document), purpose_(purpose), memory_(memory) {}

  // To be called once. An error of which not IsFatal: the path leads nowhere.
  ErrorText Select(const Path& path);

  // In place of Select: takes what another reading of a path has found.
  void Adopt(std::vector<Match> matches, std::vector<Insertion> insertions) {
    matches_ = std::move(matches);
    insertions_ = std::move(insertions);
  }

  const Document& document() const { return document_; }
  Purpose purpose() const { return purpose_; }
  const std::vector<Match>& matches() const { return matches_; }
  // Each value once, where the first match stood.
  void DropRepeated();
  const std::vector<Insertion>& insertions() const { return insertions_; }
  // Of the deepest place found or to be made.
  size_t DepthMax() const;

 private:
  ErrorText From(Value node, size_t at);
  ErrorText Walk(Value node, size_t at);
  // One step to one value. An empty *node: there is none, and no error.
  ErrorText ToMember(Value* node, size_t at);
  ErrorText ToElement(Value* node, int64_t index);
  // From several values at once; a fatal error ends it.
  ErrorText FromMembers(Value node, size_t at);
  ErrorText FromIndexes(Value node, size_t at);
  ErrorText FromSlice(Value node, size_t at);
  ErrorText FromAll(Value node, size_t at);
  ErrorText FromFiltered(Value node, size_t at);
  ErrorText Descend(Value node, size_t at);
  ErrorText FromItem(Value item, uint32_t step, size_t at);
  // The same for an item of a union, whose earlier ones are in `named`.
  ErrorText FromNamed(Value item, uint32_t step, size_t at, std::set<uint32_t>* named);

  ErrorText ResolveOperands(const Filter& filter);
  ErrorText ResolveOperand(const Test& test);
  // Which is an error of a value without members.
  static bool AsksForMember(const Filter& filter);
  // The numbers of the values for which it holds. Valkey: in the order of the tests that they pass, not of the array.
  std::vector<uint32_t> Passing(const Filter& filter, const std::vector<Value>& values,
                                bool elements) const;
  bool Holds(const Test& test, Value value, bool element) const;
  bool Compare(const Test& test, Value value) const;

  const Document& document_;
  const Purpose purpose_;
  RequestBudget* const memory_;
  const Path* path_ = nullptr;
  std::vector<Match> matches_;
  std::vector<Insertion> insertions_;
  std::set<std::pair<Place, std::string>> inserted_;  // the same, to find repeated ones
  Place place_;                                       // of the node at hand
  size_t recursion_ = 0;
  size_t descents_ = 0;  // that are under way
  size_t repeats_ = 0;   // items that a union names again, and that are being walked
  size_t repeated_steps_ = 0;
  bool descended_ = false;
  bool several_descents_ = false;
  std::set<std::pair<const char*, size_t>> visited_;  // by descents: a node, and the step
  std::map<const Test*, Literal> operands_;
};

}  // namespace norn::json
