#include "engine/persist/aof/aof_encoder.h"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace norn::persist {

void AofEncoder::AddTimestamp(int64_t unix_s) {
  if (unix_s <= last_timestamp_s_) return;
  last_timestamp_s_ = unix_s;
  out_.Append(fmt::format("#TS:{}\r\n", unix_s));
}

void AofEncoder::AddSelect(DbIndex db) {
  const std::string number = std::to_string(db.value);
  const std::string select =
      fmt::format("*2\r\n$6\r\nSELECT\r\n${}\r\n{}\r\n", number.size(), number);
  out_.Append(select);
  content_.command_bytes += select.size();
  selected_db_ = db;
}

void AofEncoder::AddPosition(AofPosition position) {
  if (diverged_) position.replication_id = AofPosition::kDiverged;
  if (position.NeedsLongForm(last_position_)) position.check = content_.Check();
  out_.Append(position.Format(last_position_));
  last_position_ = std::move(position);
}

void AofEncoder::Continue(const AofContent& loaded) {
  diverged_ = false;
  content_ = loaded;
}

void AofEncoder::BeginFile() {
  selected_db_.reset();
  last_timestamp_s_ = 0;
  last_position_.reset();
}

void AofEncoder::NoteCut() {
  command_bytes_at_cut_ = content_.command_bytes;
  diverged_since_cut_ = false;
}

void AofEncoder::NoteNewBase(uint64_t fingerprint) {
  diverged_ = diverged_since_cut_;
  content_ = {.base = fingerprint, .command_bytes = content_.command_bytes - command_bytes_at_cut_};
  last_position_.reset();  // it is tied to the old base
}

}  // namespace norn::persist
