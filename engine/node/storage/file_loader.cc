#include "engine/node/storage/file_loader.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/config/path.h"
#include "engine/config/table.h"
#include "engine/node/storage/file_check.h"
#include "engine/persist/file_source.h"
#include "engine/persist/rdb_format.h"

namespace norn {
namespace {

std::string ForShell(const std::string& path) {
  const bool plain = path.find_first_of(" \t\"'\\$`&;|<>()*?#~!") == std::string::npos;
  return plain ? path : QuoteWord(path);
}

// What is wrong with a file of data, and what to type. `dir`: what `path` is relative to.
absl::Status WithRepair(const absl::Status& status, const config::Options& options,
                        std::string_view dir, std::string_view path) {
  if (!absl::IsDataLoss(status) && !absl::IsInvalidArgument(status)) return status;
  std::string typed = ForShell(config::PathFrom(dir, path));
  // A repair must find the data id, which lies beside that file.
  if (options.cluster_config_file != config::Defaults().cluster_config_file) {
    typed +=
        " --cluster-config-file " + ForShell(config::PathFrom(dir, options.cluster_config_file));
  }
  return absl::Status(
      status.code(),
      fmt::format("{}. To see what a repair would cut off: norn-server --check {}  To repair it: "
                  "norn-server --repair {}",
                  MessageOf(status), typed, typed));
}

// Tells how far a file was read.
class CountingSource : public persist::ByteSource {
 public:
  CountingSource(persist::ByteSource& source, std::function<void(uint64_t)> read)
      : source_(source), read_(std::move(read)) {}
  absl::StatusOr<size_t> Read(std::span<char> buf) override {
    auto count = source_.Read(buf);
    if (count.ok()) read_(total_ += *count);
    return count;
  }

 private:
  persist::ByteSource& source_;
  std::function<void(uint64_t)> read_;
  uint64_t total_ = 0;
};

}  // namespace

class FileLoader::LogTarget : public persist::AofLoadTarget {
 public:
  LogTarget(FileLoader& loader, StagedDataset& dataset) : loader_(loader), dataset_(dataset) {}

  absl::StatusOr<uint64_t> LoadBase(persist::ByteSource& source) override {
    auto loaded = dataset_.ReadSnapshot(
        source, ReadOptionsOf(loader_.options(), "base of the append-only log"),
        {.now_ms = loader_.context_.env().clock().Wall().unix_ms(),
         .drop_expired = false,
         .warn = [this](std::string_view text) { loader_.context_.logger().Warning("{}", text); }});
    if (!loaded.ok()) return loaded.status();
    loader_.NoteLoaded(*loaded);
    return loaded->bytes;
  }
  absl::Status Apply(std::span<const std::string_view> words) override {
    return dataset_.Apply(words);
  }
  void SetWriter(persist::AofWriter writer) override { dataset_.SetLogWriter(writer); }
  void Progress(uint64_t done_bytes, uint64_t total_bytes) override {
    loader_.Progress(done_bytes, total_bytes);
    dataset_.NoteProgress(done_bytes, total_bytes);
  }

 private:
  FileLoader& loader_;
  StagedDataset& dataset_;
};

void FileLoader::StartTimer() {
  began_ = context_.Now();
  progress_.Postpone(began_);
}

void FileLoader::Progress(uint64_t done_bytes, uint64_t total_bytes) {
  loaded_bytes_ = done_bytes;
  total_bytes_ = total_bytes;
  const auto soon = static_cast<uint64_t>(options().loading_process_events_interval_bytes);
  if (done_bytes >= soon) on_long_load_();
  const Instant now = context_.Now();
  progress_.OnLoading(now, now - began_, done_bytes, total_bytes);
}

void FileLoader::NoteLoaded(const StagedDataset::Loaded& loaded) {
  last_load_keys_ = loaded.keys;
  last_load_expired_ = loaded.expired;
  if (const CompressedSums& sums = loaded.info.compressed;
      sums.SavedBytes() > 0 && !options().value_compression) {
    context_.logger().Warning(
        "value-compression is off, so values that took {} bytes when they were saved take {} now",
        sums.stored_bytes, sums.plain_bytes);
  }
  // Word for word: test frameworks for Valkey's modules wait for it.
  context_.logger().Notice("Done loading RDB, keys loaded: {}, keys expired: {}.", loaded.keys,
                           loaded.expired);
}

absl::StatusOr<std::optional<persist::RdbInfo>> FileLoader::LoadSnapshot(StagedDataset& dataset) {
  const std::string path = context_.InDir(options().dbfilename);
  auto file = context_.disk().Open(path, env::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return std::nullopt;
  if (!file.ok()) return file.status();
  auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  persist::FileSource source(**file);
  CountingSource counting(source, [&](uint64_t done) {
    Progress(done, *size);
    dataset.NoteProgress(done, *size);
  });
  auto loaded = dataset.ReadSnapshot(
      counting, ReadOptionsOf(options(), path),
      {.now_ms = context_.env().clock().Wall().unix_ms(),
       .keys_max = *size / persist::kRdbEntryBytesMin,
       .warn = [this](std::string_view text) { context_.logger().Warning("{}", text); }});
  if (!loaded.ok()) return WithRepair(loaded.status(), options(), context_.start_dir(), path);
  NoteLoaded(*loaded);
  return std::move(loaded->info);
}

absl::Status FileLoader::LoadLog(StagedDataset& dataset, bool takes_old_style,
                                 persist::AofLoadResult* result) {
  LogTarget target(*this, dataset);
  auto loaded = persist::LoadAof(
      context_.disk(), context_.LogNames(),
      {.load_truncated = options().aof_load_truncated,
       // It may have been higher, or as high as by default, when the log was written.
       .word_bytes_max = std::max(persist::AofLoadOptions().word_bytes_max,
                                  static_cast<uint64_t>(options().proto_max_bulk_len)),
       .takes_old_style = takes_old_style},
      target);
  if (!loaded.ok()) {
    return WithRepair(loaded.status(), options(), context_.start_dir(),
                      context_.LogNames().ManifestPath());
  }
  *result = *std::move(loaded);
  if (result->cut_bytes > 0) {
    context_.logger().Warning(
        "The append-only log ended in an incomplete command or transaction: truncated {} bytes of "
        "{} at offset {}, {}",
        result->cut_bytes, result->cut_path, result->cut_offset,
        result->kept_path.empty() ? "with no room to save them" : "saved in " + result->kept_path);
  }
  // With appendfsync always, or a data id for written bytes, a crash tears only what was not acknowledged. Any other data id stems from a
  // clean shutdown, which tears nothing.
  const bool always = options().appendfsync == config::AppendSync::kAlways;
  if (result->cut_bytes == 0 || always || options().target_sync_replicas == 0) {
    return absl::OkStatus();
  }
  const std::string id_path = options().cluster_config_file + ".data-id";
  if (persist::ReadWhole(context_.disk(), id_path).value_or("").starts_with(kWrittenDataId)) {
    return absl::OkStatus();
  }
  return EndDataId(context_.disk(), id_path).status();
}

void FileLoader::FillStats(PersistenceStats& stats) const {
  stats.loading_total_bytes = total_bytes_;
  stats.loading_loaded_bytes = loaded_bytes_;
  stats.loading_bytes_per_s =
      static_cast<double>(loaded_bytes_) / std::max(Elapsed().seconds(), 1e-3);
  stats.last_load_keys_expired = last_load_expired_;
  stats.last_load_keys_loaded = last_load_keys_;
}

}  // namespace norn
