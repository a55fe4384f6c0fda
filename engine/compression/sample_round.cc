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

bool SampleRound::Offer(std::string_view value, const SubstringProbes& probes, int match_percent) {
  // Long values give their pieces in turn, so that together they cover a common template.
  const size_t pieces = (value.size() + kSampleBytesMax - 1) / kSampleBytesMax;
  const std::string_view sample =
      value.substr(value.size() * (taken_ % pieces) / pieces, (value.size() + pieces - 1) / pieces);
  offered_bytes_ += sample.size();
  if (match_percent > match_percent_max_ ||
      (like_ && like_->MatchPercent(probes) < kRelatedPercentMin))
    return offered_bytes_ > kRarestPart * (content_.size() + tests_.size() + 2 * sample.size());
  ++taken_;
  if (content_.size() < DictionaryContentBytes()) {
    content_ += sample.substr(0, DictionaryContentBytes() - content_.size());
  } else {
    tests_ += sample;
    test_sizes_.push_back(sample.size());
  }
  return IsComplete();
}

std::vector<std::string_view> SampleRound::Tests() const {
  std::vector<std::string_view> tests;
  std::string_view rest = tests_;
  for (const size_t size : test_sizes_) {
    tests.push_back(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  return tests;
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
    for (const std::string_view test : Tests()) {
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
