#include "scenarios/tools/exhaustive/write_tree.h"

#include <algorithm>

namespace norn::scenarios::exhaustive {

WriteId WriteTree::Append(WriteId parent, uint64_t term, Instant now) {
  writes_.push_back(
      {.parent = parent, .offset = writes_[parent].offset + kWriteBytes, .term = term, .at = now});
  return newest();
}

bool WriteTree::Acknowledge(WriteId last) {
  const bool is_new = !writes_[last].acknowledged;
  for (; !writes_[last].acknowledged; last = writes_[last].parent)
    writes_[last].acknowledged = true;
  return is_new;
}

WriteId WriteTree::Common(WriteId one, WriteId other) const {
  while (one != other) {
    WriteId& later = one > other ? one : other;
    later = writes_[later].parent;
  }
  return one;
}

WriteId WriteTree::Prefix(WriteId data, StreamOffset offset) const {
  while (data != 0 && writes_[data].offset > offset) data = writes_[data].parent;
  return data;
}

bool WriteTree::IsAt(WriteId data, uint64_t term, StreamOffset offset) const {
  const auto begins_there = [&](const Term& begun) {
    return begun.number == term && begun.base == data;
  };
  return writes_[data].offset == offset &&
         (writes_[data].term == term || std::ranges::any_of(terms_, begins_there));
}

bool WriteTree::WasDroppedUncleanly(WriteId write, const TermHistory& history) const {
  for (const TermEntry& entry : history.entries()) {
    const auto term = std::ranges::find(terms_, entry.id, &Term::id);
    if (term != terms_.end() && term->newest >= write)
      return term->recovering || term->base_term < writes_[write].term;
  }
  return true;  // no election explains the loss
}

}  // namespace norn::scenarios::exhaustive
