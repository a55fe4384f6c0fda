#include "engine/search/tag_index.h"

#include "engine/search/text/term.h"

namespace norn::search {
namespace {

// A node of the map.
constexpr size_t kTagNodeBytes = 80;

size_t BytesOfTag(std::string_view text) { return kTagNodeBytes + StringHeapBytes(text.size()); }

}  // namespace

uint32_t TagIndex::Acquire(const std::string& text) {
  const auto [tag, added] = tags_.try_emplace(text, Tag{0, 0});
  if (added) {
    tag->second.id = by_id_.LowestFree();
    by_id_.Add(tag->second.id) = tag;
    text_bytes_ += BytesOfTag(text);
  }
  ++tag->second.uses;
  return tag->second.id;
}

void TagIndex::Release(uint32_t id) {
  const Tags::iterator tag = by_id_[id];
  if (--tag->second.uses > 0) return;
  text_bytes_ -= BytesOfTag(tag->first);
  by_id_.Erase(id);
  tags_.erase(tag);
}

void TagIndex::Set(DocId doc, std::span<const std::string> tags) {
  absl::InlinedVector<double, 8> ids;
  for (const std::string& text : tags) ids.push_back(Acquire(text));
  for (const double id : ids_.Of(doc)) Release(static_cast<uint32_t>(id));
  ids_.Set(doc, {ids.data(), ids.size()});
}

bool TagIndex::Move(uint32_t number, Mover& mover) {
  if (Tags::iterator* const tag = by_id_.Move(number, mover)) {
    const std::string& text = (*tag)->first;
    if (mover.ShouldMove(&**tag, kTagNodeBytes) ||
        mover.ShouldMove(text.data(), StringHeapBytes(text.size()))) {
      const Tags::iterator next = std::next(*tag);
      const Tags::node_type old = tags_.extract(*tag);
      *tag = tags_.emplace_hint(next, old.key(), old.mapped());
    }
  }
  return ids_.Move(number, mover) || number < by_id_.limit();
}

const std::string* TagIndex::FirstOf(DocId doc) const {
  const std::span<const double> ids = ids_.Of(doc);
  return ids.empty() ? nullptr : &by_id_[static_cast<uint32_t>(ids[0])]->first;
}

void TagIndex::Find(const TagPattern& pattern, std::vector<uint32_t>* ids, Pace& pace) const {
  using Kind = TagPattern::Kind;
  const bool anchored = pattern.kind == Kind::kExact || pattern.kind == Kind::kPrefix;
  for (auto tag = anchored ? tags_.lower_bound(pattern.text) : tags_.begin();
       tag != tags_.end() && pace.Step(); ++tag) {
    const std::string& text = tag->first;
    const bool matches = pattern.kind == Kind::kExact    ? text == pattern.text
                         : pattern.kind == Kind::kPrefix ? text.starts_with(pattern.text)
                         : pattern.kind == Kind::kSuffix ? text.ends_with(pattern.text)
                         : pattern.kind == Kind::kWildcard
                             ? text::MatchesWildcard(pattern.text, text)
                             : text.find(pattern.text) != std::string::npos;
    if (pattern.kind == Kind::kWildcard) pace.Step(pattern.text.size() * text.size() / 64);
    if (matches) ids->push_back(tag->second.id);
    if (!matches && anchored) return;
  }
}

std::vector<std::string> TagIndex::All(Pace& pace) const {
  std::vector<std::string> all;
  for (auto tag = tags_.begin(); tag != tags_.end() && pace.Step(); ++tag) {
    all.push_back(tag->first);
  }
  return all;
}

}  // namespace norn::search
