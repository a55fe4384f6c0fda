#include "engine/compression/sample_round.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"

namespace norn::compression {
namespace {

constexpr Knob kContentBytes("dictionary-bytes", size_t{63} * 1024);
constexpr size_t kSampleBytesMax = 2048;
// A round ends early if it takes less than this part of what it is offered.
constexpr size_t kRarestPart = 32;

}  // namespace

size_t DictionaryContentBytes() { return kContentBytes.value(); }

SampleRound::SampleRound(Scope scope, std::string_view first, int match_percent)
    : length_min_(first.size() / 8),
      patience_bytes_(DictionaryContentBytes() + kRarestPart * first.size()) {
  constexpr int kMatchSlackPercent = 25;
  constexpr int kTemplatePercentMin = 50;
  constexpr int kTemplatePercentMax = 80;
  // Neighbours resemble each other more than later values will. That matters only where a dictionary serves them already.
  if (match_percent >= 2 * kRelatedPercentMin) gap_bytes_ = 8 * DictionaryContentBytes();
  if (scope == Scope::kPoorlyMatched) {
    match_percent_max_ = match_percent + kMatchSlackPercent;
    return;
  }
  like_.emplace(first);
  if (scope == Scope::kRelated) return;
  like_percent_min_ = std::clamp(match_percent, kTemplatePercentMin, kTemplatePercentMax);
  content_ = first.substr(0, DictionaryContentBytes());
}

bool SampleRound::Offer(std::string_view value, const SubstringProbes& probes, int match_percent) {
  if (content_.size() == DictionaryContentBytes() && gap_bytes_ > 0) {
    gap_bytes_ -= std::min(gap_bytes_, value.size());
    return false;
  }
  // Long values give their pieces in turn, so that together they cover a common template.
  const size_t pieces = (value.size() + kSampleBytesMax - 1) / kSampleBytesMax;
  const std::string_view sample =
      value.substr(value.size() * (taken_ % pieces) / pieces, (value.size() + pieces - 1) / pieces);
  if (value.size() < length_min_ || match_percent > match_percent_max_ ||
      (like_ && like_->MatchPercent(probes) < like_percent_min_)) {
    patience_bytes_ -= std::min(patience_bytes_, value.size());
    return patience_bytes_ == 0;
  }
  // It is capped, since the values may stop coming.
  patience_bytes_ = std::min(patience_bytes_ + kRarestPart * value.size(),
                             4 * DictionaryContentBytes() + 2 * kRarestPart * value.size());
  ++taken_;
  if (content_.size() < DictionaryContentBytes()) {
    content_ += sample.substr(0, DictionaryContentBytes() - content_.size());
  } else {
    tests_ += value;
    test_sizes_.push_back(value.size());
  }
  return IsComplete();
}

std::shared_ptr<const Dictionary> SampleRound::Train(const DictionarySet& active,
                                                     size_t gain_percent,
                                                     ValueEncoder& encoder) const {
  if (!IsComplete()) return nullptr;
  const auto candidate =
      std::make_shared<Dictionary>(Dictionary{nullptr, SubstringFilter(content_)});
  DictionarySet extended = active;
  extended.push_back(candidate);
  const auto saves = [&](size_t percent, const DictionarySet& after, const auto& cost) {
    size_t cost_before = 0;
    size_t cost_after = 0;
    for (size_t i = 0, at = 0; i < test_sizes_.size(); at += test_sizes_[i++]) {
      const std::string_view test = std::string_view(tests_).substr(at, test_sizes_[i]);
      const SubstringProbes probes(test);
      cost_before += cost(test, BestMatch(active, probes));
      cost_after += cost(test, BestMatch(after, probes));
    }
    return percent == 0 || cost_after * 100 < cost_before * (100 - percent);
  };
  const auto unmatched = [](std::string_view test, const DictionaryMatch& match) {
    return test.size() * static_cast<size_t>(100 - match.percent);
  };
  const auto compressed = [&encoder](std::string_view test, const DictionaryMatch& match) {
    return encoder.Encode(test, match.dictionary).size();
  };
  // The filter rejects most candidates, in a tenth of the time.
  if (!saves(gain_percent * 3 / 4, {candidate}, unmatched)) return nullptr;
  candidate->zstd = ZstdDictionary::Make(content_, tests_, test_sizes_);
  return candidate->zstd != nullptr && saves(gain_percent, extended, compressed) ? candidate
                                                                                 : nullptr;
}

}  // namespace norn::compression
