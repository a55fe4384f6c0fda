#include "engine/compression/dictionary_table.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::compression {

DictionaryMatch BestMatch(const DictionarySet& set, const SubstringProbes& probes) {
  DictionaryMatch best;
  for (const std::shared_ptr<const Dictionary>& dictionary : set) {
    const int percent = dictionary->filter.MatchPercent(probes);
    if (percent >= std::max(best.percent, kRelatedPercentMin))
      best = {dictionary->zstd.get(), percent};
  }
  return best;
}

size_t DictionaryTable::UsedBytes() const {
  size_t bytes = 0;
  for (const auto& dictionary : *set_)
    bytes += dictionary->zstd->UsedBytes() + dictionary->filter.UsedBytes();
  for (const Retired& retired : retired_) bytes += retired.used_bytes;
  return bytes;
}

void DictionaryTable::NoteChosen(const ZstdDictionary* dictionary, size_t bytes) {
  for (Active& active : active_) {
    if (active.dictionary->zstd.get() != dictionary) continue;
    active.chosen_bytes += bytes;
    active.was_chosen = true;
  }
}

void DictionaryTable::Adopt(std::shared_ptr<const Dictionary> dictionary, size_t active_max) {
  CHECK(HasRoom(active_max));
  while (active_.size() >= active_max)
    Retire(std::ranges::min_element(active_, {}, &Active::chosen_bytes));
  uint64_t sum = 0;
  for (Active& active : active_) sum += active.chosen_bytes /= 2;
  // It starts near the mean, or it would be the next to retire.
  active_.push_back({std::move(dictionary), sum / (active_.size() + 1)});
  Publish();
}

void DictionaryTable::FreeUnused() {
  for (size_t i = active_.size(); i-- > 0;) {
    const bool is_needed = active_[i].dictionary->zstd->decoder().use_count() > 1;
    // Another thread may be compressing with it now, so it is counted until its decoder has gone.
    if (!std::exchange(active_[i].was_chosen, false) && !is_needed)
      Retire(active_.begin() + static_cast<ptrdiff_t>(i));
  }
  if (active_.size() != set_->size()) Publish();
  std::erase_if(retired_, [](const Retired& retired) { return retired.decoder.expired(); });
}

void DictionaryTable::RetireAll() {
  while (!active_.empty()) Retire(active_.begin());
  Publish();
  FreeUnused();
}

void DictionaryTable::Retire(std::vector<Active>::iterator active) {
  const std::shared_ptr<const ValueDecoder>& decoder = active->dictionary->zstd->decoder();
  retired_.push_back({decoder, decoder->UsedBytes()});
  active_.erase(active);
}

void DictionaryTable::Publish() {
  DictionarySet set;
  for (const Active& active : active_) set.push_back(active.dictionary);
  set_ = std::make_shared<DictionarySet>(std::move(set));
}

}  // namespace norn::compression
