#include "net/backup/archive/records.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/words.h"
#include "net/backup/archive/object_names.h"
#include "net/wire/resp_parser.h"

namespace norn::net::archive {
namespace {

// Sums of such numbers do not overflow.
constexpr uint64_t kRecordNumberMax = uint64_t{1} << 61;

int64_t DecodeNumber(VarintDecoder& in) { return static_cast<int64_t>(in.Uint(kRecordNumberMax)); }

void EncodeNumber(int64_t number, VarintEncoder& out) {
  CHECK(number >= 0);
  out.Uint(static_cast<uint64_t>(number));
}

void EncodeOwnership(const Ownership& ownership, VarintEncoder& out) {
  for (const SlotRanges* ranges : {&ownership.owned, &ownership.migrating, &ownership.importing}) {
    out.Uint(ranges->size());
    for (const SlotRange range : *ranges) {
      out.Uint(range.first.value);
      out.Uint(range.last.value);
    }
  }
}

Ownership DecodeOwnership(VarintDecoder& in) {
  Ownership ownership;
  for (SlotRanges* ranges : {&ownership.owned, &ownership.migrating, &ownership.importing}) {
    for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
      const SlotId first{static_cast<uint16_t>(in.Uint(kSlotCount - 1))};
      const SlotId last{static_cast<uint16_t>(in.Uint(kSlotCount - 1))};
      if (first > last) in.Fail();
      ranges->push_back({first, last});
    }
  }
  return ownership;
}

// Samples are stored as differences (R2).
std::string EncodeSegmentHeader(const SegmentHeader& header) {
  CHECK(!header.samples.empty());
  VarintEncoder out;
  EncodeNumber(header.begins_unix_ms, out);
  EncodeNumber(header.silence_max_ms, out);
  out.Uint(header.ownerships.size());
  for (const Ownership& ownership : header.ownerships) EncodeOwnership(ownership, out);
  out.Uint(header.samples.size());
  Sample previous;
  for (const Sample& sample : header.samples) {
    EncodeNumber(sample.offset - previous.offset, out);
    EncodeNumber(sample.unix_ms - previous.unix_ms, out);
    out.Uint(sample.ownership);
    previous = sample;
  }
  out.Uint(header.flushes.size());
  for (const FlushRecord& flush : header.flushes) {
    EncodeNumber(flush.offset, out);
    out.Uint(flush.all ? 1 : 0);
  }
  return out.Take();
}

std::optional<SegmentHeader> DecodeSegmentHeader(std::string_view bytes) {
  VarintDecoder in(bytes);
  SegmentHeader header;
  header.begins_unix_ms = DecodeNumber(in);
  header.silence_max_ms = DecodeNumber(in);
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    header.ownerships.push_back(DecodeOwnership(in));
  }
  Sample sample;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    sample.offset += DecodeNumber(in);
    sample.unix_ms += DecodeNumber(in);
    sample.ownership = in.Uint();
    const bool fits = std::cmp_less(std::max(sample.offset, sample.unix_ms), kRecordNumberMax);
    if (!fits || sample.ownership >= header.ownerships.size()) in.Fail();
    header.samples.push_back(sample);
  }
  if (header.samples.empty()) return std::nullopt;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
    FlushRecord& flush = header.flushes.emplace_back();
    flush.offset = DecodeNumber(in);
    flush.all = in.Uint(1) == 1;
    if (flush.offset >= header.samples.back().offset) in.Fail();
  }
  if (!in.ok() || !in.done()) return std::nullopt;
  return header;
}

}  // namespace

SlotSet SetOfRanges(const SlotRanges& ranges) {
  SlotSet slots;
  for (const SlotRange range : ranges) slots.SetRange(range);
  return slots;
}

std::string EncodeSegment(Segment segment) {
  const std::string header = EncodeSegmentHeader(segment.header);
  const uint64_t header_bytes = header.size();
  segment.stream += header;
  segment.stream.append(reinterpret_cast<const char*>(&header_bytes), sizeof(header_bytes));
  return std::move(segment.stream);
}

std::optional<Segment> DecodeSegment(std::string bytes) {
  uint64_t header_bytes = 0;
  if (bytes.size() < sizeof(header_bytes)) return std::nullopt;
  const size_t header_end = bytes.size() - sizeof(header_bytes);
  std::memcpy(&header_bytes, bytes.data() + header_end, sizeof(header_bytes));
  if (header_bytes > header_end) return std::nullopt;
  const size_t stream_bytes = header_end - header_bytes;
  std::optional<SegmentHeader> header =
      DecodeSegmentHeader(std::string_view(bytes).substr(stream_bytes, header_bytes));
  if (!header) return std::nullopt;
  bytes.resize(stream_bytes);
  return Segment{*std::move(header), std::move(bytes)};
}

std::string_view Segment::Between(StreamOffset from, StreamOffset to) const {
  from = std::clamp(from, start(), end());
  to = std::clamp(to, from, end());
  return std::string_view(stream).substr(static_cast<size_t>(from - start()),
                                         static_cast<size_t>(to - from));
}

bool AppendSegment(const Segment& next, Segment* merged) {
  SegmentHeader& header = merged->header;
  const Sample& first = next.header.samples.front();
  if (next.start() != merged->end() || first.offset < merged->end() ||
      first.unix_ms < header.samples.back().unix_ms) {
    return false;
  }
  for (Sample sample : next.header.samples) {
    const Ownership& ownership = next.header.ownerships[sample.ownership];
    if (ownership != header.ownerships.back()) header.ownerships.push_back(ownership);
    sample.ownership = header.ownerships.size() - 1;
    if (sample != header.samples.back()) header.samples.push_back(sample);
  }
  header.flushes.insert(header.flushes.end(), next.header.flushes.begin(),
                        next.header.flushes.end());
  header.silence_max_ms = std::max(header.silence_max_ms, next.header.silence_max_ms);
  merged->stream += next.stream;
  return true;
}

void VisitCommands(std::string_view stream, WorkPace& pace, CommandVisit visit) {
  constexpr size_t kCommandsAtOnce = 256;
  constexpr ParseLimits kLimits{.bulk_bytes_max = INT64_MAX, .arrays_only = true};
  RespParser parser;
  CommandBatch batch;
  for (size_t consumed = 1; consumed > 0; stream.remove_prefix(consumed)) {
    batch.Clear();
    consumed = 0;
    parser.Parse(stream, kLimits, kCommandsAtOnce, batch, &consumed);
    for (const ParsedCommand& command : batch.commands) {
      visit(std::span(batch.words).subspan(command.first_word, command.word_count),
            command.request_bytes);
    }
    pace.NoteWork(consumed);
  }
}

std::vector<FlushRecord> FindFlushes(std::string_view stream, StreamOffset start, WorkPace& pace) {
  std::vector<FlushRecord> flushes;
  bool in_transaction = false;
  StreamOffset unit_start = start;  // of the command, or of its transaction
  VisitCommands(stream, pace, [&](std::span<const std::string_view> args, size_t bytes) {
    if (!in_transaction) unit_start = start;
    if (WordIs(args[0], "multi")) in_transaction = true;
    if (WordIs(args[0], "exec")) in_transaction = false;
    const bool all = WordIs(args[0], "flushall");
    if (all || WordIs(args[0], "flushdb")) flushes.push_back({unit_start, all});
    start += static_cast<StreamOffset>(bytes);
  });
  return flushes;
}

std::string EncodeBase(const BaseRecord& base) {
  VarintEncoder out;
  out.Uint(base.parts);
  out.Uint(base.db);
  return out.Take();
}

std::optional<BaseRecord> DecodeBase(std::string_view bytes) {
  VarintDecoder in(bytes);
  BaseRecord base;
  base.parts = in.Uint();
  base.db = static_cast<uint32_t>(in.Uint(UINT32_MAX));
  if (!in.ok() || !in.done()) return std::nullopt;
  return base;
}

void EncodePosition(const ShardPosition& position, VarintEncoder& out) {
  out.Text(position.history);
  EncodeNumber(position.offset, out);
  EncodeOwnership(position.ownership, out);
}

ShardPosition DecodePosition(VarintDecoder& in) {
  ShardPosition position;
  position.history = in.Text();
  position.offset = DecodeNumber(in);
  position.ownership = DecodeOwnership(in);
  if (!position.history.empty() && !IsHistoryId(position.history)) in.Fail();
  return position;
}

std::string EncodeMark(const std::vector<ShardPosition>& shards) {
  VarintEncoder out;
  out.Uint(shards.size());
  for (const ShardPosition& shard : shards) EncodePosition(shard, out);
  return out.Take();
}

std::optional<std::vector<ShardPosition>> DecodeMark(std::string_view bytes) {
  VarintDecoder in(bytes);
  std::vector<ShardPosition> shards;
  for (size_t left = in.Count(); left > 0 && in.ok(); --left) shards.push_back(DecodePosition(in));
  if (!in.ok() || !in.done()) return std::nullopt;
  return shards;
}

}  // namespace norn::net::archive
