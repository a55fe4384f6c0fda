#include "engine/pubsub/channel_directory.h"

#include <algorithm>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn {

void ChannelDirectory::Add(ChannelKind kind, std::string_view name, uint32_t executor) {
  const auto [at, is_new] = RowsOf(kind).try_emplace(name);
  if (is_new && kind == ChannelKind::kPattern) patterns_.Add(at->first, at->second);
  Row& row = at->second;
  ++row.total;
  auto* const share = std::ranges::find(row.shares, executor, &Share::executor);
  if (share != row.shares.end()) {
    ++share->clients;
  } else {
    row.shares.push_back({executor, 1});
  }
}

void ChannelDirectory::Remove(ChannelKind kind, std::string_view name, uint32_t executor) {
  Rows& rows = RowsOf(kind);
  const auto at = rows.find(name);
  CHECK(at != rows.end());
  Row& row = at->second;
  auto* const share = std::ranges::find(row.shares, executor, &Share::executor);
  CHECK(share != row.shares.end());  // D1
  if (--share->clients == 0) row.shares.erase(share);
  if (--row.total > 0) return;
  if (kind == ChannelKind::kPattern) patterns_.Remove(at->first);
  rows.erase(at);
}

uint64_t ChannelDirectory::Subscribers(ChannelKind kind, std::string_view name) const {
  const Rows& rows = RowsOf(kind);
  const auto at = rows.find(name);
  return at == rows.end() ? 0 : at->second.total;
}

size_t ChannelDirectory::Count(ChannelKind kind) const { return RowsOf(kind).size(); }

std::vector<std::string> ChannelDirectory::Names(ChannelKind kind) const {
  std::vector<std::string> names;
  names.reserve(Count(kind));
  for (const auto& [name, row] : RowsOf(kind)) names.push_back(name);
  std::sort(names.begin(), names.end());
  return names;
}

void ChannelDirectory::AddExecutors(const Row& row, ChannelAudience* audience) {
  auto& executors = audience->executors;
  for (const Share& share : row.shares) {
    const auto* const at = std::ranges::lower_bound(executors, share.executor);
    if (at == executors.end() || *at != share.executor) executors.insert(at, share.executor);
  }
}

void ChannelDirectory::AddAudience(ChannelKind kind, std::string_view channel,
                                   ChannelAudience* audience) const {
  const Rows& rows = RowsOf(kind);
  if (const auto at = rows.empty() ? rows.end() : rows.find(channel); at != rows.end()) {
    audience->receivers += at->second.total;
    AddExecutors(at->second, audience);
  }
  if (kind != ChannelKind::kChannel) return;
  patterns_.ForEachMatch(channel, [audience](std::string_view, const Row& row) {
    audience->receivers += row.total;
    if (!NORN_PLANTED("pattern-threads")) AddExecutors(row, audience);
  });
}

}  // namespace norn
