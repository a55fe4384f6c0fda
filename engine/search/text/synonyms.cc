#include "engine/search/text/synonyms.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/search/text/unicode.h"

namespace norn::search::text {

std::vector<std::string_view> Synonyms::Follow(const SharedList<Link>& links,
                                               std::string_view from) {
  std::vector<std::string_view> found;
  for (const std::span<const Link> run : links.Runs()) {
    auto link = std::ranges::lower_bound(run, from, std::less<>(), &Link::from);
    for (; link != run.end() && link->from == from; ++link) found.push_back(link->to);
  }
  return found;
}

bool Synonyms::Add(std::string_view group, std::string_view term) {
  Link link{.from = Folded(term), .to = std::string(group), .number = size()};
  for (const std::span<const Link> run : by_term_.Runs()) {
    if (std::binary_search(run.begin(), run.end(), link)) return false;
  }
  return added_.insert(std::move(link)).second;
}

void Synonyms::Seal() {
  const auto sort = [](std::vector<Link>& run) { std::stable_sort(run.begin(), run.end()); };
  std::vector<Link> links(added_.begin(), added_.end());
  added_.clear();
  by_term_.Append(links, sort);
  for (Link& link : links) link.from.swap(link.to);
  by_group_.Append(std::move(links), sort);
}

std::vector<std::string> Synonyms::Of(std::string_view word) const {
  CHECK(added_.empty());
  std::set<std::string_view> others;
  for (const std::string_view group : Follow(by_term_, word)) {
    for (const std::string_view term : Follow(by_group_, group)) others.insert(term);
  }
  others.erase(word);
  return {others.begin(), others.end()};
}

Synonyms::Lists Synonyms::GroupsByTerm() const {
  CHECK(added_.empty());
  std::vector<Link> links = by_term_.ToVector();
  std::ranges::sort(links, {}, &Link::number);
  Lists groups;
  for (Link& link : links) groups[std::move(link.from)].push_back(std::move(link.to));
  return groups;
}

}  // namespace norn::search::text
