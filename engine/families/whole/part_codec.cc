#include "engine/families/whole/part_codec.h"

#include <algorithm>

#include "engine/base/varint_codec.h"

namespace norn::whole {
namespace {

void ReadSlotSet(VarintDecoder& in, SlotSet* slots) {
  const std::optional<SlotSet> read = SlotSet::FromBytes(in.Text());
  if (!read) return in.Fail();
  *slots = *read;
}

SlotId ReadSlot(VarintDecoder& in) {
  return SlotId{static_cast<uint16_t>(in.Uint(kSlotCount - 1))};
}

void WriteCounts(const KeyCounts& counts, VarintEncoder& out) {
  out.Uint(counts.size());
  for (const auto& [db, count] : counts) {
    out.Uint(db);
    out.Uint(count.keys);
    out.Uint(count.deadlines);
  }
}

KeyCounts ReadCounts(VarintDecoder& in) {
  KeyCounts counts;
  for (size_t left = in.Count(); left > 0; --left) {
    KeyCount& count = counts[static_cast<uint32_t>(in.Uint(UINT32_MAX))];
    count.keys = in.Uint();
    count.deadlines = in.Uint(count.keys);
  }
  return counts;
}

void WriteOpenSlot(const OpenSlotKeys& keys, VarintEncoder& out) {
  WriteCounts(keys.counts, out);
  out.Uint(keys.marks.size());
  for (const auto& [db, marks] : keys.marks) {
    out.Uint(db);
    out.Uint(marks.size());
    for (const uint64_t mark : marks) out.Uint(mark);
  }
}

OpenSlotKeys ReadOpenSlot(VarintDecoder& in) {
  OpenSlotKeys keys{ReadCounts(in)};
  for (size_t dbs = in.Count(); dbs > 0; --dbs) {
    std::vector<uint64_t>& marks = keys.marks[static_cast<uint32_t>(in.Uint(UINT32_MAX))];
    for (size_t left = in.Count(); left > 0; --left) marks.push_back(in.Uint());
    if (!std::is_sorted(marks.begin(), marks.end())) in.Fail();
  }
  return keys;
}

}  // namespace

std::string EncodeSlotRequest(const SlotRequest& request) {
  VarintEncoder out;
  out.Text(request.slots.ToBytes());
  out.Text(request.invited.ToBytes());
  return out.Take();
}

bool DecodeSlotRequest(std::string_view bytes, SlotRequest* request) {
  VarintDecoder in(bytes);
  ReadSlotSet(in, &request->slots);
  ReadSlotSet(in, &request->invited);
  return in.ok();
}

std::string PartReport::Encode() const {
  VarintEncoder out;
  out.Text(coverage.finished.ToBytes());
  out.Uint(coverage.targets.size());
  for (const auto& [slot, node] : coverage.targets) {
    out.Uint(slot.value);
    out.Text(node);
  }
  WriteCounts(counts, out);
  out.Uint(open.size());
  for (const auto& [slot, keys] : open) {
    out.Uint(slot.value);
    WriteOpenSlot(keys, out);
  }
  out.Uint(cursor ? 1 : 0);
  if (cursor) out.Uint(*cursor);
  out.Uint(visited);
  out.Uint(indexes.size());
  for (const auto& [db, name] : indexes) {
    out.Uint(db);
    out.Text(name);
  }
  return out.Take();
}

bool PartReport::Decode(std::string_view bytes) {
  VarintDecoder in(bytes);
  ReadSlotSet(in, &coverage.finished);
  for (size_t left = in.Count(); left > 0; --left) {
    const SlotId slot = ReadSlot(in);
    coverage.targets[slot] = in.Text();
  }
  counts = ReadCounts(in);
  for (size_t left = in.Count(); left > 0; --left) {
    const SlotId slot = ReadSlot(in);
    open[slot] = ReadOpenSlot(in);
  }
  if (in.Uint(1) == 1) cursor = in.Uint();
  visited = in.Uint();
  for (size_t left = in.Count(); left > 0; --left) {
    const auto db = static_cast<uint32_t>(in.Uint(UINT32_MAX));
    indexes.emplace(db, in.Text());
  }
  return in.ok();
}

}  // namespace norn::whole
