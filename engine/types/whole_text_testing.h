#pragma once
// All that clients can find out about keys, as text that is equal for equal data in any form: where two servers must hold the same.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/types/dataset_digest.h"
#include "engine/types/value_types.h"

namespace norn {

namespace whole_text_detail {

// Leaves out when an entry of a stream was delivered: a replica whose clock is behind takes no time of its future.
inline std::string LineOf(std::span<const std::string_view> words) {
  std::vector<std::string_view> told(words.begin(), words.end());
  if (words[0] == "XCLAIM") told.erase(told.begin() + 6, told.begin() + 8);
  return fmt::format("{}", fmt::join(told, " "));
}

}  // namespace whole_text_detail

// The value, the deadlines of the key and of its fields, the groups of a stream.
inline std::string WholeText(const Entry& entry) {
  DatasetDigest digest;
  digest.MixValue(entry);
  std::string text = fmt::format("{} {} {}", entry.key(), KindOf(entry.type()).name, digest.Hex());
  if (entry.has_deadline()) text += fmt::format(" until {}", entry.deadline_ms());
  if (entry.type() != ValueType::kHash && entry.type() != ValueType::kStream) return text;
  std::set<std::string> more;
  EmitRebuild(entry, [&](std::span<const std::string_view> words) {
    const bool told = words[0] == "HPEXPIREAT" || words[0].starts_with('X');
    if (told && words[0] != "XADD") more.insert(whole_text_detail::LineOf(words));
  });
  return fmt::format("{} {}", text, fmt::join(more, "; "));
}

// Of every key of every database, in order.
inline std::vector<std::string> WholeTexts(std::span<const Keyspace* const> shards) {
  std::set<std::string> texts;
  for (const Keyspace* shard : shards) {
    for (uint32_t at = 0; at < shard->database_count(); ++at) {
      const Db* db = shard->FindDb(DbIndex{at});
      if (db == nullptr) continue;
      db->ForEachValue(
          [&](const Entry& entry) { texts.insert(fmt::format("db {} {}", at, WholeText(entry))); });
    }
  }
  return {texts.begin(), texts.end()};
}

}  // namespace norn
