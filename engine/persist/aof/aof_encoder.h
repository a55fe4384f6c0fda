#pragma once
// Encodes the records of an incremental file: commands, timestamps and replication positions (aof_position.h). It remembers what the
// file has said so far, and adds a SELECT or the long form of a position only where a reader needs it.
//
// State without I/O.

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/ids.h"
#include "engine/persist/aof/aof_buffer.h"
#include "engine/persist/aof/aof_position.h"

namespace norn::persist {

class AofEncoder {
 public:
  // Appends to `out`, which outlives it.
  explicit AofEncoder(AofBuffer& out) : out_(out) {}

  // Does nothing unless the time is later than the file's last timestamp.
  void AddTimestamp(int64_t unix_s);
  void AddCommands(DbIndex db, std::string_view commands) {
    if (selected_db_ != db) AddSelect(db);
    out_.Append(commands);
    content_.command_bytes += commands.size();
  }
  void AddPosition(AofPosition position);
  // Since the file began, or the base was replaced.
  bool has_position() const { return last_position_.has_value(); }
  // Positions say AofPosition::kDiverged from now on, until a base that is cut afterwards has replaced the present one.
  void MarkDiverged() { diverged_ = diverged_since_cut_ = true; }

  // The next records follow a log that was loaded.
  void Continue(const AofContent& loaded);
  // The next records go to an empty file.
  void BeginFile();
  // The next commands get a SELECT in any case.
  void ForgetDb() { selected_db_.reset(); }
  // A rewrite begins: its base will hold all commands so far.
  void NoteCut();
  // That base has replaced them.
  void NoteNewBase(uint64_t fingerprint);

 private:
  void AddSelect(DbIndex db);

  AofBuffer& out_;
  std::optional<DbIndex> selected_db_;
  int64_t last_timestamp_s_ = 0;
  std::optional<AofPosition> last_position_;
  AofContent content_;                 // up to the end of out_
  uint64_t command_bytes_at_cut_ = 0;  // of content_
  bool diverged_ = false;
  bool diverged_since_cut_ = false;
};

}  // namespace norn::persist
