#include "engine/persist/rdb_repair.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <unordered_set>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/persist/atomic_file.h"
#include "engine/persist/crc64.h"
#include "engine/persist/file_copy.h"
#include "engine/persist/file_source.h"
#include "engine/persist/rdb_encoder.h"
#include "engine/persist/rdb_loader.h"
#include "engine/persist/rdb_stream.h"

namespace norn::persist {
namespace {

constexpr size_t kPieceBytes = 64 * 1024;
// That many zeros read as an entry: a string with an empty name and an empty value.
constexpr uint64_t kZeroEntryBytes = 3;

// Notes after each whole part how far the reader is. A part that ends after `end_max` is damaged.
class Surveyor : public RdbVisitor {
 public:
  Surveyor(const RdbReader& reader, uint32_t databases, uint64_t end_max, RdbSurvey& survey)
      : reader_(reader), databases_(databases), end_max_(end_max), survey_(survey) {}

  absl::Status OnAux(std::string_view key, std::string_view) override {
    survey_.has_replication_id |= key == "repl-id";
    return Good();
  }
  absl::Status OnDb(DbIndex db) override {
    return db.value < databases_ ? Good() : CheckSnapshotDatabase(db, databases_);
  }
  absl::Status OnSizes(uint64_t keys, uint64_t) override {
    survey_.keys_stated += keys;
    return Good();
  }
  absl::Status OnEntry(const RdbEntry& entry, DetachedValue) override {
    // A start refuses such a file (RdbLoader).
    if (!names_[entry.db.value].emplace(entry.key).second) {
      return absl::DataLossError("a key occurs twice");
    }
    const absl::Status status = Good();
    if (status.ok()) ++survey_.keys;
    return status;
  }
  absl::Status OnEmpty(const RdbEntry&) override { return Good(); }
  absl::Status OnFunction(std::string_view) override { return Good(); }
  absl::Status OnSlotImport(SlotId, SlotId) override { return Good(); }
  absl::Status OnModuleAux(std::string_view) override { return Good(); }
  absl::Status OnEnd() override {
    survey_.only_checksum = true;
    return absl::OkStatus();
  }

 private:
  absl::Status Good() {
    if (reader_.consumed_bytes() > end_max_) return absl::DataLossError("zeros in place of data");
    survey_.good_bytes = reader_.consumed_bytes();
    return absl::OkStatus();
  }

  const RdbReader& reader_;
  const uint32_t databases_;
  const uint64_t end_max_;
  RdbSurvey& survey_;
  std::map<uint32_t, std::unordered_set<std::string>> names_;  // by database
};

// Returns false also where that cannot be told: the file cannot be read, or does not end as a snapshot with a checksum does.
bool HasWrongChecksum(env::File& file) {
  constexpr std::string_view kEndOpcode = "\xff";
  constexpr size_t kTrailerBytes = kEndOpcode.size() + sizeof(uint64_t);
  const uint64_t size = file.Size().value_or(0);
  if (size < kTrailerBytes) return false;
  std::vector<char> piece(kPieceBytes);
  const size_t head = file.Read(0, std::span(piece.data(), kTrailerBytes)).value_or(0);
  if (std::string_view(piece.data(), head).starts_with(kCompressedMagic)) return false;
  const std::span<char> trailer(piece.data(), kTrailerBytes);
  if (file.Read(size - kTrailerBytes, trailer).value_or(0) != kTrailerBytes) return false;
  const bool has_end = trailer[0] == kEndOpcode[0];
  uint64_t stored = 0;
  std::memcpy(&stored, &trailer[1], sizeof stored);
  uint64_t computed = 0;
  for (uint64_t at = 0, end = size - kTrailerBytes; at < end;) {
    const size_t wanted = std::min<uint64_t>(piece.size(), end - at);
    const size_t read = file.Read(at, std::span(piece.data(), wanted)).value_or(0);
    if (read == 0) return false;
    computed = Crc64(computed, {piece.data(), read});
    at += read;
  }
  const bool fits = stored == Crc64(computed, kEndOpcode);
  return has_end ? stored != 0 && !fits : fits;  // without it, that opcode is what has changed
}

// Returns where the zeros begin that lead up to `offset`; `offset` itself if they are too few to be a hole, with those that follow.
absl::StatusOr<uint64_t> HoleBegin(env::File& file, uint64_t offset) {
  std::vector<char> piece(kPieceBytes);
  uint64_t begin = offset;
  while (begin > 0) {
    const size_t wanted = std::min<uint64_t>(piece.size(), begin);
    const absl::StatusOr<size_t> read = file.Read(begin - wanted, std::span(piece.data(), wanted));
    if (!read.ok()) return read.status();
    const size_t filled = std::string_view(piece.data(), *read).find_last_not_of('\0');
    begin -= filled == std::string_view::npos ? wanted : wanted - filled - 1;
    if (filled != std::string_view::npos) break;
  }
  const absl::StatusOr<size_t> read = file.Read(begin, std::span(piece.data(), kZeroEntryBytes));
  if (!read.ok()) return read.status();
  const auto zeros = std::ranges::count(std::span(piece.data(), *read), '\0');
  return std::cmp_equal(zeros, kZeroEntryBytes) ? begin : offset;
}

absl::StatusOr<RdbSurvey> SurveyUpTo(env::File& file, const RdbReadOptions& options,
                                     uint32_t databases, uint64_t end_max) {
  RdbSurvey survey;
  const absl::StatusOr<uint64_t> size = file.Size();
  if (!size.ok()) return size.status();
  survey.size = *size;
  FileSource source(file);
  RdbReadOptions any_form = options;
  any_form.decompress = true;
  RdbReader reader(source, any_form);
  Surveyor surveyor(reader, databases, end_max, survey);
  const absl::Status status = reader.Read(surveyor);
  if (status.ok()) return survey;
  if (!IsRdbDamage(status, file)) return status;
  if (reader.is_compressed()) {
    return absl::FailedPreconditionError(fmt::format(
        "{}. A compressed snapshot cannot be cut: decompress it (tail -c +8 FILE | lz4 -d, or "
        "zstd -d), and repair the result",
        MessageOf(status)));
  }
  survey.damage = MessageOf(status);
  return survey;
}

}  // namespace

bool IsRdbDamage(const absl::Status& status, env::File& file) {
  return absl::IsDataLoss(status) || HasWrongChecksum(file);
}

absl::StatusOr<RdbSurvey> SurveyRdb(env::Disk& disk, const std::string& path,
                                    const RdbReadOptions& options, uint32_t databases) {
  const auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const absl::StatusOr<RdbSurvey> survey = SurveyUpTo(**file, options, databases, UINT64_MAX);
  if (!survey.ok() || survey->damage.empty() || survey->only_checksum) return survey;
  // The reader fails only some way into a hole. Until then the zeros complete the entry that they begin in, and make one more.
  const absl::StatusOr<uint64_t> hole = HoleBegin(**file, survey->good_bytes);
  if (!hole.ok()) return hole.status();
  return *hole == survey->good_bytes ? survey : SurveyUpTo(**file, options, databases, *hole);
}

absl::StatusOr<std::string> RepairRdb(env::Disk& disk, const std::string& path,
                                      const RdbSurvey& survey) {
  const auto file = disk.Open(path, env::OpenMode::kRead);
  if (!file.ok()) return file.status();
  const size_t slash = path.rfind('/');
  const std::string folder = slash == std::string::npos ? "." : path.substr(0, slash);
  absl::StatusOr<std::string> kept = KeepTail(disk, folder, path, **file, survey.good_bytes);
  if (!kept.ok()) return kept;
  auto out = AtomicFile::Create(disk, {.path = path, .temporary_name = "temp-repair.rdb"});
  if (!out.ok()) return out.status();
  RdbStream stream(**out, /*checksum=*/true);
  std::vector<char> piece(kPieceBytes);
  absl::Status status;
  for (uint64_t at = 0; at < survey.good_bytes && status.ok();) {
    const size_t wanted = std::min<uint64_t>(piece.size(), survey.good_bytes - at);
    const absl::StatusOr<size_t> read = (*file)->Read(at, std::span(piece.data(), wanted));
    status = read.status();
    if (!status.ok()) break;
    if (*read == 0) status = absl::DataLossError(path + ": became shorter while it was read");
    if (status.ok()) status = stream.Write({piece.data(), *read});
    at += read.value_or(0);
  }
  if (status.ok() && survey.has_replication_id) {
    ByteBuffer field;
    RdbEncoder(RdbEncodeOptions()).Aux(kDivergedField, kDivergedByRepair, field);
    status = stream.Write(field.view());
  }
  if (status.ok()) status = stream.Finish();
  if (status.ok()) status = (*out)->Commit();
  if (status.ok()) return kept;
  (*out)->Abandon();
  return status;
}

}  // namespace norn::persist
