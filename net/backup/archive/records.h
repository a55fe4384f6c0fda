#pragma once
// The contents of an archive's objects, as values and as bytes. The record of a history is a line of text that says why it began,
// and since format 2 where its writer runs, in parentheses.
//
// A restore can cut a stream only at a sample, or just before a flush. Both lie between transactions.
//
//   R1  At a sample, the shard had all keys of the slots that it owned and was not migrating.
//   R2  Within a history, neither the offsets nor the times of samples fall.
//
// Decoders return nullopt for malformed bytes. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/slot_set.h"
#include "engine/base/varint_codec.h"
#include "engine/base/work_pace.h"
#include "engine/replication/offset.h"

namespace norn::net::archive {

using SlotRanges = std::vector<SlotRange>;
SlotSet SetOfRanges(const SlotRanges& ranges);

struct Ownership {
  bool operator==(const Ownership&) const = default;

  SlotRanges owned = {};
  // Slots that move key by key.
  SlotRanges migrating = {};
  SlotRanges importing = {};
};

struct Sample {
  bool operator==(const Sample&) const = default;

  StreamOffset offset = 0;
  int64_t unix_ms = 0;
  size_t ownership = 0;  // an index into SegmentHeader::ownerships
};

struct FlushRecord {
  bool operator==(const FlushRecord&) const = default;

  StreamOffset offset = 0;  // where the command begins, or its transaction
  bool all = false;         // FLUSHALL, and not FLUSHDB
};

struct SegmentHeader {
  bool operator==(const SegmentHeader&) const = default;

  int64_t begins_unix_ms = 0;  // no byte of the segment was written before
  int64_t silence_max_ms = 0;  // while its history lives, the next segment ends within this time
  std::vector<Ownership> ownerships = {};
  // At least one. The first repeats the last of the previous segment, if there is one, and the last is at the segment's end.
  std::vector<Sample> samples = {};
  std::vector<FlushRecord> flushes = {};
};

struct Segment {
  StreamOffset end() const { return header.samples.back().offset; }
  StreamOffset start() const { return end() - std::ssize(stream); }
  // Returns what it has of the bytes [from, to).
  std::string_view Between(StreamOffset from, StreamOffset to) const;

  SegmentHeader header;
  std::string stream;
};

// The header follows the stream, so that neither direction copies it.
std::string EncodeSegment(Segment segment);
std::optional<Segment> DecodeSegment(std::string bytes);

// Appends `next` to `merged`. Returns false, and changes nothing, if it does not continue it.
bool AppendSegment(const Segment& next, Segment* merged);

// Gets a command and its length in the stream.
using CommandVisit = absl::FunctionRef<void(std::span<const std::string_view> args, size_t bytes)>;
// Visits the whole commands of `stream`. Parks if `pace` does.
void VisitCommands(std::string_view stream, WorkPace& pace, CommandVisit visit);

// Returns the flushes among the whole commands of `stream`, which begins at offset `start`. Parks if `pace` does.
std::vector<FlushRecord> FindFlushes(std::string_view stream, StreamOffset start, WorkPace& pace);

struct BaseRecord {
  bool operator==(const BaseRecord&) const = default;

  uint64_t parts = 0;
  uint32_t db = 0;  // that the stream has selected at the base's offset
};

std::string EncodeBase(const BaseRecord& base);
std::optional<BaseRecord> DecodeBase(std::string_view bytes);

// Where one shard stood at a mark.
struct ShardPosition {
  bool operator==(const ShardPosition&) const = default;

  std::string history = {};
  StreamOffset offset = 0;
  Ownership ownership = {};
};

void EncodePosition(const ShardPosition& position, VarintEncoder& out);
ShardPosition DecodePosition(VarintDecoder& in);

std::string EncodeMark(const std::vector<ShardPosition>& shards);
std::optional<std::vector<ShardPosition>> DecodeMark(std::string_view bytes);

}  // namespace norn::net::archive
