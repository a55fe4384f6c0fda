#include "net/endpoint/likely_keys.h"

#include "engine/exec/run/key_prefetch.h"
#include "engine/exec/run/wave_locks.h"

namespace norn::net::endpoint {
namespace {

// More would leave the cache before their commands run.
constexpr size_t kLikelyKeysMax = 64;
// A longer frame is a pipeline, which prefetches for itself, or has a value whose copy costs more.
constexpr size_t kSingleCommandBytesMax = 256;

// Takes a line of `kind` and a number of at most three digits. Returns 0 if there is none.
size_t TakeShortHeader(char kind, std::string_view* data) {
  if (!data->starts_with(kind)) return 0;
  size_t number = 0;
  size_t at = 1;
  for (; at < 4 && at < data->size() && (*data)[at] >= '0' && (*data)[at] <= '9'; ++at) {
    number = number * 10 + static_cast<size_t>((*data)[at] - '0');
  }
  if (at + 2 > data->size() || (*data)[at] != '\r') return 0;
  data->remove_prefix(at + 2);
  return number;
}

}  // namespace

std::string_view SecondArgOf(std::string_view data) {
  if (TakeShortHeader('*', &data) < 2) return {};
  const size_t name_bytes = TakeShortHeader('$', &data);
  if (name_bytes == 0 || name_bytes + 2 > data.size()) return {};
  data.remove_prefix(name_bytes + 2);
  const size_t bytes = TakeShortHeader('$', &data);
  return bytes <= data.size() ? data.substr(0, bytes) : std::string_view();
}

void LikelyKeys::Note(std::string_view data) {
  if (data.size() > kSingleCommandBytesMax || commands_.size() == kLikelyKeysMax) return;
  const std::string_view name = SecondArgOf(data);
  if (name.empty()) return;
  const Key key = state_.key_map.MakeKey(name);
  // PrefetchKeys would look at the args of a key that comes twice.
  if (!commands_.empty() && commands_.back().first_key_hash == key.hash) return;
  commands_.push_back({.partition = state_.single() ? 0 : state_.key_map.ShardOf(key),
                       .first_key_hash = key.hash,
                       .first_key_slot = key.slot,
                       .has_first_key_hash = true});
}

void LikelyKeys::Prefetch() {
  WaveLocks tokens(state_);
  for (size_t begin = 0; begin + 1 < commands_.size();) {
    size_t end = begin;
    while (end < commands_.size() && tokens.Take(commands_[end].partition)) ++end;
    PrefetchKeys(&commands_[begin], end - begin, state_, DbIndex{});
    tokens.Release();
    begin = end == begin ? end + 1 : end;
  }
  commands_.clear();
}

}  // namespace norn::net::endpoint
