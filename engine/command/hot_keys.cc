#include "engine/command/hot_keys.h"

#include <algorithm>
#include <tuple>

#include "engine/command/access.h"
#include "engine/config/options.h"

namespace norn {
namespace {

// A window has room for at least so many keys. One with over 2/n of the samples is never dropped from a window of n.
constexpr size_t kWindowKeysMin = 256;

bool CountsAsAccess(const CommandSpec& spec) {
  if (spec.key_spec_count == 0 || spec.placement == Placement::kScript) return false;
  return spec.parent == nullptr || (spec.parent->name != "object" && spec.parent->name != "memory");
}

}  // namespace

std::vector<HotKey> HottestKeys(std::vector<HotKey> keys, size_t count) {
  const auto name_of = [](const HotKey& hot) { return std::tie(hot.db, hot.key); };
  std::ranges::sort(keys, {}, name_of);
  std::vector<HotKey> sums;
  for (HotKey& hot : keys) {
    if (!sums.empty() && name_of(sums.back()) == name_of(hot)) {
      sums.back().per_second += hot.per_second;
    } else {
      sums.push_back(std::move(hot));
    }
  }
  std::ranges::stable_sort(sums, std::greater<>(), &HotKey::per_second);
  sums.resize(std::min(sums.size(), count));
  return sums;
}

void ReplyHotKeys(std::span<const HotKey> keys, ReplyWriter& reply) {
  reply.Array(keys.size());
  for (const HotKey& hot : keys) {
    reply.Map(3);
    reply.Bulk("key");
    reply.Bulk(hot.key);
    reply.Bulk("db");
    reply.Integer(hot.db);
    reply.Bulk("qps");
    reply.Integer(static_cast<int64_t>(hot.per_second));
  }
}

void HotKeySampler::Configure(std::unique_ptr<HotKeySampler>* sampler,
                              const config::Options& options, uint64_t seed, env::Clock& clock) {
  const Settings settings{.top_k = static_cast<size_t>(options.hotkeys_top_k),
                          .percentage = static_cast<uint64_t>(options.hotkeys_sampling_percentage),
                          .window = Duration::Seconds(options.hotkeys_window_seconds)};
  if (settings.top_k == 0) return sampler->reset();
  if (*sampler != nullptr && (*sampler)->settings_ == settings) return;
  *sampler = std::make_unique<HotKeySampler>(settings, seed, clock.Now());
}

void HotKeySampler::OnCommand(const CommandSpec& spec, std::span<const std::string_view> args,
                              DbIndex db, Instant now) {
  if (random_.Below(100) >= settings_.percentage || !CountsAsAccess(spec)) return;
  if (NumberAt(now) > open_.number) closed_ = std::exchange(open_, {.number = NumberAt(now)});
  for (const KeyPosition& key : FindKeysForAccess(spec, args)) Add(db, args[key.word]);
}

void HotKeySampler::Add(DbIndex db, std::string_view key) {
  ++open_.samples;
  Count& count = open_.counts[{db.value, std::string(key.substr(0, kKeyBytesMax))}];
  ++count.seen;
  ++count.weight;
  if (open_.counts.size() >= std::max(kWindowKeysMin, 4 * settings_.top_k)) MakeRoom();
}

// Takes the median weight from every key, which drops at least half of them.
void HotKeySampler::MakeRoom() {
  std::vector<uint64_t> weights;
  weights.reserve(open_.counts.size());
  for (const auto& [name, count] : open_.counts) weights.push_back(count.weight);
  const auto middle = weights.begin() + static_cast<std::ptrdiff_t>(weights.size() / 2);
  std::ranges::nth_element(weights, middle);
  const uint64_t median = *middle;
  std::erase_if(open_.counts, [&](const auto& entry) { return entry.second.weight <= median; });
  for (auto& [name, count] : open_.counts) count.weight -= median;
}

void HotKeySampler::Reset(Instant now) {
  since_ = now;
  open_ = closed_ = {};
}

HotKeySampler::Window HotKeySampler::LastWindow(Instant now) const {
  const int64_t number = NumberAt(now) - 1;
  if (number < 0 || number * settings_.window.ns < since_.ns) return {};
  if (open_.number == number) return open_;
  return closed_.number == number ? closed_ : Window{.number = number};
}

HotKeyReport HotKeySampler::Report(std::span<const Window> windows) const {
  HotKeyReport report;
  for (const Window& window : windows) {
    if (window.number < 0) return {};
    report.samples += window.samples;
    for (const auto& [name, count] : window.counts) {
      report.keys.push_back({name.second, name.first, count.seen});
    }
  }
  // Scaled after they are added up, so that they are rounded once.
  report.keys = HottestKeys(std::move(report.keys), settings_.top_k);
  report.window_ms = settings_.window.millis();
  const uint64_t divisor = settings_.percentage * static_cast<uint64_t>(report.window_ms / 1000);
  for (HotKey& hot : report.keys) hot.per_second = (hot.per_second * 100 + divisor / 2) / divisor;
  return report;
}

}  // namespace norn
