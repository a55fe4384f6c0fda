#pragma once
// An Env made of the functions that a simulator gives (abi.h). It is compiled with the headers of the release that it serves:
// what an Env did not have yet is a function that nothing overrides and nobody calls, and so is no `override` here.

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/env/abi/abi.h"
#include "engine/env/env.h"

namespace norn::env {
struct SharedWord;
}

namespace norn::abi {

inline Text TextOf(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view ViewOf(Text text) { return {text.data, text.size}; }

// Keeps the text that a call returns.
class Answer {
 public:
  TextSink sink() {
    return {this, [](void* to, Text text) {
              static_cast<Answer*>(to)->text_.assign(text.data, text.size);
            }};
  }
  const std::string& text() const { return text_; }
  absl::Status StatusOf(int32_t code) const {
    return code == 0 ? absl::OkStatus() : absl::Status(static_cast<absl::StatusCode>(code), text_);
  }

 private:
  std::string text_;
};

// NOLINTBEGIN(modernize-use-override): see above.
class CalledStream final : public env::Stream {
 public:
  CalledStream(const World& world, void* stream) : world_(world), stream_(stream) {}
  ~CalledStream() { world_.stream_free(stream_); }
  env::IoResult Read(std::span<char> buf, Instant deadline) {
    uint64_t bytes = 0;
    const int32_t code = world_.read(stream_, buf.data(), buf.size(), deadline.ns, &bytes);
    return {static_cast<env::IoCode>(code), bytes};
  }
  env::IoResult Write(std::span<const char> buf, Instant deadline) {
    uint64_t bytes = 0;
    const int32_t code = world_.write(stream_, buf.data(), buf.size(), deadline.ns, &bytes);
    return {static_cast<env::IoCode>(code), bytes};
  }
  env::IoResult WriteParts(std::span<const std::span<const char>> parts, Instant deadline) {
    std::vector<Text> texts;
    for (const std::span<const char> part : parts) texts.push_back({part.data(), part.size()});
    uint64_t bytes = 0;
    const int32_t code =
        world_.write_parts(stream_, texts.data(), texts.size(), deadline.ns, &bytes);
    return {static_cast<env::IoCode>(code), bytes};
  }
  void ShutdownWrite() { world_.shutdown_write(stream_); }
  void Close() { world_.close(stream_); }
  std::string PeerAddress() const {
    Answer address;
    world_.peer_address(stream_, address.sink());
    return address.text();
  }
  std::string LocalAddress() const {
    Answer address;
    world_.local_address(stream_, address.sink());
    return address.text();
  }
  void SetKeepAlive(env::KeepAlive keep_alive) {
    world_.set_keep_alive(stream_, keep_alive.idle_s);
  }
  int Number() const { return world_.stream_number(stream_); }

 private:
  const World& world_;
  void* const stream_;
};

class CalledListener final : public env::Listener {
 public:
  CalledListener(const World& world, void* listener) : world_(world), listener_(listener) {}
  ~CalledListener() { world_.listener_free(listener_); }
  absl::StatusOr<std::unique_ptr<env::Stream>> Accept() {
    Answer why;
    void* stream = nullptr;
    const absl::Status status = why.StatusOf(world_.accept(listener_, &stream, why.sink()));
    if (!status.ok()) return status;
    return std::make_unique<CalledStream>(world_, stream);
  }
  void Close() { world_.listener_close(listener_); }
  std::string LocalAddress() const {
    Answer address;
    world_.listener_address(listener_, address.sink());
    return address.text();
  }

 private:
  const World& world_;
  void* const listener_;
};

class CalledFile final : public env::File {
 public:
  CalledFile(const World& world, void* file) : world_(world), file_(file) {}
  ~CalledFile() { world_.file_free(file_); }
  absl::StatusOr<size_t> Read(uint64_t offset, std::span<char> buf) {
    Answer why;
    uint64_t bytes = 0;
    const int32_t code =
        world_.file_read(file_, offset, buf.data(), buf.size(), &bytes, why.sink());
    if (code != 0) return why.StatusOf(code);
    return bytes;
  }
  absl::Status Write(uint64_t offset, std::span<const char> data) {
    Answer why;
    return why.StatusOf(world_.file_write(file_, offset, {data.data(), data.size()}, why.sink()));
  }
  absl::Status Sync() {
    Answer why;
    return why.StatusOf(world_.file_sync(file_, why.sink()));
  }
  absl::Status Truncate(uint64_t size) {
    Answer why;
    return why.StatusOf(world_.file_truncate(file_, size, why.sink()));
  }
  absl::StatusOr<uint64_t> Size() {
    Answer why;
    uint64_t size = 0;
    const int32_t code = world_.file_size(file_, &size, why.sink());
    if (code != 0) return why.StatusOf(code);
    return size;
  }

 private:
  const World& world_;
  void* const file_;
};

class CalledEnv final : public env::Env,
                        private env::Clock,
                        private env::Entropy,
                        private env::Executor,
                        private env::Network,
                        private env::Disk {
 public:
  // `world` outlives it.
  explicit CalledEnv(const World& world) : world_(world) {}

  env::Clock& clock() { return *this; }
  env::Entropy& entropy() { return *this; }
  env::Executor& executor() { return *this; }
  env::Network& network() { return *this; }
  env::Disk& disk() { return *this; }
  void Log(env::LogLevel level, std::string_view line) {
    world_.log(world_.self, static_cast<int32_t>(level), TextOf(line));
  }
  void Exit(int code) { world_.exit(world_.self, code); }
  env::ProcessStats Stats() {
    abi::Stats stats;
    world_.stats(world_.self, &stats);
    env::ProcessStats result;
    result.resident_bytes = stats.resident_bytes;
    result.allocated_bytes = stats.allocated_bytes;
    result.active_bytes = stats.active_bytes;
    result.mapped_bytes = stats.mapped_bytes;
    result.total_memory_bytes = stats.total_memory_bytes;
    result.cpu_user_us = stats.cpu_user_us;
    result.cpu_system_us = stats.cpu_system_us;
    result.pid = stats.pid;
    return result;
  }

 private:
  // ---- env::Clock, env::Entropy ----
  Instant Now() { return Instant{world_.now_ns(world_.self)}; }
  WallTime Wall() { return WallTime{world_.wall_us(world_.self)}; }
  uint64_t Next() { return world_.random(world_.self); }

  // ---- env::Executor ----
  size_t Count() const { return world_.executor_count(world_.self); }
  size_t Current() const { return world_.executor_current(world_.self); }
  void Post(size_t to, env::Task* task) {
    world_.post(world_.self, to, reinterpret_cast<abi::Task*>(task));
  }
  void Spawn(void (*body)(void*), void (*drop)(void*), void* argument) {
    world_.spawn(world_.self, body, drop, argument);
  }
  env::FiberId Self() const { return {world_.fiber(world_.self)}; }
  env::ParkResult Park(Instant deadline) {
    return static_cast<env::ParkResult>(world_.park(world_.self, deadline.ns));
  }
  void Wake(env::FiberId fiber) { world_.wake(world_.self, fiber.fiber); }
  void Yield() { world_.yield(world_.self); }
  uint64_t CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) {
    return world_.compare_and_swap(world_.self, reinterpret_cast<uint64_t*>(word), expected,
                                   desired);
  }

  // ---- env::Network ----
  absl::StatusOr<std::unique_ptr<env::Listener>> Listen(std::string_view address,
                                                        const env::ListenOptions& options) {
    Answer why;
    void* listener = nullptr;
    const abi::ListenOptions wanted = {options.backlog, options.unix_mode,
                                       TextOf(options.unix_group), options.packet_mark};
    const int32_t code =
        world_.listen(world_.self, TextOf(address), &wanted, &listener, why.sink());
    if (code != 0) return why.StatusOf(code);
    return std::make_unique<CalledListener>(world_, listener);
  }
  absl::StatusOr<std::unique_ptr<env::Stream>> Connect(std::string_view address, Instant deadline) {
    Answer why;
    void* stream = nullptr;
    const int32_t code =
        world_.connect(world_.self, TextOf(address), deadline.ns, &stream, why.sink());
    if (code != 0) return why.StatusOf(code);
    return std::make_unique<CalledStream>(world_, stream);
  }

  // ---- env::Disk ----
  absl::StatusOr<std::unique_ptr<env::File>> Open(std::string_view path, env::OpenMode mode) {
    Answer why;
    void* file = nullptr;
    const int32_t code =
        world_.open(world_.self, TextOf(path), static_cast<int32_t>(mode), &file, why.sink());
    if (code != 0) return why.StatusOf(code);
    return std::make_unique<CalledFile>(world_, file);
  }
  absl::Status Rename(std::string_view from, std::string_view to) {
    Answer why;
    return why.StatusOf(world_.rename(world_.self, TextOf(from), TextOf(to), why.sink()));
  }
  absl::Status Remove(std::string_view path) {
    Answer why;
    return why.StatusOf(world_.remove(world_.self, TextOf(path), why.sink()));
  }
  absl::Status MakeDir(std::string_view path) {
    Answer why;
    return why.StatusOf(world_.make_dir(world_.self, TextOf(path), why.sink()));
  }
  absl::Status SyncDir(std::string_view path) {
    Answer why;
    return why.StatusOf(world_.sync_dir(world_.self, TextOf(path), why.sink()));
  }
  absl::StatusOr<std::vector<std::string>> List(std::string_view path) {
    Answer why;
    std::vector<std::string> names;
    const TextSink add = {&names, [](void* to, Text name) {
                            static_cast<std::vector<std::string>*>(to)->emplace_back(ViewOf(name));
                          }};
    const int32_t code = world_.list(world_.self, TextOf(path), add, why.sink());
    if (code != 0) return why.StatusOf(code);
    return names;
  }
  absl::Status Lock(std::string_view path) {
    Answer why;
    return why.StatusOf(world_.lock(world_.self, TextOf(path), why.sink()));
  }
  absl::Status Replace(std::string_view path, std::span<const char> data) {
    Answer why;
    return why.StatusOf(
        world_.replace(world_.self, TextOf(path), {data.data(), data.size()}, why.sink()));
  }

  const World& world_;
};
// NOLINTEND(modernize-use-override)

}  // namespace norn::abi
