#include "net/backup/archive/sealed_store.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/hex.h"
#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/config/words.h"
#include "engine/persist/crc64.h"
#include "engine/persist/file_source.h"
#include "engine/tls/aes_gcm.h"
#include "net/backup/archive/object_names.h"
#include "net/backup/store/location.h"

namespace norn::net::archive {
namespace {

using tls::AesGcm;

constexpr std::string_view kSealMagic = "NORN";
constexpr char kSealFormat = 1;
constexpr size_t kSealHeadBytes = kSealMagic.size() + 2;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kSaltBytes = 32;
constexpr size_t kSealPieceBytes = size_t{64} * 1024;
constexpr size_t kOpenedBytesMax = size_t{2} << 30;
constexpr uint64_t kKeyFileBytesMax = uint64_t{64} * 1024;

std::string BytesOfWord(uint64_t word) {
  return {reinterpret_cast<const char*>(&word), sizeof(word)};
}

std::string KeyIdOf(const std::string& key) {
  return DecodeHexDigits(HmacSha256Hex(key, "norn key id")).substr(0, kKeyIdBytes);
}

// `head` ends with the salt.
AesGcm CipherOf(AesGcm::Direction direction, const std::string& key, std::string_view head,
                const std::string& name) {
  const std::string_view salt = head.substr(head.size() - kSaltBytes);
  return {direction, DecodeHexDigits(HmacSha256Hex(key, salt)), std::string(head) + name};
}

void Transform(AesGcm& cipher, std::span<char> bytes, WorkPace& pace) {
  for (size_t at = 0; at < bytes.size(); at += kSealPieceBytes) {
    const std::span<char> piece = bytes.subspan(at, std::min(kSealPieceBytes, bytes.size() - at));
    cipher.Update(piece);
    pace.NoteWork(piece.size());
  }
}

std::string ChecksumOf(const std::string& name, std::string_view bytes, WorkPace& pace) {
  uint64_t crc = persist::Crc64(0, name);
  pace.InParts(bytes, [&crc](std::string_view piece) { crc = persist::Crc64(crc, piece); });
  return BytesOfWord(crc);
}

void AppendCompressed(std::string_view bytes, std::string* out, WorkPace& pace) {
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(),
                                                                   ZSTD_freeCCtx);
  CHECK(context != nullptr);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, 1);
  ZSTD_CCtx_setPledgedSrcSize(context.get(), bytes.size());
  // Pages that are not written take no memory, and no later append copies the rest.
  out->reserve(out->size() + ZSTD_compressBound(bytes.size()) + AesGcm::kTagBytes);
  std::string piece(std::min(ZSTD_CStreamOutSize(), ZSTD_compressBound(bytes.size())), '\0');
  for (bool done = false; !done;) {
    const bool is_last = bytes.size() <= kSealPieceBytes;
    ZSTD_inBuffer in{bytes.data(), std::min(bytes.size(), kSealPieceBytes), 0};
    ZSTD_outBuffer to{piece.data(), piece.size(), 0};
    const size_t unflushed =
        ZSTD_compressStream2(context.get(), &to, &in, is_last ? ZSTD_e_end : ZSTD_e_continue);
    CHECK_MSG(ZSTD_isError(unflushed) == 0, ZSTD_getErrorName(unflushed));
    out->append(piece, 0, to.pos);
    bytes.remove_prefix(in.pos);
    done = is_last && unflushed == 0;
    pace.NoteWork(in.pos);
  }
}

std::optional<std::string> Decompress(std::string_view frame, WorkPace& pace) {
  const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context(ZSTD_createDCtx(),
                                                                   ZSTD_freeDCtx);
  CHECK(context != nullptr);
  const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > kOpenedBytesMax) return std::nullopt;  // as are the codes for "unknown" and "error"
  std::string bytes;
  bytes.reserve(size);
  std::string piece(std::min<size_t>(kSealPieceBytes, size + 1), '\0');
  ZSTD_inBuffer in{frame.data(), frame.size(), 0};
  for (;;) {
    ZSTD_outBuffer to{piece.data(), piece.size(), 0};
    const size_t wanted = ZSTD_decompressStream(context.get(), &to, &in);
    if (ZSTD_isError(wanted) != 0 || bytes.size() + to.pos > size) return std::nullopt;
    bytes.append(piece, 0, to.pos);
    if (wanted == 0) break;
    if (in.pos == in.size && to.pos < to.size) return std::nullopt;
    pace.NoteWork(to.pos);
  }
  if (in.pos != in.size) return std::nullopt;
  return bytes;
}

absl::Status MissingKey(const std::string& name, const std::string& id) {
  return absl::UnauthenticatedError(
      id == kNoKey
          ? fmt::format(
                "{} is not encrypted. To accept that, add the line none to archive-key-file", name)
          : fmt::format("{} is encrypted with a key that archive-key-file does not have (id {})",
                        name, id));
}

std::string KeyIdInHead(const std::string& object) {
  if (object[kSealHeadBytes - 1] == '\0') return kNoKey;
  return absl::BytesToHexString(object.substr(kSealHeadBytes, kKeyIdBytes));
}

// These two verify `object`, and return its frame.
absl::StatusOr<std::string_view> FrameOfPlain(const std::string& name, std::string_view object,
                                              const KeyRing& ring, WorkPace& pace) {
  if (!ring.reads_plain) return MissingKey(name, kNoKey);  // S1
  if (object.size() < kSealHeadBytes + sizeof(uint64_t)) return DamagedObject(name);
  const std::string_view covered = object.substr(0, object.size() - sizeof(uint64_t));
  if (!object.ends_with(ChecksumOf(name, covered, pace))) return DamagedObject(name);
  return covered.substr(kSealHeadBytes);
}

absl::StatusOr<std::string_view> FrameOfEncrypted(const std::string& name, std::string& object,
                                                  const KeyRing& ring, WorkPace& pace) {
  constexpr size_t kFrameAt = kSealHeadBytes + kKeyIdBytes + kSaltBytes;
  if (object.size() < kFrameAt + AesGcm::kTagBytes) return DamagedObject(name);
  const std::string_view whole = object;
  const auto key = std::ranges::find(ring.keys, whole.substr(kSealHeadBytes, kKeyIdBytes), KeyIdOf);
  if (key == ring.keys.end()) return MissingKey(name, KeyIdInHead(object));
  const size_t frame_bytes = object.size() - kFrameAt - AesGcm::kTagBytes;
  AesGcm cipher = CipherOf(AesGcm::Direction::kDecrypt, *key, whole.substr(0, kFrameAt), name);
  Transform(cipher, std::span(object).subspan(kFrameAt, frame_bytes), pace);
  if (!cipher.Verify(whole.substr(kFrameAt + frame_bytes))) return DamagedObject(name);
  return whole.substr(kFrameAt, frame_bytes);
}

}  // namespace

absl::StatusOr<KeyRing> KeyRing::Read(env::Disk& disk, const std::string& path) {
  if (path.empty()) return KeyRing();
  const absl::StatusOr<std::string> text = persist::ReadWhole(disk, path, kKeyFileBytesMax);
  if (!text.ok()) {
    return absl::InvalidArgumentError(
        fmt::format("archive-key-file: {}", MessageOf(text.status())));
  }
  KeyRing ring{.reads_plain = false};
  bool is_malformed = false;
  for (const std::string& whole_line : std::vector<std::string>(absl::StrSplit(*text, '\n'))) {
    const std::string line(config::Trim(whole_line));
    if (line == "none") {
      ring.reads_plain = true;
    } else if (line.size() == 2 * AesGcm::kKeyBytes &&
               line.find_first_not_of("0123456789abcdefABCDEF") == line.npos) {
      ring.keys.push_back(DecodeHexDigits(line));
    } else {
      is_malformed |= !line.empty();
    }
  }
  if (!is_malformed && !ring.keys.empty()) return ring;
  return absl::InvalidArgumentError(fmt::format(
      "archive-key-file: {} must have keys of 64 hexadecimal digits, one on each line", path));
}

std::vector<std::string> KeyRing::Ids() const {
  std::vector<std::string> ids;
  ids.reserve(keys.size() + 1);
  for (const std::string& key : keys) ids.push_back(absl::BytesToHexString(KeyIdOf(key)));
  if (reads_plain) ids.emplace_back(kNoKey);
  return ids;
}

WorkPace YieldingPace(env::Executor& executor) {
  return {kSealPieceBytes, [&executor] { executor.Yield(); }};
}

std::unique_ptr<SealedStore> SealedStore::Open(env::Env& env, const std::string& url,
                                               const config::Options& options, Duration patience) {
  return std::make_unique<SealedStore>(env, store::OpenStore(env, url, options, patience),
                                       options.archive_key_file);
}

absl::Status SealedStore::Put(const std::string& name, std::string_view bytes) {
  const absl::StatusOr<KeyRing> ring = KeyRing::Read(env_.disk(), key_file_);
  if (!ring.ok()) return ring.status();
  WorkPace pace = YieldingPace(env_.executor());
  const bool encrypts = !ring->keys.empty();
  std::string object = std::string(kSealMagic) + kSealFormat + (encrypts ? '\1' : '\0');
  if (!encrypts) {
    AppendCompressed(bytes, &object, pace);
    object += ChecksumOf(name, object, pace);
    return inner_->Put(name, object);
  }
  object += KeyIdOf(ring->keys.front());
  for (size_t i = 0; i < kSaltBytes / sizeof(uint64_t); ++i) {
    object += BytesOfWord(env_.entropy().Next());
  }
  const size_t frame_at = object.size();
  AesGcm cipher = CipherOf(AesGcm::Direction::kEncrypt, ring->keys.front(), object, name);
  AppendCompressed(bytes, &object, pace);
  Transform(cipher, std::span(object).subspan(frame_at), pace);
  object += cipher.Tag();
  return inner_->Put(name, object);
}

absl::StatusOr<std::string> SealedStore::Get(const std::string& name) {
  const absl::StatusOr<KeyRing> ring = KeyRing::Read(env_.disk(), key_file_);
  if (!ring.ok()) return ring.status();
  absl::StatusOr<std::string> object = inner_->Get(name);
  if (!object.ok()) return object;
  if (object->size() < kSealHeadBytes || !object->starts_with(kSealMagic)) {
    return DamagedObject(name);
  }
  if ((*object)[kSealMagic.size()] != kSealFormat) {
    return absl::UnimplementedError(fmt::format("{} is of a later version of norn", name));
  }
  WorkPace pace = YieldingPace(env_.executor());
  const absl::StatusOr<std::string_view> frame = (*object)[kSealHeadBytes - 1] == '\0'
                                                     ? FrameOfPlain(name, *object, *ring, pace)
                                                     : FrameOfEncrypted(name, *object, *ring, pace);
  if (!frame.ok()) return frame.status();
  std::optional<std::string> bytes = Decompress(*frame, pace);
  if (!bytes) return DamagedObject(name);
  return *std::move(bytes);
}

absl::StatusOr<std::vector<std::string>> SealedStore::KeyIds() {
  const absl::StatusOr<KeyRing> ring = KeyRing::Read(env_.disk(), key_file_);
  if (!ring.ok()) return ring.status();
  return ring->Ids();
}

absl::StatusOr<std::string> SealedStore::KeyOf(const std::string& name) {
  constexpr size_t kBytes = kSealHeadBytes + kKeyIdBytes;
  const absl::StatusOr<std::string> head = inner_->Peek(name, kBytes);
  if (absl::IsNotFound(head.status())) return absl::DataLossError(name + " is missing");
  if (!head.ok()) return head.status();
  if (head->size() < kBytes || !head->starts_with(kSealMagic)) return DamagedObject(name);
  return KeyIdInHead(*head);
}

absl::Status SealedStore::Probe(const std::string& name) {
  const absl::StatusOr<std::string> id = KeyOf(name);
  if (!id.ok()) return id.status();
  const absl::StatusOr<std::vector<std::string>> ids = KeyIds();
  if (!ids.ok()) return ids.status();
  return std::ranges::count(*ids, *id) > 0 ? absl::OkStatus() : MissingKey(name, *id);
}

bool IsUnreadable(const absl::Status& error) {
  return absl::IsDataLoss(error) || absl::IsUnauthenticated(error) || absl::IsUnimplemented(error);
}

absl::StatusOr<std::string> GetNeeded(store::ObjectStore& store, const std::string& name) {
  absl::StatusOr<std::string> bytes = store.Get(name);
  if (absl::IsNotFound(bytes.status())) return absl::DataLossError(name + " is missing");
  return bytes;
}

absl::Status DamagedObject(std::string_view name) {
  return absl::DataLossError(fmt::format("{} is damaged", name));
}

absl::Status PartSource::Fetch() {
  const size_t at_once = std::clamp<size_t>(kBatchBytesMax / part_bytes_, 1, store_.parallelism());
  std::deque<std::string> parts(std::min<uint64_t>(at_once, parts_ - next_));
  absl::Status status = store_.ForEach(parts.size(), [&](size_t i) {
    absl::StatusOr<std::string> part = GetNeeded(store_, PartPath(prefix_, next_ + i));
    if (!part.ok()) return part.status();
    parts[i] = *std::move(part);
    on_part_();
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  next_ += parts.size();
  part_bytes_ = std::max<size_t>(parts.front().size(), 1);
  fetched_ = std::move(parts);
  return status;
}

absl::StatusOr<size_t> PartSource::Read(std::span<char> buf) {
  while (fetched_.empty() || read_bytes_ == fetched_.front().size()) {
    read_bytes_ = 0;
    if (!fetched_.empty()) {
      fetched_.pop_front();
    } else if (next_ == parts_) {
      return 0;
    } else if (absl::Status status = Fetch(); !status.ok()) {
      return status;
    }
  }
  const size_t count = fetched_.front().copy(buf.data(), buf.size(), read_bytes_);
  read_bytes_ += count;
  return count;
}

}  // namespace norn::net::archive
