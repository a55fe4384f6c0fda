#include "engine/families/keys/restored_value.h"

#include <utility>

#include "engine/base/check.h"
#include "engine/keyspace/entry_builder.h"
#include "engine/persist/dump_payload.h"
#include "engine/persist/rdb_input.h"

namespace norn {
namespace {

// An entry outside any database, for encoders. It does not own its value.
class LooseEntry {
 public:
  LooseEntry(std::string_view key, const ValueView& value)
      : entry_(EntryBuilder::New(pool_, key, kNoDeadline, 0, value)) {}
  ~LooseEntry() { EntryBuilder::FreeShell(pool_, entry_); }
  LooseEntry(const LooseEntry&) = delete;
  LooseEntry& operator=(const LooseEntry&) = delete;

  const Entry& operator*() const { return *entry_; }

 private:
  EntryPool pool_;
  Entry* const entry_;
};

// The work of decoding is counted in bytes, and serves as an estimate of the value's memory.
std::optional<DetachedValue> DecodeWithin(RequestBudget& memory, std::string_view payload,
                                          const TypeRules& rules, WorkPace pace) {
  struct DoesNotFit {};
  const size_t piece_bytes = persist::kDecodePieceBytes.value();
  uint64_t bytes = 0;
  WorkPace checked(piece_bytes, [&] {
    bytes += piece_bytes;
    if (!memory.Reach(bytes)) throw DoesNotFit();
    pace.NoteWork(piece_bytes);
  });
  checked.set_size_check([&](uint64_t more) {
    if (!memory.Reach(bytes + more)) throw DoesNotFit();
  });
  try {
    return persist::ReadDumpPayload(payload, rules, checked);
  } catch (const DoesNotFit&) {
    return std::nullopt;
  }
}

}  // namespace

RestoredValue::RestoredValue(std::string_view payload, const TypeRules& rules, const WorkPace& pace,
                             bool from_primary, RequestBudget& memory)
    : payload_bytes_(payload.size()) {
  const bool relaxed = rules.options.rdb_version_check == config::RdbVersionCheck::kRelaxed;
  if (!persist::DumpPayloadIsWhole(payload, relaxed, pace, from_primary)) {
    error_ = "ERR DUMP payload version or checksum are wrong";
    return;
  }
  value_ = DecodeWithin(memory, payload, rules, pace);
  if (value_) return;
  if (memory.refused()) {
    error_ = memory.error();
    return;
  }
  const std::string why = persist::WhyUnsupported(payload);
  error_ = why.empty() ? "ERR Bad data format" : "ERR Bad data format: " + why;
}

// In the oldest version that we write and that tells all of the value: a replica may be too old for the client's payload. Older
// versions leave out what streams and groups count.
std::string_view RestoredValue::Propagated(std::string_view key, const config::DataOptions& options,
                                           int64_t now_ms, const WorkPace& pace) {
  CHECK(value_.has_value());
  if (!propagated_.empty()) return propagated_.view();
  persist::RdbEncodeOptions encode = persist::RdbEncodeOptionsOf(options, now_ms);
  const bool of_redis = encode.version == persist::kRdbVersionRedisMax;
  if (value_->type() != ValueType::kStream && !of_redis) {
    encode.version = persist::kRdbVersionWriteMin;
  }
  const LooseEntry entry(key, value_->View());
  propagated_.Reserve(payload_bytes_ + payload_bytes_ / 4);  // growth would copy it at once
  persist::AppendDumpPayload(*entry, encode, propagated_, pace);
  return propagated_.view();
}

DetachedValue RestoredValue::Take() {
  CHECK(value_.has_value());
  return *std::exchange(value_, std::nullopt);
}

void RestoredValue::Discard(WorkPace pace) {
  constexpr size_t kFreedPerStep = 64;
  constexpr size_t kWorkBytesPerFree = 16;
  if (value_ && value_->View().encoding == Encoding::kObject) {
    while (!value_->View().object()->FreeSome(kFreedPerStep)) {
      pace.NoteWork(kFreedPerStep * kWorkBytesPerFree);
    }
  }
  value_.reset();
}

}  // namespace norn
