#include "net/replication/stream_spool.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/hash.h"
#include "engine/base/knob.h"
#include "engine/base/status.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

constexpr Knob kSpoolPieceBytes("spool-piece-bytes", size_t{256} * 1024);
// The most of a syncing replica's stream that stays in memory, if no limit asks for less.
constexpr Knob kUnspooledBytesMax("spool-after-bytes", size_t{256} << 20);
// Unsynced bytes count against a container's memory limit, and the kernel cannot drop them.
constexpr uint64_t kPiecesPerSync = 8;
constexpr uint64_t kPiecesPerFileMin = 64;
// A new file may grow to this part of the spool, which bounds the number of open files.
constexpr uint64_t kFilesPerSpool = 8;
constexpr Duration kSpoolRetryPeriod = Duration::Seconds(1);

// Returns how much of the stream stays in memory. That is well below the sizes at which writers are
// slowed (P3 of reader_progress.h), or the replica is disconnected.
uint64_t UnspooledBytesMax(const ExecutorState& state, const PrimaryStream& stream) {
  const uint64_t backlog_bytes = stream.backlog().limit_bytes();
  uint64_t bytes = kUnspooledBytesMax.value();
  if (state.budget.on())
    bytes = std::min(bytes, (backlog_bytes + state.budget.allowance_bytes / 2) / 4);
  const auto& limit = state.options().client_output_buffer_limit[config::kReplicaClient];
  for (const uint64_t limit_bytes : {uint64_t{limit.hard_bytes}, uint64_t{limit.soft_bytes}}) {
    if (limit_bytes != 0) bytes = std::min(bytes, std::max(limit_bytes, backlog_bytes) / 2);
  }
  return bytes;
}

}  // namespace

bool StreamSpool::IsWanted(ExecutorState& state, const PrimaryStream& stream, ClientId id) {
  return state.options().repl_spool_size != 0 &&
         stream.Buffered(id) > UnspooledBytesMax(state, stream) &&
         env::ScratchDisk::Of(state.env.disk()) != nullptr;
}

StreamSpool::StreamSpool(ExecutorState& state, const SnapshotWriter& snapshots,
                         PrimaryStream& stream, SpoolTotals& totals, Reader reader)
    : state_(state),
      snapshots_(snapshots),
      disk_(*env::ScratchDisk::Of(state.env.disk())),
      stream_(stream),
      totals_(totals),
      reader_(std::move(reader)) {
  CHECK(stream.HasFeed(reader_.id));
}

void StreamSpool::Poll() {
  const bool has_work = closed_ ? !files_.empty() : NeedsRead() || NextPieceBytes() != 0;
  if (runs_ || !has_work) return;
  runs_ = true;
  SpawnFiber(state_.env.executor(), [self = shared_from_this()] { self->Run(); });
}

size_t StreamSpool::Read(std::span<char> out) {
  CHECK(!empty());
  CHECK(!closed_);
  const size_t bytes = ready_.copy(out.data(), out.size(), ready_at_);
  ready_at_ += bytes;
  unread_bytes_ -= bytes;
  totals_.unread_bytes -= bytes;
  stream_.NoteUnspooled(reader_.id, bytes);
  if (drains_) credit_bytes_ += bytes - bytes / 8;  // S3
  Poll();
  return bytes;
}

void StreamSpool::Close() {
  CHECK(!closed_);
  closed_ = true;
  totals_.unread_bytes -= std::exchange(unread_bytes_, 0);
  Poll();
}

void StreamSpool::Run() {
  while (!closed_) {
    if (NeedsRead()) {
      ReadPiece();
    } else if (const size_t bytes = NextPieceBytes(); bytes == 0) {
      break;
    } else if (const absl::Status status = WritePiece(bytes); !status.ok()) {
      PauseWriting(MessageOf(status));
    }
  }
  while (closed_ && !files_.empty()) RemoveFirstFile();
  runs_ = false;
}

bool StreamSpool::NeedsRead() const {
  return status_.ok() && ready_at_ == ready_.size() && unread_bytes_ != 0;
}

void StreamSpool::ReadPiece() {
  if (files_.front().pieces.empty()) return RemoveFirstFile();
  SpoolFile& from = files_.front();
  const Piece piece = from.pieces.front();
  std::string bytes(piece.size, '\0');
  for (size_t at = 0; at < bytes.size() && status_.ok();) {
    const absl::StatusOr<size_t> read =
        from.file->Read(from.read_at + at, std::span(bytes).subspan(at));
    status_ = read.status();
    if (read.value_or(0) == 0) break;
    at += *read;
  }
  if (closed_) return;
  if (status_.ok() && HashBytes(bytes, 0) != piece.hash)
    status_ = absl::DataLossError("a spool file is damaged");  // S4
  if (status_.ok()) {
    from.read_at += piece.size;
    from.pieces.pop_front();
    ready_ = std::move(bytes);
    ready_at_ = 0;
  }
  reader_.wake();
}

size_t StreamSpool::NextPieceBytes() {
  if (!status_.ok() || !IsWanted(state_, stream_, reader_.id)) return 0;
  const size_t bytes = std::min(stream_.Buffered(reader_.id), kSpoolPieceBytes.value());
  if (drains_ && credit_bytes_ < bytes) return 0;  // S3
  return state_.env.clock().Now() < writes_from_ ? 0 : bytes;
}

absl::Status StreamSpool::WritePiece(size_t bytes) {
  if (totals_.unread_bytes + bytes > state_.options().repl_spool_size)
    return absl::ResourceExhaustedError("repl-spool-size is reached");  // S2
  // Each of these two steps parks, so the caller decides again afterwards.
  if (granted_bytes_ < bytes) return RenewGrant();
  const uint64_t file_bytes_max =
      std::max(kPiecesPerFileMin * kSpoolPieceBytes.value(), unread_bytes_ / kFilesPerSpool);
  if (files_.empty() || files_.back().size >= file_bytes_max) {
    absl::Status synced = files_.empty() ? absl::OkStatus() : files_.back().file->Sync();
    if (!synced.ok()) return synced;
    absl::StatusOr<std::unique_ptr<env::File>> file = disk_.OpenScratch(state_.options().dir);
    if (!file.ok()) return file.status();
    files_.push_back({.file = *std::move(file)});
    return absl::OkStatus();
  }
  SpoolFile& to = files_.back();
  const StreamOffset from = stream_.BufferedFrom(reader_.id);
  std::string piece(bytes, '\0');
  CHECK(stream_.backlog().Read(from, piece) == bytes);
  if (absl::Status status = to.file->Write(to.size, piece); !status.ok()) return status;  // S1
  // The replica may have read these bytes from the backlog meanwhile.
  if (closed_ || stream_.BufferedFrom(reader_.id) != from) return absl::OkStatus();
  if (written_bytes_ == 0) {
    NORN_COVER("sync_stream_spooled");
    state_.log.Notice("Spooling the writes for replica {} to disk until its full sync has ended",
                      reader_.name);
  }
  stream_.NoteSpooled(reader_.id, bytes);
  to.size += bytes;
  to.pieces.push_back({.size = bytes, .hash = HashBytes(piece, 0)});
  unread_bytes_ += bytes;
  written_bytes_ += bytes;
  granted_bytes_ -= bytes;
  credit_bytes_ -= std::min<uint64_t>(credit_bytes_, bytes);
  totals_.unread_bytes += bytes;
  totals_.written_bytes += bytes;
  return absl::OkStatus();
}

absl::Status StreamSpool::RenewGrant() {
  if (!files_.empty()) {
    if (absl::Status synced = files_.back().file->Sync(); !synced.ok()) return synced;
  }
  const absl::StatusOr<env::ScratchDisk::Space> space = disk_.SpaceOf(state_.options().dir);
  if (!space.ok()) return space.status();
  if (space->is_memory) return absl::FailedPreconditionError("`dir` is a file system in memory");
  const uint64_t grant_bytes = kPiecesPerSync * kSpoolPieceBytes.value();
  const uint64_t snapshot_bytes =
      std::max(state_.env.Stats().allocated_bytes, snapshots_.EstimateBytes());
  if (space->free_bytes < snapshot_bytes + totals_.unread_bytes + 2 * grant_bytes)  // S2
    return absl::ResourceExhaustedError("the rest of the disk is needed for snapshots and the AOF");
  granted_bytes_ = grant_bytes;
  return absl::OkStatus();
}

// Closing a large file would block this thread while the kernel frees its blocks.
void StreamSpool::RemoveFirstFile() {
  files_.front().file->Truncate(0).IgnoreError();
  files_.pop_front();
}

void StreamSpool::PauseWriting(std::string_view why) {
  if (writes_from_ == Instant::Past() && !closed_) {
    state_.log.Warning("Further writes for replica {} wait in memory, and not on disk: {}",
                       reader_.name, why);
  }
  writes_from_ = state_.env.clock().Now() + kSpoolRetryPeriod;
}

}  // namespace norn::net
