#pragma once
// Synonyms: named groups of terms that find each other. They expand queries, so a change needs no indexing.
// A copy takes constant time once Seal has been called.

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/search/base/shared_list.h"

namespace norn::search::text {

class Synonyms {
 public:
  using Lists = std::map<std::string, std::vector<std::string>, std::less<>>;

  // Folds the term. Returns false if the group has it already.
  bool Add(std::string_view group, std::string_view term);
  // Makes the added terms visible to lookups. Required between an Add and the next lookup.
  void Seal();

  // Returns the other terms of all groups that have this folded word.
  std::vector<std::string> Of(std::string_view word) const;
  // Returns the groups of each term, in the order in which it joined them.
  Lists GroupsByTerm() const;
  // Counts a term once for each of its groups.
  size_t size() const { return by_term_.size() + added_.size(); }

 private:
  // A term and one of its groups, either way round.
  struct Link {
    bool operator<(const Link& other) const {
      return std::tie(from, to) < std::tie(other.from, other.to);
    }

    std::string from;
    std::string to;
    size_t number = 0;  // the number of links that were added before it
  };

  static std::vector<std::string_view> Follow(const SharedList<Link>& links, std::string_view from);

  // Each run of these lists is sorted.
  SharedList<Link> by_term_;
  SharedList<Link> by_group_;
  std::set<Link> added_;  // from terms to groups, since the last Seal
};

}  // namespace norn::search::text
